/** Creates a snapshot file under a temporary name, and renames it when it is complete and verified. */
import { randomBytes } from 'node:crypto';
import { lstat, open, realpath, rename, rm, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { goneAtExit } from '../../server/backups/delete-at-exit.ts';
import { syncFolder } from '../../server/backups/staging-folder.ts';
import { openBackup } from '../../server/backups/read-backup.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import { showFacts } from '../terminal/facts.ts';
import type { Output } from '../terminal/output.ts';
import { factsOf } from './files.ts';

/** Saves a snapshot file atomically. `write` must create it at the temporary path that it is given. */
export async function saveAs(
  out: Output,
  name: string,
  write: (beside: string) => Promise<void>,
): Promise<void> {
  const file = await placeFor(name);
  const beside = `${file}.${randomBytes(4).toString('hex')}.new`;
  using _ = goneAtExit(beside);
  try {
    await write(beside);
    await using backup = await openBackup(beside);
    await backup.check();
    await rename(beside, file);
    await syncFolder(path.dirname(file));
    await showFacts(out, { file, ...factsOf(backup.manifest) });
  } finally {
    await rm(beside, { force: true });
  }
}

/** Returns the path to write, with symbolic links resolved. Refuses to replace anything but a regular file. */
async function placeFor(file: string): Promise<string> {
  const found = await lstat(file).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === 'ENOENT') return null;
    throw refused(file, cause.message, cause);
  });
  if (found === null) return file;
  const place = await realpath(file).catch((cause: unknown) => {
    throw refused(file, 'it is a link to a file that does not exist', cause);
  });
  const there = await stat(place);
  if (there.isFile()) return place;
  throw refused(file, there.isDirectory() ? 'it is a folder' : 'it is not a regular file');
}

export function refused(file: string, why: string, cause?: unknown): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', `no snapshot can be saved as ${file}: ${why}`, {
    cause,
    details: { hint: 'give the path of a new file, or of a regular file to replace' },
  });
}

export async function create(file: string): Promise<FileHandle> {
  return await open(file, 'w', 0o600).catch((cause: unknown) => {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('INVALID_ARGUMENT', `cannot create the snapshot file: ${why}`, { cause });
  });
}

/** Writes all pieces to the file and syncs it. Rejects with IO_FAILED, or with the error of `pieces`. */
export async function writeAll(target: FileHandle, pieces: AsyncIterable<unknown>): Promise<void> {
  for await (const piece of pieces) {
    if (piece instanceof Uint8Array) await target.writeFile(piece).catch(notWritten);
  }
  await target.sync().catch(notWritten);
}

function notWritten(cause: unknown): never {
  const why = cause instanceof Error ? cause.message : String(cause);
  const details = { hint: 'Use a file on a disk with more space; the incomplete file was removed.' };
  throw new QuorateError('IO_FAILED', `the snapshot cannot be written here: ${why}`, {
    outcome: 'not-applied',
    details,
    cause,
  });
}
