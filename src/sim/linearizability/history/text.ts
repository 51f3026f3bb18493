/**
 * Returns a key or value as a string with one character for each byte. Such strings compare and sort like the bytes,
 * and can be keys of a Map.
 */
import type { Bytes } from '../../../kv/contract/operation.ts';

export function bytesText(bytes: Bytes): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
}

/**
 * Returns the indexes [from, to) of the keys in `sorted` that lie in the range. As in KeyRange, an `end` of null means
 * the single key `start`, and an empty `end` means no upper bound.
 */
export function keysInRange(sorted: readonly string[], start: string, end: string | null): [number, number] {
  const from = lowerBound(sorted, start);
  if (end === null) return [from, sorted[from] === start ? from + 1 : from];
  return [from, Math.max(from, end === '' ? sorted.length : lowerBound(sorted, end))];
}

/** Returns the position of the first key that is not less than `key`. */
export function lowerBound(sorted: readonly string[], key: string): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? '') < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
