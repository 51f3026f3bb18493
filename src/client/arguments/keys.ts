/**
 * Converts keys between text and bytes. A key that is UTF-8 is shown as its text. In any other key, one lone
 * surrogate (U+DC80 to U+DCFF) stands for each invalid byte, as in Python's `surrogateescape` (PEP 383):
 *
 *   bytes          text             bytes again
 *   63 61 66       "caf"            63 61 66
 *   63 c3 a9       "cé"             63 c3 a9
 *   63 e9          "c\udce9"        63 e9
 *
 * So the text of every key that a scan returns can be used to read that key again.
 */
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { encoder, strictDecoder, tryDecodeUtf8 } from '../../wire/bytes/text-coders.ts';
import { REQUEST_BYTES_HARD_LIMIT } from '../../wire/defaults.ts';
import { invalidArgumentError, tooLargeError } from '../../wire/errors.ts';

/**
 * A key, as text or bytes. Text is stored as UTF-8. Together with the prefix of its namespace, a key must
 * have between 1 byte and `maxKeyBytes` (32 KiB by default).
 */
export type Key = string | Uint8Array;

/**
 * Keys of up to this many characters are encoded with a simple loop, which is faster than TextEncoder for
 * them.
 */
const SHORT_KEY_LENGTH = 64;
const LONE_SURROGATE = /\p{Surrogate}/u;
const ESCAPE_BASE = 0xdc00;

const NO_PREFIX: Uint8Array = new Uint8Array(0);

/**
 * Returns a copy of the key's bytes, preceded by the namespace's `prefix`. Throws if the result is empty or
 * too long.
 */
export function keyBytes(key: Key, maxBytes?: number, prefix = NO_PREFIX): Uint8Array {
  const bytes = rangeBoundBytes(key, maxBytes, prefix);
  if (bytes.length === 0) throw invalidArgumentError('a key cannot be empty');
  return bytes;
}

/**
 * Returns the bytes of a range's start or end. Works like `keyBytes`, except that the result may be empty.
 */
export function rangeBoundBytes(
  key: Key,
  limit: number = REQUEST_BYTES_HARD_LIMIT,
  prefix = NO_PREFIX,
): Uint8Array {
  const own = typeof key === 'string' ? bytesOfText(key) : copyKeyBytes(key);
  const bytes = prefix.length === 0 ? own : concatBytes(prefix, own);
  if (bytes.length <= limit) return bytes;
  throw tooLargeError('KEY_TOO_LARGE', 'key', bytes.length, limit);
}

export function concatBytes(prefix: Uint8Array, key: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(prefix.length + key.length);
  bytes.set(prefix);
  bytes.set(key, prefix.length);
  return bytes;
}

function copyKeyBytes(key: unknown): Uint8Array {
  if (isBytes(key)) return new Uint8Array(key);
  throw invalidArgumentError(`key must be a string or a Uint8Array, not ${typeNameOf(key)}`);
}

export function typeNameOf(value: unknown): string {
  return value === null ? 'null' : typeof value;
}

function bytesOfText(text: string): Uint8Array {
  const ascii = text.length <= SHORT_KEY_LENGTH ? bytesOfAscii(text) : null;
  if (ascii !== null) return ascii;
  if (!LONE_SURROGATE.test(text)) return encoder.encode(text);
  const bytes: number[] = [];
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0;
    if (code < 0xd800 || code > 0xdfff) {
      bytes.push(...encoder.encode(character));
    } else if (code >= ESCAPE_BASE + 0x80 && code <= ESCAPE_BASE + 0xff) {
      bytes.push(code - ESCAPE_BASE);
    } else {
      const shown = `U+${code.toString(16).toUpperCase()}`;
      throw invalidArgumentError(`the key cannot be encoded: lone surrogate ${shown}`);
    }
  }
  return Uint8Array.from(bytes);
}

/** Encodes ASCII text; returns null for any other text. Ten times as fast as TextEncoder for short keys. */
function bytesOfAscii(text: string): Uint8Array | null {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code >= 0x80) return null;
    bytes[at] = code;
  }
  return bytes;
}

export function keyText(bytes: Uint8Array): string {
  return tryDecodeUtf8(bytes) ?? decodeWithSurrogateEscapes(bytes);
}

/**
 * Decodes bytes that are not valid UTF-8: valid sequences become text, and each other byte a lone surrogate.
 */
function decodeWithSurrogateEscapes(bytes: Uint8Array): string {
  let text = '';
  let at = 0;
  while (at < bytes.length) {
    const length = utf8SequenceLengthAt(bytes, at);
    if (length === 0) {
      text += String.fromCharCode(ESCAPE_BASE + (bytes[at] ?? 0));
      at += 1;
    } else {
      text += strictDecoder.decode(bytes.subarray(at, at + length));
      at += length;
    }
  }
  return text;
}

/** Returns the length of the valid UTF-8 sequence at this position; 0 if there is none. */
function utf8SequenceLengthAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at] ?? 0;
  const length =
    first < 0x80 ? 1 : first < 0xc2 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf5 ? 4 : 0;
  if (length < 2) return length;
  return tryDecodeUtf8(bytes.subarray(at, at + length)) === null ? 0 : length;
}

/** Compares keys byte by byte, as the store does. A key sorts before all longer keys that begin with it. */
export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const common = Math.min(a.length, b.length);
  for (let at = 0; at < common; at += 1) {
    const difference = (a[at] ?? 0) - (b[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}
