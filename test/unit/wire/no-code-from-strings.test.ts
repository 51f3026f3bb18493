import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { expect, it } from 'vitest';

import { FRAMES } from './formats.ts';

const run = promisify(execFile);

function here(name: string): string {
  return fileURLToPath(new URL(name, import.meta.url));
}

it('every frame can be encoded and decoded in a process that cannot generate code from strings', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-wire-'));
  try {
    const program = path.join(dir, 'recode-samples.mjs');
    await build({
      entryPoints: [here('recode-samples.ts')],
      bundle: true,
      platform: 'node',
      format: 'esm',
      outfile: program,
    });
    const flags = ['--disallow-code-generation-from-strings', '--max-old-space-size=64'];
    const { stdout } = await run(process.execPath, [...flags, program]);
    const expected = { codeFromStrings: false, frames: FRAMES.length, wrong: [] };
    expect(JSON.parse(stdout)).toEqual(expected);
  } finally {
    await rm(dir, { recursive: true });
  }
});

it('the codecs use nothing of Node.js and no package except msgpackr, and contain no code that generates code', async () => {
  const { outputFiles, metafile } = await build({
    entryPoints: [
      here('../../../src/wire/messages/client-codec.ts'),
      here('../../../src/wire/operations/operation-codec.ts'),
    ],
    bundle: true,
    platform: 'browser',
    format: 'esm',
    outdir: 'unused',
    write: false,
    packages: 'external',
    metafile: true,
  });
  expect(outputFiles).toHaveLength(2);
  for (const { text } of outputFiles) {
    expect(text).not.toMatch(/\bnew Function\b|\beval\(|\brequire\(["']/u);
  }
  // Only the encoder of msgpackr is used. Its decoder may generate code for records, which frames do not
  // contain.
  const imports = Object.values(metafile.outputs).flatMap((output) =>
    output.imports.map((each) => each.path),
  );
  expect(new Set(imports)).toEqual(new Set(['msgpackr/pack']));
});
