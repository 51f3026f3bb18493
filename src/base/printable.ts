/** Makes text from clients and other nodes safe to show to a person, and to copy into a shell. */

/** Characters that cannot be seen, move the cursor, color the screen or change the direction of the text. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu;

const JOINER = String.raw`[\u200C\u200D]`;
/** The scripts in whose words joiners select the forms of letters. */
const JOINING_SCRIPTS = 'Arab Syrc Nkoo Mong Deva Beng Guru Gujr Orya Taml Telu Knda Mlym Sinh Khmr Mymr';
const JOINING_LETTER = `[${JOINING_SCRIPTS.replaceAll(/(\w+) ?/gu, String.raw`\p{sc=$1}`)}]`;
const INDIC_VIRAMA = String.raw`[\u094D\u09CD\u0A4D\u0ACD\u0B4D\u0BCD\u0C4D\u0CCD\u0D4D\u0DCA]`;

/**
 * The places in which an invisible character is part of the spelling (Unicode Technical Standard 51, and
 * section 23.2 of the core specification). Each pattern matches at the position of that character.
 */
const SPELLINGS = [
  // The emoji or text style of a symbol, and keycaps.
  String.raw`(?<=\p{Extended_Pictographic})[\uFE0E\uFE0F]|(?<=[#*\d])\uFE0F\u20E3`,
  // Emoji that consist of several, such as families and professions.
  String.raw`(?<=\p{Extended_Pictographic}[\uFE0F\p{Emoji_Modifier}]?)\u200D\p{Extended_Pictographic}`,
  // The tags in the flags of England, Scotland and Wales. Other tags could hide any text.
  String.raw`(?<=(?=\p{RGI_Emoji_Tag_Sequence})\u{1F3F4}[\u{E0061}-\u{E007A}]{0,5})`,
  // A joiner in a word, or at the end of one, where it selects a final form.
  String.raw`(?<=[[\p{L}\p{M}\p{N}]--\p{DI}])${JOINER}[${JOINING_LETTER}&&[\p{L}\p{M}]]`,
  String.raw`(?<=${INDIC_VIRAMA})${JOINER}|(?<=[\p{sc=Arab}&&\p{L}])\u200D`,
  // The variants of Chinese characters and of Mongolian letters.
  String.raw`(?<=\p{Ideographic})[\uFE00-\uFE02\u{E0100}-\u{E01EF}]|(?<=[\p{sc=Mong}&&\p{L}])[\u180B-\u180F]`,
  // The Arabic signs that span a number are format characters, but visible.
  String.raw`[\u0600-\u0605\u06DD]`,
];

/** Compiled at its first use, because that takes milliseconds and most text does not need it. */
let spelling: RegExp | undefined;

/** Returns whether the character at `index` cannot be seen, and is not part of an emoji or a word either. */
export function isHiddenAt(text: string, index: number): boolean {
  const character = String.fromCodePoint(text.codePointAt(index) ?? 0);
  if (character.search(INVISIBLE) < 0) return false;
  if (character <= '\u00FF') return true;
  spelling ??= new RegExp(SPELLINGS.join('|'), 'vy');
  spelling.lastIndex = index;
  return !spelling.test(text);
}

function replaceHidden(text: string, replace: (character: string) => string): string {
  return text.replace(INVISIBLE, (character, index: number) =>
    isHiddenAt(text, index) ? replace(character) : character,
  );
}

/** The length above which a message loses its middle, which is where it quotes its input. */
const MAX_MESSAGE_LENGTH = 2_000;

/** Escapes all control characters, and the others that `isHiddenAt` finds. */
export function escapeControlCharacters(text: string): string {
  return replaceHidden(text, escapeCharacter);
}

/** Escapes all control characters except line breaks. */
export function escapeKeepingNewlines(text: string): string {
  return replaceHidden(text, (character) => (character === '\n' ? character : escapeCharacter(character)));
}

/**
 * Escapes the control characters that `JSON.stringify` leaves as they are, which are those above U+001F. The
 * result is JSON for the same value.
 */
export function escapeJson(json: string): string {
  return replaceHidden(json, (character) =>
    character < ' ' ? character : character.replaceAll(/[^]/g, (unit) => `\\u${hex(unit.charCodeAt(0), 4)}`),
  );
}

/** Returns a message as one line of limited length. A second call changes nothing. */
export function printableMessage(message: string): string {
  return shortenAndEscape(message, escapeControlCharacters);
}

/** Like `printableMessage`, for text that may have several lines. */
export function printableLines(text: string): string {
  return shortenAndEscape(text, escapeKeepingNewlines);
}

function shortenAndEscape(text: string, escape: (text: string) => string): string {
  // Shortening first bounds the work, and escaping lengthens the text again.
  const escaped = escape(shorten(text));
  // A cut through an emoji can leave a stray joiner.
  return escaped.length <= MAX_MESSAGE_LENGTH ? escaped : escape(shorten(escaped));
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
  if (escapeControlCharacters(text) === text) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${replaceHidden(text.replaceAll(/['\\]/gu, '\\$&'), toOctalBytes)}'`;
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
