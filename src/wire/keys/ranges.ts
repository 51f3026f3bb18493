import type { Bytes, KeyRange } from '../../kv/contract/operation-and-query-types.ts';

/** Returns the range of all keys that begin with `prefix`; an empty prefix means all keys. */
export function prefixRange(prefix: Bytes): KeyRange {
  const end = prefixEnd(prefix);
  // An empty prefix needs no special case: an empty `start` is below every key, and an empty `end` means no
  // bound.
  return { start: prefix, end };
}

/**
 * Returns the smallest key that sorts after all keys that begin with `prefix`. It increments the last byte
 * that is not 0xff, and drops the bytes after it. If there is no such byte, it returns an empty key, which
 * means no upper bound.
 *
 *   prefix     result
 *   61 62      61 63
 *   61 ff      62
 *   ff ff      (empty)
 */
function prefixEnd(prefix: Bytes): Bytes {
  for (let last = prefix.length - 1; last >= 0; last -= 1) {
    const byte = prefix[last];
    if (byte === undefined || byte === 0xff) continue;
    const end = new Uint8Array(prefix.subarray(0, last + 1));
    end[last] = byte + 1;
    return end;
  }
  return new Uint8Array(0);
}

/**
 * Returns the part of a range bound that counts toward the key size limit. The bound just after a key is that
 * key followed by a zero byte, so that byte is free. Otherwise no scan could continue after a key of the
 * maximum size.
 */
export function limitedPartOfBound(bound: Uint8Array): Uint8Array {
  return bound.at(-1) === 0 ? bound.subarray(0, -1) : bound;
}
