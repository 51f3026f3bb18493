/** Implements data directories on the local file system, with the LevelDB database in the subfolder `log`. */
import { constants } from 'node:fs';
import { access, chmod, mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { ACCESS_FILE } from '../directory/access-file.ts';
import { takeLock } from './lock.ts';
import { isUnsupported, NodeFileEngine, syncFolder } from './file-engine.ts';
import { retryIfOutOfDescriptors } from './descriptor-retry.ts';
import {
  errorCodeOf,
  toUnusableFolderError,
  LOG_FOLDER,
  DELETED_FOLDER,
  nextLostFolder,
  REPLAY_FOLDER,
  UNFINISHED_LOST_FOLDER,
} from '../directory/folder-inspection.ts';
import { IDENTITY_FILE } from '../directory/identity.ts';
import type {
  Disk,
  KeyValueEngine,
  LogFolderStatus,
  OpenEngineOptions,
  DirectoryHandle,
} from '../contract/interfaces.ts';
import { assertNotOpen, openLevelEngine } from './level-engine.ts';
import { findDatabaseDamage, readWal } from '../level-files/read-database.ts';
import { logDatabaseFiles, throwOrWarnOnDamage } from './log-files.ts';
import { replayWal } from './wal-replay.ts';
import { corruptError, lockedError } from '../contract/errors.ts';
import { SNAPSHOT_FOLDER } from '../snapshots/manifest.ts';

const PRIVATE_FOLDER_MODE = 0o700;
/**
 * Folders that a file system keeps in the root of a volume: ext4, NetApp, Snapper and ZFS. They are ignored when a data
 * directory is listed.
 */
const VOLUME_SYSTEM_FOLDERS: ReadonlySet<string> = new Set(['lost+found', '.snapshot', '.snapshots', '.zfs']);

class LocalDisk implements Disk {
  /** The directories whose log is being opened. A POSIX lock does not exclude a second node in the same process. */
  readonly #opening = new Set<string>();

  at(folder: string): DirectoryHandle {
    return new LocalDirectory(path.resolve(folder), this.#opening);
  }
}

export const LOCAL_DISK: Disk = new LocalDisk();

/** Returns null if the folder or the file is missing. Rejects with DATA_DIR_UNUSABLE or IO_FAILED. */
export async function readAccessFile(folder: string): Promise<Uint8Array | null> {
  const directory = LOCAL_DISK.at(folder);
  return await directory.files.read(ACCESS_FILE).catch((error: unknown) => {
    throw toUnusableFolderError(directory.path, error);
  });
}

class LocalDirectory implements DirectoryHandle {
  readonly path: string;
  readonly files: NodeFileEngine;
  readonly #log: string;
  readonly #lostFolder: string;
  readonly #replayFolder: string;
  readonly #opening: Set<string>;

  constructor(folder: string, opening: Set<string>) {
    this.path = folder;
    this.files = new NodeFileEngine(folder);
    this.#log = path.join(folder, LOG_FOLDER);
    this.#lostFolder = path.join(folder, UNFINISHED_LOST_FOLDER);
    this.#replayFolder = path.join(folder, REPLAY_FOLDER);
    this.#opening = opening;
  }

  async list(): Promise<readonly string[] | null> {
    const names = await listDataDirectory(this.path);
    if (names === null) return null;
    await access(this.path, constants.R_OK | constants.W_OK | constants.X_OK).catch((error: unknown) => {
      throw toUnusableFolderError(this.path, error);
    });
    return names;
  }

  async inspectLog(): Promise<LogFolderStatus> {
    const names = (await listFolder(this.#log)) ?? [];
    const isDatabase = names.some((name) => name === 'CURRENT' || name.startsWith('MANIFEST-'));
    const [name] = names;
    if (name !== undefined && !isDatabase && !names.every((each) => /^LOG|^LOCK$/u.test(each))) {
      return { kind: 'unknownFile', name };
    }
    return { kind: (await hasRecords(this.#log, names)) ? 'records' : 'empty' };
  }

  async create(): Promise<void> {
    await ensureFolderDurably(this.path);
  }

  async restrictPermissions(): Promise<readonly string[]> {
    const mode = (await stat(this.path)).mode & 0o777;
    if ((mode & 0o077) === 0) return [];
    try {
      await chmod(this.path, PRIVATE_FOLDER_MODE);
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      // A Kubernetes volume with `fsGroup` belongs to root. The node creates its own files and folders private.
      return [
        `${this.path} is open to other users (mode ${mode.toString(8)}), and this user cannot change that; ` +
          'the files that the node creates in it are private',
      ];
    }
    return [`${this.path} was open to other users (mode ${mode.toString(8)}); it is 700 now`];
  }

  async openLog(options: OpenEngineOptions): Promise<KeyValueEngine> {
    if (this.#opening.has(this.path)) throw lockedError(this.path);
    this.#opening.add(this.path);
    let engine: KeyValueEngine | null = null;
    try {
      if (options.createIfMissing) await ensureFolderDurably(this.#log);
      else await this.#verifyAndReplayLog(options);
      engine = await openLevelEngine(this.#log, options);
      // Sync the folder, because LevelDB does not sync it after writing its CURRENT file.
      await syncFolder(this.#log);
      return engine;
    } catch (error) {
      await engine?.close();
      throw error;
    } finally {
      this.#opening.delete(this.path);
    }
  }

  /** Makes an existing database safe for LevelDB to open: its files are intact, and its write-ahead log is empty. */
  async #verifyAndReplayLog(options: OpenEngineOptions): Promise<void> {
    // Check for LevelDB's CURRENT file first, because a failed open would leave an empty folder behind.
    if ((await this.files.read(`${LOG_FOLDER}/CURRENT`)) === null)
      throw corruptError(`the log of ${this.path} is missing or has lost its file CURRENT`);
    await assertNotOpen(this.#log);
    await mkdir(this.#replayFolder, PRIVATE_FOLDER_MODE).catch((error: unknown) => {
      if (errorCodeOf(error) !== 'EEXIST') throw error;
    });
    const unlock = await takeLock(this.#log, this.#replayFolder);
    try {
      const files = logDatabaseFiles((await listFolder(this.#log)) ?? [], this.files);
      // Confirm corruption with a second read, because a node with peers gives up its data on this evidence.
      const damage = (await findDatabaseDamage(files)) && (await findDatabaseDamage(files));
      if (damage !== null) throwOrWarnOnDamage(this.path, damage, options.onHarmlessDamage);
      const staging = path.join(this.#replayFolder, LOG_FOLDER);
      await replayWal(await readWal(files), { ...options, log: this.#log, staging });
    } finally {
      // The next start removes whatever remains.
      await rm(this.#replayFolder, { recursive: true }).catch(() => {});
      await unlock();
    }
  }

  async #assertUnlocked(): Promise<void> {
    const unlock = await takeLock(this.#log, this.path);
    await unlock();
  }

  async quarantineData(): Promise<void> {
    await this.#assertUnlocked();
    this.files.close();
    const names = ((await listFolder(this.path)) ?? []).filter(movesWithData);
    const before = (await listFolder(this.#lostFolder)) ?? [];
    if (names.length === 0 && (await listFolder(this.#lostFolder)) === null) return;
    // An operator may have copied files back after an interrupted move. A rename would overwrite the originals.
    if (names.some((name) => before.includes(name))) await this.#finishLostFolder();
    await ensureFolderDurably(this.#lostFolder);
    for (const name of names.toSorted((a, b) => Number(b === IDENTITY_FILE) - Number(a === IDENTITY_FILE))) {
      await rename(path.join(this.path, name), path.join(this.#lostFolder, name));
      // Sync right after moving the identity file, before any other file is moved. If the process then crashes, the
      // next start sees that the identity file is gone, and moves the remaining files.
      if (name === IDENTITY_FILE) await this.#syncDataAndLostFolders();
    }
    await this.#finishLostFolder();
  }

  async #finishLostFolder(): Promise<void> {
    await this.#syncDataAndLostFolders();
    await rename(this.#lostFolder, path.join(this.path, nextLostFolder((await listFolder(this.path)) ?? [])));
    await syncFolder(this.path);
  }

  async #syncDataAndLostFolders(): Promise<void> {
    await syncFolder(this.#lostFolder);
    await syncFolder(this.path);
  }

  async removeQuarantinedData(folder: string): Promise<void> {
    const deleted = path.join(this.path, DELETED_FOLDER);
    await rename(path.join(this.path, folder), deleted).catch((error: unknown) => {
      if (errorCodeOf(error) !== 'ENOENT') throw error;
    });
    await syncFolder(this.path);
    await rm(deleted, { recursive: true, force: true });
    await syncFolder(this.path);
  }

  close(): void {
    this.files.close();
  }
}

/** Whether this file or folder moves to `lost/`. The access rules stay, and so do files that an operator has added. */
function movesWithData(name: string): boolean {
  if (name === ACCESS_FILE) return false;
  return name.startsWith('quorate.') || name === LOG_FOLDER || name === SNAPSHOT_FOLDER;
}

/** Like `mkdir -p`, but one level at a time: the recursive `mkdir` of Node 20 never returns for a path below /proc. */
async function ensureFolderDurably(folder: string): Promise<void> {
  try {
    await mkdir(folder, PRIVATE_FOLDER_MODE);
  } catch (error) {
    if (errorCodeOf(error) === 'EEXIST') return;
    const parent = path.dirname(folder);
    if (errorCodeOf(error) !== 'ENOENT' || parent === folder || (await listFolder(parent)) !== null) {
      throw toUnusableFolderError(folder, error);
    }
    await ensureFolderDurably(parent);
    await mkdir(folder, PRIVATE_FOLDER_MODE).catch((again: unknown) => {
      if (errorCodeOf(again) !== 'EEXIST') throw toUnusableFolderError(folder, again);
    });
  }
  await syncFolder(path.dirname(folder)).catch(() => {
    // Ignore a failure to sync the parent folder, which this user may be unable to open. The file system will
    // eventually persist the new folder anyway.
  });
}

/**
 * Lists the files of a data directory, including `snapshots/…`. Unlike `DirectoryHandle.list`, this needs no write
 * permission.
 */
export async function listDataDirectory(folder: string): Promise<readonly string[] | null> {
  const names = await listFolder(folder);
  if (names === null || !names.includes(SNAPSHOT_FOLDER)) return names;
  const snapshots = await listFolder(path.join(folder, SNAPSHOT_FOLDER));
  return [...names, ...(snapshots ?? []).map((name) => `${SNAPSHOT_FOLDER}/${name}`)];
}

/** Returns null if there is no such folder. */
export async function listFolder(folder: string): Promise<readonly string[] | null> {
  try {
    return (await retryIfOutOfDescriptors(() => readdir(folder))).filter(
      (name) => !VOLUME_SYSTEM_FOLDERS.has(name),
    );
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return null;
    throw toUnusableFolderError(folder, error);
  }
}

/** Whether a LevelDB folder has any records: a table file (.ldb, formerly .sst) or a log file that is not empty. */
async function hasRecords(folder: string, names: readonly string[]): Promise<boolean> {
  if (names.some((name) => /\.(?:ldb|sst)$/u.test(name))) return true;
  const logs = names.filter((name) => name.endsWith('.log'));
  const sizes = await Promise.all(logs.map(async (name) => (await stat(path.join(folder, name))).size));
  return sizes.some((bytes) => bytes > 0);
}
