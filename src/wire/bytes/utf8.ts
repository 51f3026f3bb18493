/**
 * Encodes and decodes UTF-8. Nearly all strings are short and ASCII, and for those a simple loop is faster than
 * TextEncoder and TextDecoder.
 */
import { encoder, strictDecoder } from './text-coders.ts';

const ASCII_END = 0x80;
/** Up to this many bytes, a loop decodes ASCII faster than TextDecoder. */
const MAX_LOOP_DECODE_BYTES = 32;

/**
 * Returns the size of `text` in UTF-8, in bytes. An unpaired surrogate counts as 3 bytes, because it is written as
 * U+FFFD.
 */
export function utf8Length(text: string): number {
  let length = text.length;
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit < ASCII_END) continue;
    length += unit < 0x800 ? 1 : 2;
    // Skip the second half of a surrogate pair: the pair is one character, and its 4 bytes are counted already.
    if (isSurrogatePair(text, at, unit)) at += 1;
  }
  return length;
}

function isSurrogatePair(text: string, at: number, unit: number): boolean {
  return (unit & 0xfc00) === 0xd800 && (text.charCodeAt(at + 1) & 0xfc00) === 0xdc00;
}

/** Writes the text to `bytes` from `at` on. `length` must come from `utf8Length`. */
export function writeUtf8(bytes: Uint8Array, at: number, text: string, length: number): void {
  if (length === text.length) {
    for (let unit = 0; unit < length; unit += 1) bytes[at + unit] = text.charCodeAt(unit);
  } else {
    encoder.encodeInto(text, bytes.subarray(at, at + length));
  }
}

/** Decodes the range [start, end) of `bytes` as UTF-8. Throws if the bytes are not valid UTF-8. */
export function readUtf8(bytes: Uint8Array, start: number, end: number): string {
  if (end - start > MAX_LOOP_DECODE_BYTES) return strictDecoder.decode(bytes.subarray(start, end));
  let text = '';
  for (let at = start; at < end; at += 1) {
    const byte = bytes[at] ?? 0;
    if (byte >= ASCII_END) return strictDecoder.decode(bytes.subarray(start, end));
    text += String.fromCharCode(byte);
  }
  return text;
}
