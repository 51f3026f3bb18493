/** Formats keys and values, which may be arbitrary bytes, for terminals and for JSON. */
import { escapeControlCharacters, escapeJson, escapeKeepingNewlines } from '../../base/printable.ts';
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

/** Matches an ANSI style sequence, as `colorize` in format-error.ts adds for colors and bold text. */
const STYLE = new RegExp(`(${String.fromCharCode(0x1b)}\\[\\d+m)`, 'u');

/** Escapes all control characters except line breaks and ANSI style sequences. */
export function escapeKeepingStyles(text: string): string {
  return text
    .split(STYLE)
    .map((part) => (STYLE.test(part) ? part : escapeKeepingNewlines(part)))
    .join('');
}

/** Returns single-line JSON that is safe to print on a terminal. */
export function toPrintableJson(value: unknown): string {
  return escapeJson(JSON.stringify(value));
}
