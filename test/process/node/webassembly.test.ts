import { execFile } from 'node:child_process';
import { mkdtempDisposable, readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

import { startNode } from '../../../src/server/index.ts';
import { MAIN, quorate } from '../cli/cli-process.ts';

const BUILT_SERVER = new URL('../../../dist/server/index.js', import.meta.url).href;
const EMBED = `import(${JSON.stringify(BUILT_SERVER)})
  .then(({ startNode }) => startNode({ id: 'a', data: 'data', port: 0 }))
  .then((node) => node.stop())`;
const START = [MAIN, 'start', '--standalone', '--data', 'data', '--client', '127.0.0.1:0'];
const REJECTION = /(?=.*CONFIG_INVALID)(?=.*needs WebAssembly)/su;

test.each([
  ['quorate start under --jitless in NODE_OPTIONS', START, '--jitless'],
  ['quorate start under --lite-mode', ['--lite-mode', ...START], ''],
  ['startNode under --jitless', ['--jitless', '--eval', EMBED], ''],
])('%s is rejected before it creates a directory', async (_, args, NODE_OPTIONS) => {
  await using temporary = await mkdtempDisposable(path.join(tmpdir(), 'quorate-jitless-'));
  const options = { cwd: temporary.path, env: { ...process.env, NODE_OPTIONS }, timeout: 20_000 };
  await expect(promisify(execFile)(process.execPath, args, options)).rejects.toMatchObject({
    stderr: expect.stringMatching(REJECTION),
  });
  expect(await readdir(temporary.path)).toEqual([]);
});

test('a command that reads a stopped node says that it needs WebAssembly', async () => {
  await using temporary = await mkdtempDisposable(path.join(tmpdir(), 'quorate-jitless-'));
  const data = path.join(temporary.path, 'data');
  await (await startNode({ id: 'a', data, port: 0 })).stop();
  const save = ['snapshot', 'save', path.join(temporary.path, 'copy'), '--data', data];
  expect((await quorate(save, { env: { NODE_OPTIONS: '--jitless' } })).err).toMatch(REJECTION);
});
