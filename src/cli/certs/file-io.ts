/** Reads and writes the files of `quorate certs`. */
import { chmod, readdir, readFile, rename, writeFile } from 'node:fs/promises';

import { decodePemFile } from '../../wire/bytes/text-file.ts';
import { errorWithHint } from '../../wire/errors.ts';
import { messageOf } from '../../wire/thrown.ts';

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
 * Replaces a file atomically, by a rename, because a node may be reading it. Only the owner may read the new
 * file.
 */
export async function writeAtomically(
  file: string,
  text: string,
  mode: 0o600 | 0o700 = 0o600,
): Promise<void> {
  const tempPath = `${file}.new`;
  try {
    await writeFile(tempPath, text, { mode });
    // Set the mode explicitly. `writeFile` applies `mode` only when it creates the file, and the temporary
    // file may be left over from an earlier run.
    await chmod(tempPath, mode);
    await rename(tempPath, file);
  } catch (cause) {
    throwWriteError(cause);
  }
}

export function throwWriteError(cause: unknown): never {
  const message = `failed to write certificates: ${messageOf(cause)}`;
  const hint = 'specify a different --dir';
  throw errorWithHint('IO_FAILED', message, hint, { outcome: 'not-applied', cause });
}
