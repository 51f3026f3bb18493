/** Formats keys and values, which may be arbitrary bytes, for terminals and for JSON. */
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

/** Characters that move the cursor, colour the screen or change the direction of the text. */
const UNSEEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Formats bytes for one line of a terminal: control characters are escaped, and invalid UTF-8 is shown as base64. */
export function cellOf(bytes: Uint8Array): string {
  const text = textOf(bytes);
  if (text === null) return `b64:${Buffer.from(bytes).toString('base64')}`;
  return text.replace(UNSEEN, escaped);
}

/** Escapes control characters except line breaks. Used for error messages, which may quote text from other clients. */
export function linesOf(text: string): string {
  return text.replace(UNSEEN, (character) => (character === '\n' ? character : escaped(character)));
}

/** Matches an ANSI style sequence, as `paint` in failure.ts adds for colours and bold text. */
const STYLE = new RegExp(`(${String.fromCharCode(0x1b)}\\[\\d+m)`, 'u');

/** Escapes all control characters in a line except ANSI style sequences, so that it cannot move the cursor. */
export function styledLine(text: string): string {
  return text
    .split(STYLE)
    .map((part) => (STYLE.test(part) ? part : part.replace(UNSEEN, escaped)))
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
      .map((unit) => `\\u${hex(unit.charCodeAt(0), 4)}`)
      .join(''),
  );
}

/** Quotes text as one shell word, for commands that people copy. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/u.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

const NAMED: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

function escaped(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  return NAMED[character] ?? (code < 0x100 ? `\\x${hex(code, 2)}` : `\\u{${hex(code, 4)}}`);
}

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, '0');
}
