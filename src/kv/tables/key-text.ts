/**
 * Keys as strings in memory: one character for each byte (Latin-1). Maps compare strings by value, and strings sort in
 * the order of their bytes. Keys that are not UTF-8 work like any other.
 */
import type { Bytes, KeyRange } from '../contract/operation.ts';

/** [start, end) of keys as text. `end` null: to the last key. */
export interface TextRange {
  readonly start: string;
  readonly end: string | null;
}

/** Appending this byte to a key gives the next possible key in sort order. */
const LOWEST_BYTE = '\0';
const HIGHEST_BYTE = 0xff;

export function keyText(key: Bytes): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}

/**
 * Converts a key string back to bytes. Allocates an array of its own, because a slice of Buffer's shared pool would
 * retain the pool's 8 KiB for as long as the result is kept.
 */
export function textBytes(text: string): Bytes {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** Returns the next possible key. */
export function after(text: string): string {
  return text + LOWEST_BYTE;
}

/** Converts a key range to strings. A single key becomes a range that contains only that key. */
export function textRange({ start, end }: KeyRange): TextRange {
  const first = keyText(start);
  if (end === null) return { start: first, end: after(first) };
  return { start: first, end: end.length === 0 ? null : keyText(end) };
}

export function inRange(text: string, { start, end }: TextRange): boolean {
  return text >= start && (end === null || text < end);
}

/** Whether every key in the range begins with `prefix`. The caller must know that the range's start does. */
export function liesUnder({ end }: TextRange, prefix: string): boolean {
  const behind = afterPrefix(prefix);
  return behind === null || (end !== null && end <= behind);
}

/** Returns the smallest string above all strings that begin with the prefix; null if there is none. */
function afterPrefix(prefix: string): string | null {
  const last = prefix.length - 1;
  if (last < 0) return null;
  const code = prefix.charCodeAt(last);
  return code === HIGHEST_BYTE
    ? afterPrefix(prefix.slice(0, last))
    : prefix.slice(0, last) + String.fromCharCode(code + 1);
}
