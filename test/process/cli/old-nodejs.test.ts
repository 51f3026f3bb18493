/** A module that is loaded first makes Node.js report an older version, and removes newer functions. */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { transform } from 'esbuild';
import { expect, test } from 'vitest';

import { ROOT, readText } from '../../tidy/repository.ts';
import { MAIN } from './cli-process.ts';

const AS_OLD_VERSION = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '26.9.0' }); delete Error.isError; delete process.getBuiltinModule('zlib').crc32c`;
const MESSAGE = 'Quorate requires Node.js 26.14 or later, but this is Node.js 26.9.0';

/** Runs Node.js in an empty directory, and returns its result with the files that it has created. */
function runOnOldNodejs(...args: readonly string[]) {
  using dir = mkdtempDisposableSync(path.join(tmpdir(), 'quorate-old-nodejs-'));
  const options = { cwd: dir.path, encoding: 'utf8', timeout: 20_000 } as const;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--import', AS_OLD_VERSION, ...args],
    options,
  );
  return { status, stdout, stderr, files: readdirSync(dir.path) };
}

test.each(['start --standalone --data data', 'get a', '--version'])(
  'on an older Node.js, quorate %s fails with one line and creates no file',
  (line) => {
    expect(runOnOldNodejs(MAIN, ...line.split(' '))).toEqual({
      status: 1,
      stdout: '',
      stderr: `error: ${MESSAGE} (${process.execPath})\n`,
      files: [],
    });
  },
);

test.each([
  ['the command', path.relative(ROOT, MAIN)],
  ['the SDK', 'dist/client/index.cjs'],
])('an older Node.js can parse %s, and so reaches its check', async (_, file) => {
  const [asItIs, forVersion20] = await Promise.all(
    ['esnext', 'node20'].map(async (target) => await transform(readText(file), { target })),
  );
  expect(forVersion20?.code === asItIs?.code).toBe(true);
});

test.each([
  ['client', "connect('quorate://127.0.0.1:1')"],
  ['server', "startNode({ id: 'n1', data: 'data', port: 0 })"],
])('on an older Node.js, the %s rejects %s and creates no file', (entry, call) => {
  const program = `require('${ROOT}/dist/${entry}/index.js').${call}.catch((error) => console.log(error.code, error.message))`;
  expect(runOnOldNodejs('--eval', program)).toMatchObject({
    stdout: `CONFIG_INVALID ${MESSAGE}\n`,
    files: [],
  });
});
