/**
 * tsconfig.json maps `quorate-kv` to `src`. A loader that followed it would make the benchmarks measure the
 * sources.
 * @module-tag long
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';

import { ROOT } from '../../tidy/repository.ts';

/** Runs a program until it exits for any reason, and returns the files of this repository that V8 has run. */
function filesLoadedBy(program: string, args: readonly string[]): readonly string[] {
  const dir = mkdtempSync(path.join(tmpdir(), 'quorate-loading-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const env = { ...process.env, NODE_V8_COVERAGE: dir };
  spawnSync(process.execPath, [program, ...args], { cwd: ROOT, env });
  return readdirSync(dir).flatMap((name) => {
    const { result }: { result: { url: string }[] } = JSON.parse(readFileSync(path.join(dir, name), 'utf8'));
    return result.map(({ url }) => url.replace(`${pathToFileURL(ROOT).href}/`, ''));
  });
}

// The two clients get no address, so they fail right after they have loaded the SDK.
test.for([
  { program: 'scripts/bench/load.ts', args: ['{"clients":1,"targets":[]}'], measured: 'client' },
  { program: 'scripts/bench/kv.ts', args: ['--keys', '1000'], measured: 'kv' },
  { program: 'test/support/trials/candidate-process.ts', args: [], measured: 'client' },
])('$program loads $measured from the build, and not from the sources', ({ program, args, measured }) => {
  const files = filesLoadedBy(program, args);
  expect(files).toContain(`dist/${measured}/index.js`);
  expect(files.filter((file) => file.startsWith(`src/${measured}/`))).toEqual([]);
});
