import { expect, test } from 'vitest';
import type { Operation, PutOperation } from '../../../src/kv/contract/operation.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';

function told(operation: Operation): string {
  const decoded = decodeOperation(encodeOperation(operation), LIMITS);
  return decoded.ok ? 'ok' : `${decoded.code}: ${decoded.message}`;
}

const LIMITS = { keyBytesMax: 17, valueBytesMax: 16 };
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

const NOT_TAKEN = 'INVALID_ARGUMENT: invalid flags or conditions for this kind of operation';

const TICKET: PutOperation = {
  type: 'put',
  key: bytes('a'),
  value: bytes(''),
  conditions: [],
  returnPrevious: false,
  ticket: true,
};

test.each<[string, PutOperation, string]>([
  ['as it is', TICKET, 'ok'],
  ['on a lease', { ...TICKET, lease: 5n }, 'ok'],
  [
    'without room for its number',
    { ...TICKET, key: bytes('ab') },
    'KEY_TOO_LARGE: a key of 18 bytes; the most is 17',
  ],
  ['with a condition', { ...TICKET, conditions: [{ type: 'absent' }] }, NOT_TAKEN],
  ['that returns what was before it', { ...TICKET, returnPrevious: true }, NOT_TAKEN],
  ['that keeps a lease', { ...TICKET, lease: 'keep' }, NOT_TAKEN],
  ['with a fence', { ...TICKET, fence: { line: bytes('b'), token: 1 } }, 'ok'],
  [
    'with a fence of no line',
    { ...TICKET, fence: { line: bytes(''), token: 1 } },
    'INVALID_ARGUMENT: a key cannot be empty',
  ],
])('a put of a lock ticket %s gets the expected validation result', (_, ticket, expected) => {
  expect(told(ticket)).toBe(expected);
});

test.each([
  ['by a line under it', 'a', 'ab'],
  ['by a line that it lies under', 'ab', 'a'],
  ['by itself', 'a', 'a'],
])('a prefix cannot be fenced %s, because no ticket could be taken', (_, prefix, line) => {
  const operation = { type: 'fenceSet', prefix: bytes(prefix), line: bytes(line) } as const;
  expect(told(operation)).toMatch(/^INVALID_ARGUMENT/u);
});
