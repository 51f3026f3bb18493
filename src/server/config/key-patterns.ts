/**
 * Keys as they are written in settings and in the access rules:
 *
 *   config/db      one key
 *   config/*       all keys that begin with config/
 *   *              all keys
 *   "my key"       JSON, for keys with spaces or quotes; "my keys/"* for a prefix
 *   b64:AAEC       base64, for keys that are not text
 *   "a".."c"       the keys from a up to but without c; "a".. has no end. Each side is quoted or in base64
 */
import { isUtf8 } from 'node:buffer';

import type { Bytes } from '../../kv/contract/operation-and-query-types.ts';
import { keyAfter, latin1ToBytes, type TextRange, toLatin1Range } from '../../kv/tables/key-text.ts';
import { tryDecodeBase64 } from '../../wire/bytes/json-bytes.ts';
import { encoder } from '../../wire/bytes/text-coders.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';

const QUOTED = /^("(?:[^"\\]|\\.)*")(\*?)$/u;
const PLAIN = /^([^"*][^"*]*)?(\*?)$/u;
const RANGE = /^("(?:[^"\\]|\\.)*"|b64:[^.]*)\.\.("(?:[^"\\]|\\.)*"|b64:.*)?$/u;
const BASE64 = 'b64:';

/** Keys in messages are truncated to this many characters. */
const MAX_SHOWN_LENGTH = 80;

/** Parses a key (`config/db`), a prefix (`config/*`) or a range. Returns null if the text is invalid. */
export function parseKeyRange(text: string): TextRange | null {
  const [, from, to = '""'] = RANGE.exec(text) ?? [];
  if (from !== undefined) return parseBounds(from, to);
  const pattern = parsePattern(text);
  if (pattern === null) return null;
  return toLatin1Range(pattern.isPrefix ? prefixRange(pattern.key) : { start: pattern.key, end: null });
}

function parseBounds(from: string, to: string): TextRange | null {
  const start = parseKey(from);
  const end = parseKey(to);
  const range = start === null || end === null ? null : toLatin1Range({ start, end });
  return range !== null && (range.end === null || range.start < range.end) ? range : null;
}

/**
 * Parses a key or lock name, which is a prefix if it ends with `*`. Only a prefix may be empty. Returns null
 * if the text is invalid.
 */
export function parsePattern(text: string): { readonly key: Bytes; readonly isPrefix: boolean } | null {
  const [, name, star] = QUOTED.exec(text) ?? PLAIN.exec(text) ?? [];
  const key = parseKey(name ?? '');
  const isPrefix = star === '*';
  return star === undefined || key === null || (key.length === 0 && !isPrefix) ? null : { key, isPrefix };
}

function parseKey(name: string): Bytes | null {
  if (name.startsWith(BASE64)) return tryDecodeBase64(name.slice(BASE64.length));
  if (!name.startsWith('"')) return encoder.encode(name);
  try {
    return encoder.encode(String(JSON.parse(name)));
  } catch {
    return null;
  }
}

/** Formats a key range in the syntax of `parseKeyRange`. Keys longer than `maxLength` are truncated. */
export function formatKeyRange({ start, end }: TextRange, maxLength = MAX_SHOWN_LENGTH): string {
  const key = latin1ToBytes(start);
  const word = formatKey(key, maxLength);
  if (end === keyAfter(start)) return word;
  if (end === toLatin1Range(prefixRange(key)).end) return start === '' ? '*' : `${word}*`;
  const bound = (text: string): string => formatKey(latin1ToBytes(text), maxLength, () => false);
  return `${bound(start)}..${end === null ? '' : bound(end)}`;
}

function formatKey(key: Bytes, maxLength: number, isPlain = needsNoQuotes): string {
  const text = isUtf8(key) ? Buffer.from(key).toString('utf8') : `${BASE64}${key.toBase64()}`;
  const word = !isUtf8(key) || isPlain(text) ? text : JSON.stringify(text.slice(0, maxLength));
  return word.length <= maxLength ? word : `${word.slice(0, maxLength)}…`;
}

function needsNoQuotes(text: string): boolean {
  return /^[^\s"*#\p{C}][^\s"*\p{C}]*$/u.test(text) && !text.startsWith(BASE64);
}
