/**
 * Converts keys to and from their in-memory form: a string with one character per byte (Latin-1). Unlike byte
 * arrays, strings work as Map keys and can be compared with `<`, in byte order. Keys need not be valid UTF-8.
 */
import type { Bytes, KeyRange } from '../contract/operation-and-query-types.ts';

/**
 * The range of keys [start, end), with keys as strings. A null `end` means that the range has no upper bound.
 */
export interface TextRange {
  readonly start: string;
  readonly end: string | null;
}

export const ALL_KEYS: TextRange = { start: '', end: null };

/**
 * V8 hashes a longer string by its length alone. A `Map` or `Set` with many such keys would compare them all
 * in each operation.
 */
export const MAX_HASHED_LENGTH = 16_383;

/** Appending this byte to a key gives the next possible key in sort order. */
const LOWEST_BYTE = '\0';
const HIGHEST_BYTE = 0xff;
/** Up to this length, a loop copies a key faster than a call of native code. */
const MAX_LOOPED_LENGTH = 128;

/**
 * An array for the bytes of a short key, by its length. `String.fromCharCode` converts 16 bytes from such an
 * array four times as fast as a Buffer does, and 48 bytes about as fast.
 */
const CHAR_CODES = Array.from({ length: 48 }, (_, length) => Array.from({ length }, () => 0));

export function keyToLatin1(key: Bytes): string {
  const codes = CHAR_CODES[key.length];
  if (codes === undefined) return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
  for (let at = 0; at < codes.length; at++) codes[at] = key[at] ?? 0;
  return String.fromCharCode(...codes);
}

/** Returns an array of `length` empty strings. `Array.from` would take ten times as long. */
export function emptyTexts(length: number): string[] {
  // oxlint-disable-next-line unicorn/no-new-array -- the argument is the length
  return new Array<string>(length).fill('');
}

/**
 * Converts a key string back to bytes. Allocates a separate array, because a slice of Buffer's shared pool
 * would keep the pool's whole buffer alive.
 */
export function latin1ToBytes(text: string): Bytes {
  const bytes = new Uint8Array(text.length);
  if (text.length > MAX_LOOPED_LENGTH) Buffer.from(bytes.buffer).write(text, 'latin1');
  else for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** Returns the smallest key that sorts after `text`. */
export function keyAfter(text: string): string {
  return text + LOWEST_BYTE;
}

/** Converts a key range to strings. A single key becomes a range that contains only that key. */
export function toLatin1Range({ start, end }: KeyRange): TextRange {
  const first = keyToLatin1(start);
  if (end === null) return { start: first, end: keyAfter(first) };
  return { start: first, end: end.length === 0 ? null : keyToLatin1(end) };
}

/** Returns the range of all keys that begin with `prefix`. */
export function prefixTextRange(prefix: string): TextRange {
  return { start: prefix, end: prefixEnd(prefix) };
}

export function inRange(text: string, { start, end }: TextRange): boolean {
  return text >= start && (end === null || text < end);
}

/**
 * Whether every key in the range begins with `prefix`. Checks only the range's end, so the caller must
 * already know that the range's start begins with `prefix`.
 */
export function rangeEndsWithinPrefix({ end }: TextRange, prefix: string): boolean {
  const behind = prefixEnd(prefix);
  return behind === null || (end !== null && end <= behind);
}

/** Returns the smallest string above all strings that begin with the prefix; null if there is none. */
function prefixEnd(prefix: string): string | null {
  let last = prefix.length - 1;
  while (last >= 0 && prefix.charCodeAt(last) === HIGHEST_BYTE) last -= 1;
  return last < 0 ? null : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}
