import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runCli } from '../../../src/cli/program.ts';
import { fakeIo } from './fake-io.ts';

let folder = '';
let file = '';

beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'quorate-access-'));
  file = path.join(folder, 'access-rules');
  await writeFile(file, '# CI\ntoken:ci  readwrite builds/*   lock nightly\ncert:ops all\n');
});

afterAll(async () => await rm(folder, { recursive: true }));

async function runAccess(...words: readonly string[]): Promise<readonly [number, string]> {
  const io = fakeIo();
  const code = await runCli(['access', ...words], io);
  return [code, code <= 1 ? io.said.out() : io.said.err()];
}

test('access check prints what each principal may do', async () => {
  expect(await runAccess('check', file)).toEqual([
    0,
    'token:ci readwrite builds/* lock nightly\ncert:ops all\n',
  ]);
});

test('access check reports a mistake in the rules with its file, line and column', async () => {
  const wrong = path.join(folder, 'wrong');
  await writeFile(wrong, 'cert:app read x\ncert:app raed y\n');
  const [code, said] = await runAccess('check', wrong);
  expect([code, said]).toEqual([
    2,
    expect.stringContaining(`${wrong}:2:10: "raed" is not a right; did you mean read?`),
  ]);
});

test.each([
  ['token:ci read builds/7', 0, 'yes\n'],
  ['token:ci lock nightly', 0, 'yes\n'],
  ['token:ci write config/x', 1, 'no\n'],
  ['cert:ci read builds/7', 1, 'no\n'],
  ['cert:ops snapshot', 0, 'yes\n'],
])('"access can %s" answers yes or no as the rules say', async (question, code, said) => {
  expect(await runAccess('can', ...question.split(' '), '--access-rules', file)).toEqual([code, said]);
});

test('"access can" with JSON output gives the reason for its answer and the lines of the rules', async () => {
  const asked = ['can', 'token:ci', 'write', 'my key', '--access-rules', file, '--output', 'json'];
  const [, said] = await runAccess(...asked);
  expect(JSON.parse(said)).toEqual({
    answer: 'no',
    reason: 'the access rules do not allow token:ci to write "my key"',
    lines: [2],
  });
});

test('"access can" is a usage error without a valid principal or without --access-rules', async () => {
  expect(await runAccess('can', 'ci', 'observe', '--access-rules', file)).toEqual([
    2,
    expect.stringContaining('"ci"'),
  ]);
  expect(await runAccess('can', 'cert:ci', 'observe')).toEqual([
    2,
    expect.stringContaining('--access-rules FILE'),
  ]);
});
