/** Formats keys and values, which may be arbitrary bytes, for terminals and for JSON. */
import { CONTROL_CHARACTERS, escapeControlCharacters } from '../../wire/bytes/printable.ts';
import { tryDecodeUtf8 } from '../../wire/bytes/text-coders.ts';

/**
 * Formats bytes for one line of a terminal: control characters are escaped, and invalid UTF-8 is shown as
 * base64.
 */
export function bytesToPrintableText(bytes: Uint8Array): string {
  const text = tryDecodeUtf8(bytes);
  if (text === null) return `b64:${bytes.toBase64()}`;
  return escapeControlCharacters(text);
}

/** Formats text for one line of a terminal, like its UTF-8 encoding in `bytesToPrintableText`. */
export function toPrintableText(text: string): string {
  return bytesToPrintableText(Buffer.from(text));
}

/**
 * Escapes control characters except line breaks. Used for error messages, which may quote text from other
 * clients.
 */
export function escapeKeepingNewlines(text: string): string {
  return text.split('\n').map(escapeControlCharacters).join('\n');
}

/** Matches an ANSI style sequence, as `colorize` in format-error.ts adds for colors and bold text. */
const STYLE = new RegExp(`(${String.fromCharCode(0x1b)}\\[\\d+m)`, 'u');

/**
 * Escapes all control characters in a line except ANSI style sequences, so that it cannot move the cursor.
 */
export function escapeKeepingStyles(text: string): string {
  return text
    .split(STYLE)
    .map((part) => (STYLE.test(part) ? part : escapeControlCharacters(part)))
    .join('');
}

/**
 * Returns single-line JSON that is safe to print on a terminal. It also escapes the control and formatting
 * characters above U+001F, which `JSON.stringify` leaves as they are.
 */
export function toPrintableJson(value: unknown): string {
  return JSON.stringify(value).replace(CONTROL_CHARACTERS, (character) =>
    character
      .split('')
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
      .join(''),
  );
}
