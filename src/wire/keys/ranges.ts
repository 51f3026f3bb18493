import type { Bytes, KeyRange } from '../../kv/contract/operation.ts';

/** Returns the range of all keys that begin with `prefix`; an empty prefix means all keys. */
export function prefixRange(prefix: Bytes): KeyRange {
  const end = afterPrefix(prefix);
  // An empty prefix needs no special case: an empty `start` is below every key, and an empty `end` means no bound.
  return { start: prefix, end };
}

/**
 * Returns the first key after all that begin with `prefix`: the last byte that is not 0xff is increased by one, and
 * later bytes are dropped. Returns an empty key ("up to the last key") if there is none.
 *
 *   61 62      61 63
 *   61 ff      62
 *   ff ff      (empty)
 */
function afterPrefix(prefix: Bytes): Bytes {
  for (let last = prefix.length - 1; last >= 0; last -= 1) {
    const byte = prefix[last];
    if (byte === undefined || byte === 0xff) continue;
    const end = new Uint8Array(prefix.subarray(0, last + 1));
    end[last] = byte + 1;
    return end;
  }
  return new Uint8Array(0);
}
