/** Formats keys and values, which may be arbitrary bytes, for terminals and for JSON. */
import { printable, UNSEEN } from '../../server/cli-exports.ts';

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes the bytes as UTF-8. Returns null if they are not valid UTF-8. */
export function textOf(bytes: Uint8Array): string | null {
  try {
    return strictUtf8.decode(bytes);
  } catch {
    return null;
  }
}

/** Converts bytes to a JSON value, as the HTTP API does: a string if they are valid UTF-8, otherwise `{ "b64": … }`. */
export function jsonOf(bytes: Uint8Array): string | { readonly b64: string } {
  return textOf(bytes) ?? { b64: Buffer.from(bytes).toString('base64') };
}

/** Formats bytes for one line of a terminal: control characters are escaped, and invalid UTF-8 is shown as base64. */
export function cellOf(bytes: Uint8Array): string {
  const text = textOf(bytes);
  if (text === null) return `b64:${Buffer.from(bytes).toString('base64')}`;
  return printable(text);
}

/** Escapes control characters except line breaks. Used for error messages, which may quote text from other clients. */
export function linesOf(text: string): string {
  return text.split('\n').map(printable).join('\n');
}

/** Matches an ANSI style sequence, as `paint` in failure.ts adds for colours and bold text. */
const STYLE = new RegExp(`(${String.fromCharCode(0x1b)}\\[\\d+m)`, 'u');

/** Escapes all control characters in a line except ANSI style sequences, so that it cannot move the cursor. */
export function styledLine(text: string): string {
  return text
    .split(STYLE)
    .map((part) => (STYLE.test(part) ? part : printable(part)))
    .join('');
}

/**
 * Returns single-line JSON that is safe to print on a terminal. It also escapes the control and formatting characters
 * above U+001F, which `JSON.stringify` leaves as they are.
 */
export function jsonText(value: unknown): string {
  return JSON.stringify(value).replace(UNSEEN, (character) =>
    character
      .split('')
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
      .join(''),
  );
}
