/** Writes a snapshot file, and meanwhile reads it back and verifies it. */
import { readSync, writeFileSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';

import { open } from '../../../base/open-file.ts';
import { messageOf } from '../../../base/thrown.ts';
import type { BackupManifest } from '../../../server/recovery/backup-file.ts';
import { errorWithHint, wrapError } from '../../../wire/errors.ts';
import type { OutputStream } from '../../terminal/io.ts';
import { verifyWithProgress } from './save-progress.ts';

/** The file is synced in the background after this many bytes, so that the disk works during the download. */
const SYNC_EVERY_BYTES = 8 * 1024 * 1024;
const READ_BYTES = 256 * 1024;

export interface SnapshotDestination {
  readonly path: string;
  /** Called before the data is transferred. If it rejects, so does the save. */
  readonly onManifest?: (manifest: BackupManifest) => Promise<void>;
}

/**
 * Resolves when the file is durable and verified. Rejects with INVALID_ARGUMENT if it cannot be created, with
 * IO_FAILED or CORRUPT, or with the error of `pieces`.
 */
export async function writeSnapshotFile(
  { path: file, onManifest }: SnapshotDestination,
  pieces: AsyncIterable<Uint8Array>,
  stderr?: OutputStream,
): Promise<BackupManifest> {
  await using target = await open(file, 'w+', 0o600).catch((cause: unknown) => {
    throw wrapError('INVALID_ARGUMENT', 'cannot create the snapshot file', cause);
  });
  return await verifyWithProgress(file, writeAndReadBack(target, pieces), stderr, onManifest);
}

/**
 * Yields what the file holds, and ends when all of it is durable. A part is valid until the next one is
 * requested. Writes and reads reach only the page cache, and take less time than handing them to another
 * thread would.
 */
async function* writeAndReadBack(
  target: FileHandle,
  pieces: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  let writtenBytes = 0;
  let readBytes = 0;
  let syncedBytes = 0;
  let syncing: Promise<void> = Promise.resolve();
  for await (const piece of pieces) {
    try {
      writeFileSync(target.fd, piece);
      writtenBytes += piece.length;
      if (writtenBytes - syncedBytes >= SYNC_EVERY_BYTES) {
        await syncing;
        syncedBytes = writtenBytes;
        syncing = target.datasync();
        // The next `await syncing` reports a failure.
        syncing.catch(() => {});
      }
      while (readBytes < writtenBytes) {
        const count = readSync(target.fd, buffer, 0, buffer.length, readBytes);
        if (count === 0) throw new Error('the file was truncated after writing');
        readBytes += count;
        yield buffer.subarray(0, count);
      }
    } catch (error) {
      throwWriteError(error);
    }
  }
  await syncing.then(() => target.sync()).catch(throwWriteError);
}

function throwWriteError(cause: unknown): never {
  const hint = 'Use a file on a disk with more space; the incomplete file was removed.';
  const message = `failed to write the snapshot: ${messageOf(cause)}`;
  throw errorWithHint('IO_FAILED', message, hint, { outcome: 'not-applied', cause });
}
