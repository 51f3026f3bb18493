import { expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { newToken } from '../../../src/server/access/authentication/tokens.ts';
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

test.each([
  ['runner2 \n', 'ends with whitespace'],
  ['runner2\t\r\n', 'ends with whitespace'],
  ['runner2\u00A0', 'ends with whitespace'],
  [' runner2\n', 'begins with whitespace'],
  ['runner2\u200B\n', 'contains the invisible character U+200B'],
  ['runner2\u001A', 'contains the invisible character U+001A'],
])('the new password %j is rejected with its cause, and is not shown', async (input, cause) => {
  const [code, err] = await runAccess(input, 'password', 'ci', '--print');
  expect([code, err]).toEqual([2, expect.stringContaining(`the new password ${cause}`)]);
  expect(err).not.toContain('runner2');
});

test.each(['two words', '"$HOME" # ~', 'می\u200Cخواهم'])('the new password %j is accepted', async (input) => {
  expect((await runAccess(input, 'password', 'ci', '--print'))[0]).toBe(0);
});

test.each(['runner2', 'user ci runner2', 'user ci password none runner2', 'revoked runner2'])(
  'the error for the rules %j does not show what may be a secret',
  async (text) => {
    const [code, err] = await runAccess(text, 'check', '-');
    expect([code, err]).toEqual([2, expect.stringContaining('-:1:')]);
    expect(err).not.toContain('runner2');
  },
);

test.each([
  ['user “ci” all', 'quotation mark'],
  ['user ci\u200B all', 'U+200B'],
  ['user ci all\n\u200Buser ops all', 'U+200B'],
])('access check names the cause in %j', async (text, cause) => {
  expect(await runAccess(text, 'check', '-')).toEqual([2, expect.stringContaining(cause)]);
});

test('access revoke does not take a name that looks hexadecimal for a serial number', async () => {
  expect(await runAccess('', 'revoke', 'db')).toEqual([2, expect.stringContaining('db is not a file')]);
});

test('access revoke does not show an access token that it was given by mistake', async () => {
  const token = `a${newToken().slice(1)}`;
  const [, err] = await runAccess('', 'revoke', token);
  expect(err).toContain('quorate access token revoke');
  expect(err).not.toContain(token);
});
