/** Reads and writes the files of `quorate certs`. */
import { readdir, readFile } from 'node:fs/promises';

import { messageOf } from '../../../base/thrown.ts';
import { decodePemFile } from '../../../input/text-file.ts';
import { errorWithHint } from '../../../wire/errors.ts';
import { replaceFile } from '../../terminal/replace-file.ts';

/** Returns the text of a file; null if the file does not exist. */
export async function readTextIfExists(file: string): Promise<string | null> {
  return await readFile(file).then(decodePemFile, (cause: NodeJS.ErrnoException) => {
    if (cause.code === 'ENOENT') return null;
    return throwWriteError(cause);
  });
}

export async function listDirectories(output: string): Promise<readonly string[]> {
  const entries = await readdir(output, { withFileTypes: true }).catch((cause: NodeJS.ErrnoException) =>
    cause.code === 'ENOENT' ? [] : throwWriteError(cause),
  );
  return entries.flatMap((entry) => (entry.isDirectory() ? entry.name : [])).toSorted();
}

/**
 * Replaces a file atomically, because a node may be reading it. foreign-files.ts checks all files before the
 * first one is written.
 */
export async function writeAtomically(
  file: string,
  text: string,
  mode: 0o600 | 0o700 = 0o600,
): Promise<void> {
  await replaceFile({ name: file, ifExists: 'overwrite' }, text, mode);
}

export function throwWriteError(cause: unknown): never {
  const message = `failed to write certificates: ${messageOf(cause)}`;
  const hint = 'specify a different --dir';
  throw errorWithHint('IO_FAILED', message, hint, { outcome: 'not-applied', cause });
}
