import { expect, it } from 'vitest';

import { ByteReader } from '../../../src/wire/bytes/byte-reader.ts';

it('after a read past the end, a reader returns only zeros and empty arrays, even if bytes are left', () => {
  const reader = new ByteReader(Uint8Array.of(7, 0, 9, 1, 2));
  expect(reader.byte()).toBe(7);
  expect(reader.key()).toEqual(new Uint8Array(0));
  expect([reader.byte(), reader.uint53(), reader.int64(), reader.bytes32().length]).toEqual([0, 0, 0n, 0]);
  expect(reader.isComplete).toBe(false);
});

it('a reader is complete exactly at the last byte', () => {
  const reader = new ByteReader(Uint8Array.of(0, 1, 5, 6));
  expect(reader.key()).toEqual(Uint8Array.of(5));
  expect(reader.isComplete).toBe(false);
  expect(reader.byte()).toBe(6);
  expect(reader.isComplete).toBe(true);
});
