/**
 * The keys of the log's LevelDB database. Indexes are encoded so that keys sort in index order (see
 * log-records.ts).
 *
 *   'b' index       a block of entries; `index` is its first entry
 *   'b' index 's'   a state record (term, vote and log bounds); `index` is the log's last entry when it was written
 */
import type { LogIndex } from '../../raft/contract/types.ts';
import { getUint53, setUint53, UINT53_BYTES } from '../../wire/bytes/uint53.ts';

const BLOCK_TAG = 0x62;
const BLOCK_KEY_BYTES = 1 + UINT53_BYTES;

const STATE_TAG = 0x73;

/** The highest log index that a key can hold; higher than the index of any real entry. */
export const MAX_INDEX: LogIndex = Number.MAX_SAFE_INTEGER;
/** The lowest and the highest possible key. */
export const FIRST_KEY: Uint8Array = blockKey(0);
export const LAST_KEY: Uint8Array = blockKey(MAX_INDEX);

export function blockKey(first: LogIndex): Uint8Array {
  return allocateKey(first, BLOCK_KEY_BYTES);
}

/**
 * Returns the key for the state record of a log whose last index is `end`. The key sorts
 * after the keys of all entries up to `end`.
 */
export function stateKey(end: LogIndex): Uint8Array {
  const key = allocateKey(end, BLOCK_KEY_BYTES + 1);
  key[BLOCK_KEY_BYTES] = STATE_TAG;
  return key;
}

/**
 * Returns a key of `length` bytes that begins with the tag and the index. The caller must write the other
 * bytes.
 */
function allocateKey(index: LogIndex, length: number): Uint8Array {
  const key = Buffer.allocUnsafe(length);
  key[0] = BLOCK_TAG;
  setUint53(new DataView(key.buffer, key.byteOffset, length), 1, index);
  return key;
}

/** Returns the smallest key that sorts after `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  return Buffer.concat([key, Uint8Array.of(0)]);
}

/** Returns the index of a block's first entry from the block's key; -1 for any other key. */
export function firstIndexOf(key: Uint8Array): LogIndex {
  if (key.length !== BLOCK_KEY_BYTES || key[0] !== BLOCK_TAG) return -1;
  return getUint53(new DataView(key.buffer, key.byteOffset, key.byteLength), 1);
}
