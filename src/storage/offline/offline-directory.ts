/**
 * Opens the data directory of a stopped node read-only. Any writes that opening the log would make are kept
 * in memory. The directory stays locked while it is open, so that no node can change it.
 */
import path from 'node:path';
import { callbackify } from 'node:util';

import type {
  DirectoryHandle,
  FileEngine,
  KeyValueEngine,
  LogDirectoryStatus,
  OpenEngineOptions,
} from '../contract/interfaces.ts';
import { LOG_DIRECTORY } from '../directory/directory-inspection.ts';
import { NodeFileEngine } from '../disk/file-engine.ts';
import { listDataDirectory, listDirectory } from '../disk/local-disk.ts';
import { acquireDirectoryLock } from '../disk/lock.ts';
import { logDatabaseFiles, throwOrWarnOnCorruption } from '../disk/log-files.ts';
import { checkWebAssembly } from '../level-files/check-webassembly.ts';
import { type DatabaseContents, type FileCorruption, readDatabase } from '../level-files/read-database.ts';
import { OfflineEngine } from './offline-engine.ts';

export class OfflineDirectory implements DirectoryHandle, AsyncDisposable {
  readonly path: string;
  readonly files: FileEngine;
  readonly #unlock: () => Promise<void>;
  #log: DatabaseContents | null = null;

  private constructor(dir: string, unlock: () => Promise<void>) {
    this.path = dir;
    this.files = new OverlayFiles(new NodeFileEngine(dir));
    this.#unlock = unlock;
  }

  /** Locks and opens the directory. Rejects with DATA_LOCKED while a node uses the directory. */
  static async open(dir: string): Promise<OfflineDirectory> {
    checkWebAssembly();
    const absolute = path.resolve(dir);
    return new OfflineDirectory(absolute, await acquireDirectoryLock(path.join(absolute, LOG_DIRECTORY)));
  }

  list(): Promise<readonly string[] | null> {
    return listDataDirectory(this.path);
  }

  /**
   * Always reports that the log has records, even if it is empty. If the directory's identity file is
   * missing, the caller then reports corruption instead of treating the directory as new.
   */
  inspectLog(): Promise<LogDirectoryStatus> {
    return Promise.resolve({ kind: 'records' });
  }

  async create(): Promise<void> {}

  restrictPermissions(): Promise<readonly string[]> {
    return Promise.resolve([]);
  }

  /** Rejects with CORRUPT if a node could not start with this log. */
  async openLog({ onHarmlessCorruption }: OpenEngineOptions): Promise<KeyValueEngine> {
    const { unusable } = await this.#loadDatabaseContents();
    if (unusable !== null) throwOrWarnOnCorruption(this.path, unusable, onHarmlessCorruption);
    return await this.openCorruptLog();
  }

  /** Opens whatever can still be read of the log, even if it is corrupt. */
  async openCorruptLog(): Promise<KeyValueEngine> {
    return new OfflineEngine(await this.#loadDatabaseContents());
  }

  /**
   * Returns all corruption found in the log's LevelDB files. File names are relative to the data directory.
   */
  async findLogCorruption(): Promise<readonly FileCorruption[]> {
    const { corruptions } = await this.#loadDatabaseContents();
    return corruptions.map((corruption) => ({ ...corruption, file: `${LOG_DIRECTORY}/${corruption.file}` }));
  }

  async #loadDatabaseContents(): Promise<DatabaseContents> {
    if (this.#log !== null) return this.#log;
    const names = (await listDirectory(path.join(this.path, LOG_DIRECTORY))) ?? [];
    this.#log = await readDatabase(logDatabaseFiles(names, this.files));
    return this.#log;
  }

  async quarantineData(): Promise<void> {}

  async removeQuarantinedData(): Promise<void> {}

  close(): void {}

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#unlock();
  }
}

/**
 * An in-memory overlay for the files of a directory: reads fall through to the disk, writes never reach it.
 */
class OverlayFiles implements FileEngine {
  readonly #files: Pick<FileEngine, 'read' | 'readPart'>;
  /** The content of each file that was written; null for a file that was removed. */
  readonly #written = new Map<string, Uint8Array | null>();

  constructor(files: Pick<FileEngine, 'read' | 'readPart'>) {
    this.#files = files;
  }

  async read(name: string): Promise<Uint8Array | null> {
    const written = this.#written.get(name);
    return written === undefined ? await this.#files.read(name) : written;
  }

  async readPart(name: string, offset: number, length: number): Promise<Uint8Array | null> {
    const written = this.#written.get(name);
    if (written === undefined) return await this.#files.readPart(name, offset, length);
    return written?.subarray(offset, offset + length) ?? null;
  }

  replace(name: string, content: Uint8Array): Promise<void> {
    this.#written.set(name, Uint8Array.from(content));
    return Promise.resolve();
  }

  overwrite(name: string, offset: number, content: Uint8Array, done: (error: Error | null) => void): void {
    callbackify(() => this.#overwrite(name, offset, content))((error: Error | null) => done(error));
  }

  async #overwrite(name: string, offset: number, content: Uint8Array): Promise<void> {
    const before = (await this.read(name)) ?? new Uint8Array(0);
    const after = new Uint8Array(Math.max(before.length, offset + content.length));
    after.set(before);
    after.set(content, offset);
    this.#written.set(name, after);
  }

  remove(name: string): Promise<void> {
    this.#written.set(name, null);
    return Promise.resolve();
  }
}
