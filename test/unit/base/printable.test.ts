import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

import { escapeControlCharacters, escapeJson, shellQuote } from '../../../src/base/printable.ts';
import { toJobWarning } from '../../../src/client/queues/reason.ts';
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

test.for([
  '❤\uFE0F ❤\uFE0E 1\uFE0F\u20E3',
  '👩\u200D👩\u200D👧 👩🏽\u200D💻 🏳\uFE0F\u200D🌈 🏃🏿\u200D♀\uFE0F\u200D➡\uFE0F',
  '🏴\u{E0067}\u{E0062}\u{E0073}\u{E0063}\u{E0074}\u{E007F}',
  'می\u200Cخواهم PDF\u200Cها ه\u200D.ش \u0600١٢',
  'क्\u200Dष क्\u200Cष র\u200D্যাব അവന്\u200D ශ්\u200Dරී',
  '葛\u{E0100}城 ᠠ\u180B',
])('the invisible characters in %s are part of its spelling', (text) => {
  expect(escapeControlCharacters(text)).toBe(text);
  expect(shellQuote(text)).toBe(`'${text}'`);
});

test.for([
  ['pay\u200Dpal pay\u200Cpal', String.raw`pay\u{200d}pal pay\u{200c}pal`],
  ['a\uFE0F 1\uFE0F ❤\uFE0F\uFE0F', 'a\\u{fe0f} 1\\u{fe0f} ❤\uFE0F\\u{fe0f}'],
  ['👩\u200D \u200D👩 😀\u{E0100}', String.raw`👩\u{200d} \u{200d}👩 😀\u{e0100}`],
  ['🏴\u{E0068}\u{E0069}\u{E007F}', String.raw`🏴\u{e0068}\u{e0069}\u{e007f}`],
  ['می\u200C\u200Cخ می\u200C', String.raw`می\u{200c}\u{200c}خ می\u{200c}`],
  ['می\u202Eخ\u200F\u061Cخ', String.raw`می\u{202e}خ\u{200f}\u{061c}خ`],
  ['a\u3164\u200B\u00ADb', String.raw`a\u{3164}\u{200b}\xadb`],
] as const)('the stray invisible characters in %j are escaped', ([text, escaped]) => {
  expect(escapeControlCharacters(text)).toBe(escaped);
});

test('a cut through an emoji leaves no stray joiner in a message', () => {
  const { message } = new QuorateError('NOT_FOUND', `\u001b\u001b\u001b${'👩\u200D👧'.repeat(399)}..`);
  expect(message).toContain('…');
  expect(escapeControlCharacters(message)).toBe(message);
});

test('escaped JSON has the same value', () => {
  const json = escapeJson(`${JSON.stringify(`${HOSTILE}\u{e0001}`)}\n`);
  expect(json).toMatch(/^[ -~]+\n$/u);
  expect(JSON.parse(json)).toBe(`${HOSTILE}\u{e0001}`);
});
