import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

import { escapeJson, shellQuote } from '../../../src/base/printable.ts';
import { toJobWarning } from '../../../src/client/coordination/queue-reason.ts';
import { rateLimitedWarnings } from '../../../src/client/requests/warnings.ts';
import { errorWithHint, QuorateError } from '../../../src/wire/errors.ts';

const HOSTILE = '\u001b[31mred\u009b2J\u202e\nhint: forged';
const ESCAPED = String.raw`\x1b[31mred\x9b2J\u{202e}\nhint: forged`;

test('a quoted word is printable, and a shell reads it back unchanged', () => {
  const words = ["o'neil", '', 'a b', '$HOME `id` *', '~', '=ls', 'a\\n', `${HOSTILE}'\\1\n`, '\u00011', 'é'];
  const line = words.map(shellQuote).join(' ');
  expect(line).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  const printed = execFileSync('bash', ['-c', String.raw`printf '%s\0' ${line}`], { encoding: 'utf8' });
  expect(printed.split('\0').slice(0, -1)).toEqual(words);
});

test('the message of an error is one line without control characters, and its hint keeps only line breaks', () => {
  const error = errorWithHint('NOT_FOUND', `no "${HOSTILE}"`, 'first\n\u001b[2Jsecond');
  expect(error.message).toBe(`no "${ESCAPED}"`);
  expect(error.details.hint).toBe('first\n\\x1b[2Jsecond');
});

test.for(['q', '\u001b', '😀'])(
  'a message that quotes a million times %j keeps its start and its end',
  (unit) => {
    const { message } = new QuorateError('KEY_TOO_LARGE', `queue "${unit.repeat(1_000_000)}": too large`);
    expect(message).toMatch(/^queue "[^…]{100,1000}…[^…]{100,1000}": too large$/u);
    expect(message.isWellFormed()).toBe(true);
    expect(new QuorateError('KEY_TOO_LARGE', message).message).toBe(message);
  },
);

test("a worker's warning escapes the error of a job, in its message and in its stack", () => {
  const warnings: Error[] = [];
  const warn = rateLimitedWarnings({ now: () => 0, warn: (warning) => void warnings.push(warning) });
  const cause = new Error(HOSTILE);
  warn(toJobWarning('job 7', { attempt: 1, maxAttempts: 3 }, cause));
  expect(warnings).toMatchObject([
    {
      name: 'QuorateWarning',
      message: `job 7: error in attempt 1 of 3: ${ESCAPED}`,
      cause,
      detail: expect.stringMatching(
        /^ {2}Error: \\x1b\[31mred\\x9b2J\\u\{202e\}\n {2}hint: forged\n {4}at /u,
      ),
    },
  ]);
});

test('escaped JSON has the same value', () => {
  const json = escapeJson(`${JSON.stringify(`${HOSTILE}\u{e0001}`)}\n`);
  expect(json).toMatch(/^[ -~]+\n$/u);
  expect(JSON.parse(json)).toBe(`${HOSTILE}\u{e0001}`);
});
