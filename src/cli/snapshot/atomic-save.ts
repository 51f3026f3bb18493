/** Creates a snapshot file under a temporary name, and renames it when it is complete and verified. */
import { randomBytes } from 'node:crypto';
import { lstat, realpath, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';

import { deleteAtExit } from '../../server/restore/backups/delete-at-exit.ts';
import type { SnapshotManifest } from '../../server/restore/backups/new-cluster.ts';
import { syncDirectory } from '../../server/restore/backups/staging-directory.ts';
import { errorWithHint, type QuorateError } from '../../wire/errors.ts';
import { printNamedValues } from '../terminal/named-values.ts';
import type { Output } from '../terminal/output.ts';
import { manifestFields } from './verify-restore.ts';

/**
 * Saves a snapshot file atomically. `write` must call `writeSnapshotFile` with the temporary path that it is
 * given.
 */
export async function saveAtomically(
  out: Output | null,
  name: string,
  write: (tempPath: string) => Promise<SnapshotManifest>,
): Promise<SnapshotManifest> {
  const file = await resolveTargetPath(name);
  const tempPath = `${file}.${randomBytes(4).toString('hex')}.new`;
  using _ = deleteAtExit(tempPath);
  try {
    const manifest = await write(tempPath);
    await rename(tempPath, file);
    await syncDirectory(path.dirname(file));
    if (out !== null) await printNamedValues(out, { file, ...manifestFields(manifest) });
    return manifest;
  } finally {
    await rm(tempPath, { force: true });
  }
}

/** Returns the path to write, with symbolic links resolved. Rejects anything but a regular file. */
async function resolveTargetPath(file: string): Promise<string> {
  const found = await lstat(file).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === 'ENOENT') return null;
    throw invalidTargetError(file, cause.message, cause);
  });
  if (found === null) return file;
  const resolved = await realpath(file).catch((cause: unknown) => {
    throw invalidTargetError(file, 'it is a dangling symbolic link', cause);
  });
  const there = await stat(resolved);
  if (there.isFile()) return resolved;
  throw invalidTargetError(file, there.isDirectory() ? 'it is a directory' : 'it is not a regular file');
}

export function invalidTargetError(file: string, why: string, cause?: unknown): QuorateError {
  const hint = 'specify the path of a new file, or of a regular file to replace';
  return errorWithHint('INVALID_ARGUMENT', `cannot save a snapshot to ${file}: ${why}`, hint, { cause });
}
