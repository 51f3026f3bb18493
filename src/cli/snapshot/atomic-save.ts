/** Creates a snapshot file under a temporary name, and renames it when it is complete and verified. */
import { randomBytes } from 'node:crypto';
import { lstat, open, realpath, rename, rm, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { deleteAtExit } from '../../server/restore/backups/delete-at-exit.ts';
import type { SnapshotManifest } from '../../server/restore/backups/new-cluster.ts';
import { syncFolder } from '../../server/restore/backups/staging-folder.ts';
import { openBackup } from '../../server/restore/backups/read-backup.ts';
import { QuorateError } from '../../wire/errors.ts';
import { printNamedValues } from '../terminal/named-values.ts';
import type { Output } from '../terminal/output.ts';
import { manifestFields } from './verify-restore.ts';

/** Saves a snapshot file atomically. `write` must create it at the temporary path that it is given. */
export async function saveAtomically(
  out: Output,
  name: string,
  write: (tempPath: string) => Promise<void>,
): Promise<SnapshotManifest> {
  const file = await resolveTargetPath(name);
  const tempPath = `${file}.${randomBytes(4).toString('hex')}.new`;
  using _ = deleteAtExit(tempPath);
  try {
    await write(tempPath);
    await using backup = await openBackup(tempPath);
    await backup.check();
    await rename(tempPath, file);
    await syncFolder(path.dirname(file));
    await printNamedValues(out, { file, ...manifestFields(backup.manifest) });
    return backup.manifest;
  } finally {
    await rm(tempPath, { force: true });
  }
}

/** Returns the path to write, with symbolic links resolved. Refuses to replace anything but a regular file. */
async function resolveTargetPath(file: string): Promise<string> {
  const found = await lstat(file).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === 'ENOENT') return null;
    throw invalidTargetError(file, cause.message, cause);
  });
  if (found === null) return file;
  const resolved = await realpath(file).catch((cause: unknown) => {
    throw invalidTargetError(file, 'it is a link to a file that does not exist', cause);
  });
  const there = await stat(resolved);
  if (there.isFile()) return resolved;
  throw invalidTargetError(file, there.isDirectory() ? 'it is a folder' : 'it is not a regular file');
}

export function invalidTargetError(file: string, why: string, cause?: unknown): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', `no snapshot can be saved as ${file}: ${why}`, {
    cause,
    details: { hint: 'give the path of a new file, or of a regular file to replace' },
  });
}

export async function createSnapshotFile(file: string): Promise<FileHandle> {
  return await open(file, 'w', 0o600).catch((cause: unknown) => {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('INVALID_ARGUMENT', `cannot create the snapshot file: ${why}`, { cause });
  });
}

/** Writes all pieces to the file and syncs it. Rejects with IO_FAILED, or with the error of `pieces`. */
export async function writeAllAndSync(target: FileHandle, pieces: AsyncIterable<unknown>): Promise<void> {
  for await (const piece of pieces) {
    if (piece instanceof Uint8Array) await target.writeFile(piece).catch(throwWriteError);
  }
  await target.sync().catch(throwWriteError);
}

function throwWriteError(cause: unknown): never {
  const why = cause instanceof Error ? cause.message : String(cause);
  const details = { hint: 'Use a file on a disk with more space; the incomplete file was removed.' };
  throw new QuorateError('IO_FAILED', `the snapshot cannot be written here: ${why}`, {
    outcome: 'not-applied',
    details,
    cause,
  });
}
