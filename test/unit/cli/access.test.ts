import { expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { fakeIo } from './fake-io.ts';

const RULES = '# CI\nuser ci  readwrite builds/*   lock nightly  read "my keys/"*\nuser ops all\n';

async function runAccess(input: string, ...words: readonly string[]): Promise<readonly [number, string]> {
  const io = fakeIo({ input });
  const code = await runCli(['access', ...words], io);
  return [code, code <= 1 ? io.captured.out() : io.captured.err()];
}

test('access check prints the rules as export would', async () => {
  expect(await runAccess(RULES, 'check', '-')).toEqual([
    0,
    'auth on\nuser ci  readwrite builds/*  lock nightly  read "my keys/"*\nuser ops  all\nuser root  role root\n',
  ]);
});

test.each([
  ['user ci raed a', '-:1:9: "raed" is not a permission; did you mean read?'],
  ['\n', 'is empty'],
])('access check rejects %j', async (text, problem) => {
  expect(await runAccess(text, 'check', '-')).toEqual([2, expect.stringContaining(problem)]);
});

test.each([
  [['ci', 'write', 'builds/7'], 0],
  [['ci', 'lock', 'nightly'], 0],
  [['ci', 'read', 'my keys/1'], 0],
  [['ci', 'read', '*'], 1],
  [['ops', 'snapshot'], 0],
  [['stranger', 'observe'], 1],
])('access can %j exits with %i', async (question, code) => {
  expect(await runAccess(RULES, 'can', ...question, '--file', '-')).toEqual([
    code,
    code === 0 ? 'yes\n' : 'no\n',
  ]);
});

test('access password --print gives a line that the rules accept, without the password', async () => {
  const [, line] = await runAccess('runner2\n', 'password', 'ci', '--print');
  expect(line).toMatch(/^user ci {2}password scrypt1\$/u);
  expect((await runAccess(line, 'check', '-'))[0]).toBe(0);
});

test('access revoke does not take a name that looks hexadecimal for a serial number', async () => {
  expect(await runAccess('', 'revoke', 'db')).toEqual([2, expect.stringContaining('db is not a file')]);
});
