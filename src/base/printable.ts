/** Makes text from clients and other nodes safe to show to a person, and to copy into a shell. */

/** Characters that move the cursor, color the screen or change the direction of the text. */
const CONTROL_CHARACTERS = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** The length above which a message loses its middle, which is where it quotes its input. */
const MAX_MESSAGE_LENGTH = 2_000;

/** Escapes all control characters. */
export function escapeControlCharacters(text: string): string {
  return text.replace(CONTROL_CHARACTERS, escapeCharacter);
}

/** Escapes all control characters except line breaks. */
export function escapeKeepingNewlines(text: string): string {
  return text.replace(CONTROL_CHARACTERS, (character) =>
    character === '\n' ? character : escapeCharacter(character),
  );
}

/**
 * Escapes the control characters that `JSON.stringify` leaves as they are, which are those above U+001F. The
 * result is JSON for the same value.
 */
export function escapeJson(json: string): string {
  return json.replace(CONTROL_CHARACTERS, (character) =>
    character < ' ' ? character : character.replaceAll(/[^]/g, (unit) => `\\u${hex(unit.charCodeAt(0), 4)}`),
  );
}

/** Returns a message as one line of limited length. A second call changes nothing. */
export function printableMessage(message: string): string {
  // Shortening first bounds the work, and escaping lengthens the text again.
  return shorten(escapeControlCharacters(shorten(message)));
}

/** Like `printableMessage`, for text that may have several lines. */
export function printableLines(text: string): string {
  return shorten(escapeKeepingNewlines(shorten(text)));
}

function shorten(text: string): string {
  if (text.length <= MAX_MESSAGE_LENGTH) return text;
  const kept = MAX_MESSAGE_LENGTH / 4;
  return `${text.slice(0, kept)}…${text.slice(-kept)}`.toWellFormed();
}

/**
 * Quotes text as one shell word, for commands that people copy. Control characters become octal escapes in
 * `$'…'` (POSIX.1-2024), so that the word survives being printed.
 */
export function shellQuote(text: string): string {
  if (/^(?!=)[\w@%+=:,./-]+$/u.test(text)) return text;
  if (text.search(CONTROL_CHARACTERS) < 0) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${text.replaceAll(/['\\]/gu, '\\$&').replace(CONTROL_CHARACTERS, toOctalBytes)}'`;
}

/** Returns the character's UTF-8 bytes, as in `\033`. */
function toOctalBytes(character: string): string {
  const bytes = encodeURIComponent(character).split('%').slice(1);
  return bytes.map((byte) => `\\${Number.parseInt(byte, 16).toString(8).padStart(3, '0')}`).join('');
}

const NAMED: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

function escapeCharacter(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  return NAMED[character] ?? (code < 0x100 ? `\\x${hex(code, 2)}` : `\\u{${hex(code, 4)}}`);
}

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, '0');
}
