/**
 * Implements data directories on the local file system, with the LevelDB database in the subdirectory `log`.
 */
import { constants } from 'node:fs';
import { access, chmod, mkdir, readdir, realpath, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';

import { errorCodeOf } from '../../base/thrown.ts';
import { corruptError, directoryLockedError } from '../contract/errors.ts';
import type {
  DirectoryHandle,
  Disk,
  KeyValueEngine,
  LogDirectoryStatus,
  OpenEngineOptions,
} from '../contract/interfaces.ts';
import { ACCESS_FILE } from '../directory/access-file.ts';
import {
  DELETED_DIRECTORY,
  LOG_DIRECTORY,
  nextLostDirectory,
  REPLAY_DIRECTORY,
  toUnusableDirectoryError,
  UNFINISHED_LOST_DIRECTORY,
} from '../directory/directory-inspection.ts';
import { IDENTITY_FILE } from '../directory/identity.ts';
import { findDatabaseCorruption, readWal } from '../level-files/read-database.ts';
import { SNAPSHOT_DIRECTORY } from '../snapshots/manifest.ts';
import { retryIfOutOfDescriptors } from './descriptor-retry.ts';
import { isUnsupported, NodeFileEngine, syncDirectory } from './file-engine.ts';
import { openLevelEngine } from './level-engine.ts';
import { acquireDirectoryLock, assertUnlocked } from './lock.ts';
import { logDatabaseFiles, throwOrWarnOnCorruption } from './log-files.ts';
import { replayWal } from './wal-replay.ts';

const PRIVATE_DIRECTORY_MODE = 0o700;
/**
 * Entries that others create: ext4, NetApp, Snapper, ZFS, the macOS Finder, and the Helm chart's restore.sh,
 * which has nowhere else to keep the old data. They are ignored when a data directory is listed.
 */
const IGNORED_ENTRIES: ReadonlySet<string> = new Set([
  'lost+found',
  '.snapshot',
  '.snapshots',
  '.zfs',
  '.DS_Store',
  'before-restore',
]);

class LocalDisk implements Disk {
  /**
   * The real paths of the directories whose log is being opened. A POSIX lock does not exclude a second node
   * in the same process.
   */
  readonly #opening = new Set<string>();

  at(dir: string): DirectoryHandle {
    return new LocalDirectory(path.resolve(dir), this.#opening);
  }
}

export const LOCAL_DISK: Disk = new LocalDisk();

/** Returns null if the directory or the file is missing. Rejects with DATA_DIR_UNUSABLE or IO_FAILED. */
export async function readAccessFile(dir: string): Promise<Uint8Array | null> {
  const directory = LOCAL_DISK.at(dir);
  return await directory.files.read(ACCESS_FILE).catch((error: unknown) => {
    throw toUnusableDirectoryError(directory.path, error);
  });
}

class LocalDirectory implements DirectoryHandle {
  readonly path: string;
  readonly files: NodeFileEngine;
  readonly #log: string;
  readonly #lostDirectory: string;
  readonly #replayDirectory: string;
  readonly #opening: Set<string>;

  constructor(dir: string, opening: Set<string>) {
    this.path = dir;
    this.files = new NodeFileEngine(dir);
    this.#log = path.join(dir, LOG_DIRECTORY);
    this.#lostDirectory = path.join(dir, UNFINISHED_LOST_DIRECTORY);
    this.#replayDirectory = path.join(dir, REPLAY_DIRECTORY);
    this.#opening = opening;
  }

  async list(): Promise<readonly string[] | null> {
    const names = await listDataDirectory(this.path);
    if (names === null) return null;
    await access(this.path, constants.R_OK | constants.W_OK | constants.X_OK).catch((error: unknown) => {
      throw toUnusableDirectoryError(this.path, error);
    });
    return names;
  }

  async inspectLog(): Promise<LogDirectoryStatus> {
    const names = (await listDirectory(this.#log)) ?? [];
    const isDatabase = names.some((name) => name === 'CURRENT' || name.startsWith('MANIFEST-'));
    const [name] = names;
    if (name !== undefined && !isDatabase && !names.every((each) => /^LOG|^LOCK$/u.test(each))) {
      return { kind: 'unknownFile', name };
    }
    return { kind: (await hasRecords(this.#log, names)) ? 'records' : 'empty' };
  }

  async create(): Promise<void> {
    await ensureDirectoryDurably(this.path);
  }

  async restrictPermissions(): Promise<readonly string[]> {
    const mode = (await stat(this.path)).mode & 0o777;
    if ((mode & 0o077) === 0) return [];
    try {
      await chmod(this.path, PRIVATE_DIRECTORY_MODE);
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      // A Kubernetes volume with `fsGroup` belongs to root. The node creates its own files and directories
      // private.
      return [
        `${this.path} is accessible to other users (mode ${mode.toString(8)}), and its permissions could not be changed; ` +
          'new files are created with owner-only permissions',
      ];
    }
    return [`${this.path} was accessible to other users (mode ${mode.toString(8)}); changed to 700`];
  }

  async openLog(options: OpenEngineOptions): Promise<KeyValueEngine> {
    // A directory has several paths if there are symlinks, or if the file system ignores case.
    const realPath = await realpath(this.path).catch(() => this.path);
    if (this.#opening.has(realPath)) throw directoryLockedError(this.path);
    this.#opening.add(realPath);
    let engine: KeyValueEngine | null = null;
    try {
      await assertUnlocked(this.#log);
      if (options.createIfMissing) await ensureDirectoryDurably(this.#log);
      else await this.#verifyAndReplayLog(options);
      engine = await openLevelEngine(this.#log, options);
      // Sync the directory, because LevelDB does not sync it after writing its CURRENT file.
      await syncDirectory(this.#log);
      return engine;
    } catch (error) {
      await engine?.close();
      throw error;
    } finally {
      this.#opening.delete(realPath);
    }
  }

  /**
   * Makes an existing database safe for LevelDB to open: its files are intact, and its write-ahead log is
   * empty.
   */
  async #verifyAndReplayLog(options: OpenEngineOptions): Promise<void> {
    // Check for LevelDB's CURRENT file first, because a failed open would leave an empty directory behind.
    if ((await this.files.read(`${LOG_DIRECTORY}/CURRENT`)) === null) {
      throw corruptError(`the log in ${this.path} is missing or has no CURRENT file`);
    }
    await mkdir(this.#replayDirectory, PRIVATE_DIRECTORY_MODE).catch((error: unknown) => {
      if (errorCodeOf(error) !== 'EEXIST') throw error;
    });
    const unlock = await acquireDirectoryLock(this.#log, this.#replayDirectory);
    try {
      const files = logDatabaseFiles((await listDirectory(this.#log)) ?? [], this.files);
      // Confirm corruption with a second read, because a node with peers gives up its data on this evidence.
      const corruption = (await findDatabaseCorruption(files)) && (await findDatabaseCorruption(files));
      if (corruption !== null) throwOrWarnOnCorruption(this.path, corruption, options.onHarmlessCorruption);
      const staging = path.join(this.#replayDirectory, LOG_DIRECTORY);
      await replayWal(await readWal(files), { ...options, log: this.#log, staging });
    } finally {
      // The next start removes whatever remains.
      await rm(this.#replayDirectory, { recursive: true }).catch(() => {});
      await unlock();
    }
  }

  async quarantineData(): Promise<void> {
    // `assertUnlocked` would overwrite LevelDB's own log, which may explain a corruption.
    const unlock = await acquireDirectoryLock(this.#log, this.path);
    await unlock();
    this.files.close();
    const names = ((await listDirectory(this.path)) ?? []).filter(movesWithData);
    const before = (await listDirectory(this.#lostDirectory)) ?? [];
    if (names.length === 0 && (await listDirectory(this.#lostDirectory)) === null) return;
    // An operator may have copied files back after an interrupted move. A rename would overwrite the
    // originals.
    if (names.some((name) => before.includes(name))) await this.#finishLostDirectory();
    await ensureDirectoryDurably(this.#lostDirectory);
    for (const name of names.toSorted((a, b) => Number(b === IDENTITY_FILE) - Number(a === IDENTITY_FILE))) {
      await rename(path.join(this.path, name), path.join(this.#lostDirectory, name));
      // Sync right after moving the identity file, before any other file is moved. If the process then
      // crashes, the next start sees that the identity file is gone, and moves the remaining files.
      if (name === IDENTITY_FILE) await this.#syncDataAndLostDirectories();
    }
    await this.#finishLostDirectory();
  }

  async #finishLostDirectory(): Promise<void> {
    await this.#syncDataAndLostDirectories();
    await rename(
      this.#lostDirectory,
      path.join(this.path, nextLostDirectory((await listDirectory(this.path)) ?? [])),
    );
    await syncDirectory(this.path);
  }

  async #syncDataAndLostDirectories(): Promise<void> {
    await syncDirectory(this.#lostDirectory);
    await syncDirectory(this.path);
  }

  async removeQuarantinedData(dir: string): Promise<void> {
    const deleted = path.join(this.path, DELETED_DIRECTORY);
    await rename(path.join(this.path, dir), deleted).catch((error: unknown) => {
      if (errorCodeOf(error) !== 'ENOENT') throw error;
    });
    await syncDirectory(this.path);
    await rm(deleted, { recursive: true, force: true });
    await syncDirectory(this.path);
  }

  close(): void {
    this.files.close();
  }
}

/**
 * Whether this file or directory moves to `lost/`. The access rules stay, and so do files that an operator
 * has added.
 */
function movesWithData(name: string): boolean {
  if (name === ACCESS_FILE) return false;
  return name.startsWith('quorate.') || name === LOG_DIRECTORY || name === SNAPSHOT_DIRECTORY;
}

/** Like `mkdir -p`, but one level at a time, because each new directory needs a sync of its parent. */
async function ensureDirectoryDurably(dir: string): Promise<void> {
  try {
    await mkdir(dir, PRIVATE_DIRECTORY_MODE);
  } catch (error) {
    if (errorCodeOf(error) === 'EEXIST') return;
    const parent = path.dirname(dir);
    if (errorCodeOf(error) !== 'ENOENT' || parent === dir) throw toUnusableDirectoryError(dir, error);
    // Another node may create any of these directories meanwhile, so only the second attempt decides.
    await ensureDirectoryDurably(parent);
    await mkdir(dir, PRIVATE_DIRECTORY_MODE).catch((again: unknown) => {
      if (errorCodeOf(again) !== 'EEXIST') throw toUnusableDirectoryError(dir, again);
    });
  }
  await syncDirectory(path.dirname(dir)).catch(() => {
    // Ignore a failure to sync the parent directory, which this user may be unable to open. The file system
    // will eventually persist the new directory anyway.
  });
}

/**
 * Lists the files of a data directory, including `snapshots/…`. Unlike `DirectoryHandle.list`, this needs no
 * write permission.
 */
export async function listDataDirectory(dir: string): Promise<readonly string[] | null> {
  const names = await listDirectory(dir);
  if (names === null || !names.includes(SNAPSHOT_DIRECTORY)) return names;
  const snapshots = await listDirectory(path.join(dir, SNAPSHOT_DIRECTORY));
  return [...names, ...(snapshots ?? []).map((name) => `${SNAPSHOT_DIRECTORY}/${name}`)];
}

/** Returns null if there is no such directory. */
export async function listDirectory(dir: string): Promise<readonly string[] | null> {
  try {
    return (await retryIfOutOfDescriptors(() => readdir(dir))).filter((name) => !IGNORED_ENTRIES.has(name));
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return null;
    throw toUnusableDirectoryError(dir, error);
  }
}

/**
 * Whether a LevelDB directory has any records: a table file (.ldb, formerly .sst) or a log file that is not
 * empty.
 */
async function hasRecords(dir: string, names: readonly string[]): Promise<boolean> {
  if (names.some((name) => /\.(?:ldb|sst)$/u.test(name))) return true;
  const logs = names.filter((name) => name.endsWith('.log'));
  const sizes = await Promise.all(logs.map(async (name) => (await stat(path.join(dir, name))).size));
  return sizes.some((bytes) => bytes > 0);
}
