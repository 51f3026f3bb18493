import { expect, test } from 'vitest';

import type { Operation, PutOperation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';

function told(operation: Operation): string {
  const decoded = decodeOperation(encodeOperation(operation), LIMITS);
  return decoded.ok ? 'ok' : `${decoded.code}: ${decoded.message}`;
}

const LIMITS = { maxKeyBytes: 17, maxValueBytes: 16 };
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

const NOT_TAKEN = 'INVALID_ARGUMENT: invalid flags or conditions for this kind of operation';

const SEQUENTIAL_PUT: PutOperation = {
  type: 'put',
  key: bytes('a'),
  value: bytes(''),
  conditions: [],
  returnPrevious: false,
  sequential: true,
};

test.each<[string, PutOperation, string]>([
  ['as it is', SEQUENTIAL_PUT, 'ok'],
  ['on a lease', { ...SEQUENTIAL_PUT, lease: 5n }, 'ok'],
  [
    'without room for its number',
    { ...SEQUENTIAL_PUT, key: bytes('ab') },
    'KEY_TOO_LARGE: key is too large: 18 bytes; the limit is 17',
  ],
  ['with a condition', { ...SEQUENTIAL_PUT, conditions: [{ type: 'absent' }] }, NOT_TAKEN],
  ['that returns what was before it', { ...SEQUENTIAL_PUT, returnPrevious: true }, NOT_TAKEN],
  ['that keeps a lease', { ...SEQUENTIAL_PUT, lease: 'keep' }, NOT_TAKEN],
  ['with a fence', { ...SEQUENTIAL_PUT, fence: { waitQueue: bytes('b'), token: 1 } }, 'ok'],
  [
    'with a fence of no wait queue',
    { ...SEQUENTIAL_PUT, fence: { waitQueue: bytes(''), token: 1 } },
    'INVALID_ARGUMENT: a key cannot be empty',
  ],
])('a sequential put %s gets the expected validation result', (_, sequentialPut, expected) => {
  expect(told(sequentialPut)).toBe(expected);
});

test.each([
  ['by a wait queue under it', 'a', 'ab'],
  ['by a wait queue that it lies under', 'ab', 'a'],
  ['by itself', 'a', 'a'],
])('a prefix cannot be fenced %s, because no client could join the wait queue', (_, prefix, waitQueue) => {
  const operation = { type: 'fenceSet', prefix: bytes(prefix), waitQueue: bytes(waitQueue) } as const;
  expect(told(operation)).toMatch(/^INVALID_ARGUMENT/u);
});
