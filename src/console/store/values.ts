/** Turns the bytes of values into text for display. */
import { tryDecodeUtf8 } from '../../wire/bytes/text-coders.ts';

/** The characters of a value that are shown. The layout of more would make the page slow. */
export const MAX_DISPLAY_CHARACTERS = 20_000;
/** Enough characters beyond a limit to see that it was exceeded, and whether it splits a character. */
const OVERHANG = 2;
const HEX_ROW_BYTES = 16;

export interface DisplayValue {
  readonly kind: 'JSON' | 'Text' | 'Binary';
  /** It ends soon after the limit if the value is longer. */
  readonly text: string;
}

/** Returns null for bytes that are not UTF-8, or that contain a zero byte. */
export function tryDecodeText(bytes: Uint8Array): string | null {
  return bytes.includes(0) ? null : tryDecodeUtf8(bytes);
}

export function toDisplayValue(bytes: Uint8Array, limit = MAX_DISPLAY_CHARACTERS): DisplayValue {
  const plain = tryDecodeText(bytes);
  const kind = plain === null ? 'Binary' : isJson(plain) ? 'JSON' : 'Text';
  const text = plain === null ? hexDump(bytes, limit) : kind === 'JSON' ? formatJson(plain, limit) : plain;
  return { kind, text: text.slice(0, limit + OVERHANG) };
}

/** Whether the text begins like a JSON object or array. It may be invalid or truncated. */
export function looksLikeJson(text: string): boolean {
  return /^\s*[[{]/u.test(text);
}

/** Whether the text is a JSON object or array. */
export function isJson(text: string): boolean {
  try {
    return looksLikeJson(text) && JSON.parse(text) !== null;
  } catch {
    return false;
  }
}

/**
 * Indents valid JSON, and stops soon after `limit` characters. It changes only white space: parsing and
 * printing would round large numbers, drop repeated fields and reorder others.
 */
function formatJson(json: string, limit: number): string {
  let text = '';
  let depth = 0;
  const newLine = (): string => `\n${'  '.repeat(depth)}`;
  for (const [token] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[^\s"{}[\],:]+|\S/gu)) {
    if (text.length > limit) break;
    const opens = token === '{' || token === '[';
    const closes = token === '}' || token === ']';
    depth += Number(opens) - Number(closes);
    if (closes) text += newLine();
    text += token === ':' ? ': ' : token;
    if (opens || token === ',') text += newLine();
  }
  return text;
}

function hexDump(bytes: Uint8Array, limit: number): string {
  let text = '';
  for (let at = 0; at < bytes.length && text.length <= limit; at += HEX_ROW_BYTES) {
    const row = [...bytes.subarray(at, at + HEX_ROW_BYTES)];
    const digits = row.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const letters = row
      .map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.'))
      .join('');
    text += `${at.toString(16).padStart(6, '0')}  ${digits.padEnd(3 * HEX_ROW_BYTES)} ${letters}\n`;
  }
  return text;
}
