/** Turns the bytes of values into text for display and for editing. */
import { encoder, tryDecodeUtf8 } from '../../wire/bytes/text-coders.ts';

/** The characters of a value that are shown. The layout of more would make the page slow. */
export const MAX_DISPLAY_CHARACTERS = 20_000;
const HEX_ROW_BYTES = 16;

export interface DisplayValue {
  readonly kind: 'JSON' | 'Text' | 'Binary';
  readonly text: string;
  readonly isCut: boolean;
}

/** Returns null for bytes that are not UTF-8, or that contain a zero byte. */
export function tryDecodeText(bytes: Uint8Array): string | null {
  return bytes.includes(0) ? null : tryDecodeUtf8(bytes);
}

export function toDisplayValue(bytes: Uint8Array, limit = MAX_DISPLAY_CHARACTERS): DisplayValue {
  const plain = tryDecodeText(bytes);
  const kind = plain === null ? 'Binary' : isJson(plain) ? 'JSON' : 'Text';
  const text = plain === null ? hexDump(bytes, limit) : kind === 'JSON' ? formatJson(plain, limit) : plain;
  return { kind, text: text.slice(0, limit), isCut: text.length > limit };
}

/** Whether the text is a JSON object or array. */
export function isJson(text: string): boolean {
  try {
    return /^\s*[[{]/u.test(text) && JSON.parse(text) !== null;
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

/** A value in the editor. A `file` is stored as it is, and cannot be typed in. */
export type ValueDraft =
  | { readonly format: 'text' | 'base64'; readonly text: string }
  | { readonly format: 'file'; readonly bytes: Uint8Array };

const MAX_TYPED_BYTES = 256 * 1_024;

export function bytesToDraft(bytes: Uint8Array): ValueDraft {
  if (bytes.length > MAX_TYPED_BYTES) return { format: 'file', bytes };
  const text = tryDecodeText(bytes);
  // A text area would turn each carriage return into a line feed.
  if (text !== null && !text.includes('\r')) return { format: 'text', text };
  return { format: 'base64', text: bytes.toBase64() };
}

export function draftToBytes(draft: ValueDraft): Uint8Array {
  if (draft.format === 'file') return draft.bytes;
  if (draft.format === 'text') return encoder.encode(draft.text);
  try {
    return Uint8Array.fromBase64(draft.text);
  } catch (cause) {
    throw new Error('the value is not valid Base64', { cause });
  }
}
