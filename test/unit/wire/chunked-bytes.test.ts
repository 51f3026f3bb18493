import { afterEach, expect, it, vi } from 'vitest';

import type { ByteReader } from '../../../src/wire/bytes/byte-reader.ts';
import { ChunkedBytes } from '../../../src/wire/bytes/chunked-bytes.ts';

afterEach(() => {
  vi.restoreAllMocks();
});

/** Reads the whole piece. */
function read(piece: ByteReader | null, count: number): readonly number[] | undefined {
  const bytes = Array.from({ length: count }, () => piece?.byte() ?? -1);
  return piece?.isComplete === true ? bytes : undefined;
}

it('take() returns the appended bytes in order, wherever the chunks are divided', () => {
  const bytes = new ChunkedBytes();
  for (const chunk of [[], [1], [2, 3, 4], [], [5, 6, 7, 8], [9]]) bytes.append(Uint8Array.from(chunk));
  expect([2, 3, 0, 2, 2].map((count) => read(bytes.take(count), count))).toEqual([
    [1, 2],
    [3, 4, 5],
    [],
    [6, 7],
    [8, 9],
  ]);
  expect(bytes.length).toBe(0);
});

it('take() returns null if too few bytes have arrived, and keeps those bytes for the next call', () => {
  const bytes = new ChunkedBytes();
  bytes.append(Uint8Array.of(1, 2));
  expect(bytes.take(3)).toBeNull();
  expect(bytes.length).toBe(2);
  bytes.append(Uint8Array.of(3));
  expect(read(bytes.take(3), 3)).toEqual([1, 2, 3]);
});

it('a piece within one chunk is returned without a copy', () => {
  const bytes = new ChunkedBytes();
  const chunk = Uint8Array.of(0, 2, 7, 8, 9);
  bytes.append(chunk);
  expect(bytes.take(4)?.key().buffer).toBe(chunk.buffer);
  expect(read(bytes.take(1), 1)).toEqual([9]);
});

it('a piece of 8 MiB in 32 chunks is copied once, not with each chunk', () => {
  const set = vi.spyOn(Uint8Array.prototype, 'set');
  const bytes = new ChunkedBytes();
  const chunkBytes = 256 * 1024;
  for (let chunk = 1; chunk <= 32; chunk += 1) {
    bytes.append(new Uint8Array(chunkBytes).fill(chunk));
    expect(bytes.take(32 * chunkBytes) === null).toBe(chunk < 32);
  }
  const copied = set.mock.calls.reduce((sum, [from]) => sum + from.length, 0);
  expect(copied).toBe(32 * chunkBytes);
});
