/** Checks and takes the lock of a data directory, which is the file LOCK of its LevelDB database. */
import { constants, fstatSync } from 'node:fs';
import { access, mkdtemp, readdir, rm, stat, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { errorCodeOf, messageOf } from '../../base/thrown.ts';
import { QuorateError } from '../../wire/errors.ts';
import { directoryLockedError, unusableDirectoryError } from '../contract/errors.ts';
import { toUnusableDirectoryError } from '../directory/directory-inspection.ts';
import { isUnsupported } from './file-engine.ts';
import { openLevelEngine, probeLock } from './level-engine.ts';

const LOCK_FILE = 'LOCK';
/** Errors that show that no node uses the directory: the lock file is missing, or the disk is read-only. */
const NOT_IN_USE_CODES: ReadonlySet<string | undefined> = new Set(['ENOENT', 'ENOTDIR', 'EROFS']);
const PERMISSION_CODES: ReadonlySet<string | undefined> = new Set(['EACCES', 'EPERM']);

/**
 * Locks a data directory and returns a function that releases the lock. Rejects with DATA_LOCKED while a node
 * uses the directory. `log` is the directory of its LevelDB database. `scratch` is a directory for temporary
 * files, and defaults to the system's temporary directory.
 *
 * Opening the database would take the lock too, but would write to its files. So this function opens an empty
 * database in `scratch` instead, where LOCK is a symlink to the real lock file.
 */
export async function acquireDirectoryLock(log: string, scratch?: string): Promise<() => Promise<void>> {
  const lock = path.join(log, LOCK_FILE);
  try {
    await access(lock, constants.R_OK | constants.W_OK);
  } catch (error) {
    if (NOT_IN_USE_CODES.has(errorCodeOf(error))) return async () => {};
    throw PERMISSION_CODES.has(errorCodeOf(error))
      ? lockPermissionError(path.dirname(log), error)
      : toUnusableDirectoryError(path.dirname(log), error);
  }
  try {
    if (scratch !== undefined) return await lockViaSymlink(scratch, lock);
  } catch (error) {
    // Some volumes, such as SMB shares, have no symlinks.
    if (!isUnsupported(error)) throw error;
  }
  const temporary = tmpdir();
  return await lockViaSymlink(temporary, lock).catch((error: unknown) => {
    if (QuorateError.is(error) && error.code === 'DATA_LOCKED') throw error;
    throw tempDirectoryError(temporary, error);
  });
}

/**
 * Returns the error for a user who has no write access to the lock file. Without taking the lock, this
 * process cannot tell whether a node is using the data directory.
 */
function lockPermissionError(dir: string, error: unknown): QuorateError {
  const hint = 'Run the command as the directory owner, or on a copy of the directory.';
  return unusableDirectoryError(
    dir,
    'cannot be locked by the current user to prevent concurrent access',
    hint,
    error,
  );
}

/**
 * Returns the error for an unusable temporary directory. The message names that directory, so that the
 * operator does not suspect the data directory.
 */
function tempDirectoryError(dir: string, error: unknown): QuorateError {
  const why = messageOf(error);
  const hint = 'Set TMPDIR to a directory with free space, such as /dev/shm.';
  return unusableDirectoryError(dir, `cannot be used for temporary lock files: ${why}`, hint, error);
}

async function lockViaSymlink(scratch: string, lock: string): Promise<() => Promise<void>> {
  const empty = await mkdtemp(path.join(scratch, 'quorate-lock-'));
  const cleanUp = (): Promise<void> => rm(empty, { recursive: true, force: true });
  try {
    await symlink(lock, path.join(empty, LOCK_FILE));
    const engine = await openLevelEngine(empty, { createIfMissing: true });
    return async () => {
      await engine.close();
      await cleanUp();
    };
  } catch (error) {
    await cleanUp();
    if (QuorateError.is(error) && error.code === 'DATA_LOCKED') {
      throw directoryLockedError(path.dirname(path.dirname(lock)), error);
    }
    throw error;
  }
}

/**
 * Rejects with DATA_LOCKED while any process, including this one, uses the database in the directory `log`.
 * If that database exists, it has a lock file afterward.
 */
export async function assertUnlocked(log: string): Promise<void> {
  if (await isLockedByThisProcess(log)) throw directoryLockedError(path.dirname(log));
  try {
    // The probe writes files, so it must not touch a directory without a database.
    await access(path.join(log, 'CURRENT'));
  } catch (error) {
    if (NOT_IN_USE_CODES.has(errorCodeOf(error))) return;
    throw error;
  }
  await probeLock(log);
}

/**
 * Returns whether any thread of this process has the log's lock file open. Trying the lock cannot tell:
 * closing the descriptor of a failed attempt would release the holder's lock (fcntl(2)).
 */
async function isLockedByThisProcess(log: string): Promise<boolean> {
  const lock = await stat(path.join(log, LOCK_FILE), { bigint: true }).catch(() => null);
  if (lock === null) return false;
  const descriptors = await readdir('/dev/fd').catch(() => []);
  return descriptors.some((descriptor) => {
    try {
      const { dev, ino } = fstatSync(Number(descriptor), { bigint: true });
      return dev === lock.dev && ino === lock.ino;
    } catch {
      // The descriptor was closed after the listing.
      return false;
    }
  });
}
