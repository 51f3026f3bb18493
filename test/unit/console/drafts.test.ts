import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { bytesToDraft, draftToBytes, type TextDraft } from '../../../src/console/store/drafts.ts';

function open(stored: string): TextDraft {
  const draft = bytesToDraft(Buffer.from(stored));
  if (draft.format !== 'text') throw new Error('the value did not open as text');
  return draft;
}

function saved(draft: TextDraft): string {
  return Buffer.from(draftToBytes(draft)).toString();
}

const textOf = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 20 });

test('an unedited text is saved as it was, and an edited one opens as it was typed', async () => {
  await fc.assert(
    fc.property(textOf('a', 'b', '\r', '\n', '\r\n', '\uFEFF'), textOf('a', 'b', '\n'), (stored, text) => {
      expect(saved(open(stored))).toBe(stored);
      expect(open(saved({ ...open(stored), text })).text).toBe(text);
    }),
    { numRuns: 2_000 },
  );
});

test.for([
  ['a\r\nb\nc\r\n', 'a\nB\nc\n', 'a\r\nB\nc\r\n'],
  ['a\r\nb\nc\r\n', 'b\nc\nd\n', 'b\nc\r\nd\r\n'],
  ['a\r\nb\nc\r\nd\re\r\n', 'new\na\nb\nc\nD\ne\n', 'new\r\na\r\nb\nc\r\nD\re\r\n'],
  ['a\r\n', 'x\ny', 'x\r\ny'],
  ['a', 'x\ny', 'x\ny'],
] as const)('%j, edited to %j, is saved as %j', ([stored, text, expected]) => {
  expect(saved({ ...open(stored), text })).toBe(expected);
});

test('a byte order mark stays in front, unless the user drops it', () => {
  const draft = { ...open('\uFEFFb'), text: 'ab' };
  expect([saved(draft), saved({ ...draft, keepsBom: false })]).toEqual(['\uFEFFab', 'ab']);
});

test('half of a surrogate pair is rejected instead of being replaced', () => {
  expect(() => saved({ ...open(''), text: '\uD83D' })).toThrow('surrogate');
});

test.for([[0xff], [97, 0], [0xff, 0xfe, 97, 0]])('the bytes %j cannot be typed over by accident', (bytes) => {
  expect(bytesToDraft(Uint8Array.from(bytes)).format).toBe('bytes');
});

test.for(['hello world', 'hello', 'four more', 'YQ', 'YR==', 'a-b_'])('%j is not Base64', (text) => {
  expect(() => draftToBytes({ format: 'base64', text })).toThrow('not valid Base64');
});
