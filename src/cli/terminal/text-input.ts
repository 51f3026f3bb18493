/** Reads text from the files that a command line names, and from standard input. */

import { createReadStream, existsSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';

import {
  type FileKindName,
  rejectForeignDataDirectory,
  rejectWrongFileKind,
} from '../../input/file-kinds.ts';
import { decodeTextFile } from '../../input/text-file.ts';
import { trimFileValue } from '../../input/trim-file-value.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { fileError } from './files.ts';
import type { Io } from './io.ts';

export const ENCODING_HINT = 'save the text as UTF-8, or as UTF-16 with a byte order mark';
/** More than any text that a node accepts. A larger file is probably the database of another store. */
const MAX_TEXT_BYTES = 128 * 1024 * 1024;

/** Returns the bytes of a text file. `what` names its content in errors. */
export async function readTextBytes(file: string, what: string): Promise<Uint8Array> {
  const bytes = await buffer(createReadStream(file, { end: MAX_TEXT_BYTES })).catch((cause: unknown) => {
    rejectForeignDataDirectory(file, existsSync);
    throw fileError('INVALID_ARGUMENT', `${what} cannot be read`, cause);
  });
  if (bytes.length <= MAX_TEXT_BYTES) return bytes;
  rejectWrongFileKind(bytes, file, { code: 'INVALID_ARGUMENT' });
  throw invalidArgumentError(`${file} exceeds ${MAX_TEXT_BYTES} bytes`);
}

/**
 * Decodes and parses a text. If that fails for a file of another known kind, the error says what to do with
 * it.
 */
export function parseText<Parsed>(
  bytes: Uint8Array,
  {
    name,
    encodingHint = ENCODING_HINT,
    kind = [],
  }: { readonly name: string; readonly encodingHint?: string; readonly kind?: readonly FileKindName[] },
  parse: (text: string) => Parsed,
): Parsed {
  try {
    const text = decodeTextFile(bytes);
    if (text !== null) return parse(text);
    throw invalidArgumentError(`${name} is not UTF-8`, encodingHint);
  } catch (error) {
    rejectWrongFileKind(bytes, name, { kind, code: 'INVALID_ARGUMENT' });
    throw error;
  }
}

/** Reads a password or a token from standard input. */
export async function readSecretLine({ stdin }: Io): Promise<string> {
  return parseText(await buffer(stdin), { name: 'standard input' }, (text) => {
    const line = trimFileValue(text);
    if (!line.includes('\n')) return line;
    throw invalidArgumentError('standard input has multiple lines; provide only the secret');
  });
}
