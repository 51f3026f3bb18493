/**
 * Reads text that people or their tools have written: settings, rules, certificates, secrets, transactions
 * and keys.
 */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

import { lenientDecoder, strictDecoder } from '../wire/bytes/text-coders.ts';

export type TextEncoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/**
 * Returns the encoding of a file that begins with `head`. UTF-16 needs a byte order mark, as PowerShell
 * writes it.
 */
export function encodingOf(head: Uint8Array): TextEncoding {
  return getBOMEncoding(head) ?? 'utf-8';
}

/**
 * Decodes a file, or a line of a file with this `encoding`. The result has no byte order mark, and its lines
 * end with `\n`. Returns null if the bytes are not text: a replaced character would silently change a key or
 * a password.
 */
export function decodeTextFile(bytes: Uint8Array, encoding: TextEncoding = encodingOf(bytes)): string | null {
  try {
    const decoder = encoding === 'utf-8' ? strictDecoder : new TextDecoder(encoding, { fatal: true });
    const text = decoder.decode(bytes);
    return text.includes('\0') ? null : text.replace(/^\uFEFF/u, '').replaceAll(/\r\n?/gu, '\n');
  } catch {
    return null;
  }
}

/**
 * Decodes certificates or a key. The comments between them may have any encoding. OpenSSL rejects the indent
 * that a copy from a YAML file has, so it is removed.
 */
export function decodePemFile(bytes: Uint8Array): string {
  return (decodeTextFile(bytes) ?? lenientDecoder.decode(bytes)).replaceAll(/^[ \t]+/gmu, '');
}

/** Returns what a variable or a secret store has done to a PEM file; null if nothing is recognized. */
export function findMangledPem(text: string): string | null {
  if (/^-----BEGIN [^-]+-----\s*$/mu.test(text)) return null;
  if (/-----(?:\\r)?\\n/u.test(text)) return String.raw`has \n in place of line breaks`;
  if (/-----BEGIN .*-----END/u.test(text)) return 'has lost its line breaks';
  return text.startsWith('LS0tLS1CRUdJTi') ? 'is encoded in base64' : null;
}

/**
 * Whether `text` is the contents of a PEM file, as they are or in base64. Such text is sometimes given in
 * place of a path. It may be a private key, so no error may quote it.
 */
export function isPemText(text: string): boolean {
  return /-----BEGIN|LS0tLS1CRUdJTi/u.test(text);
}
