/**
 * Encodes and decodes UTF-8. Nearly all strings are short and ASCII, and for those a simple loop is faster
 * than TextEncoder and TextDecoder.
 */
import { strictDecoder } from './text-coders.ts';

const ASCII_END = 0x80;
/** Up to this many bytes, a loop decodes ASCII faster than TextDecoder. */
const MAX_LOOP_DECODE_BYTES = 32;

/** Writes ASCII text to `bytes` from `at` on, one byte per character. */
export function writeAscii(bytes: Uint8Array, at: number, text: string): void {
  for (let unit = 0; unit < text.length; unit += 1) bytes[at + unit] = text.charCodeAt(unit);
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
