/**
 * Opens the data directory of a stopped node read-only. Any writes that opening the log would make are kept in memory.
 * The directory stays locked while it is open, so that no node can change it.
 */
import path from 'node:path';
import { NodeFileEngine } from '../disk/file-engine.ts';
import { LOG_FOLDER } from '../directory/folder.ts';
import type {
  FileEngine,
  KeyValueEngine,
  LogFolder,
  OpenEngineOptions,
  Place,
} from '../contract/interfaces.ts';
import { type FileFlaw, type ReadDatabase, readDatabase } from '../level-files/read-database.ts';
import { listFolder, listPlace } from '../disk/local-disk.ts';
import { logFiles, refuseOrTell } from '../disk/log-files.ts';
import { EngineAtRest } from './engine-at-rest.ts';
import { takeLock } from '../disk/lock.ts';
import { UnwrittenFiles } from './unwritten-files.ts';

export class PlaceAtRest implements Place, AsyncDisposable {
  readonly path: string;
  readonly files: FileEngine;
  readonly #unlock: () => Promise<void>;
  #log: ReadDatabase | null = null;

  private constructor(folder: string, unlock: () => Promise<void>) {
    this.path = folder;
    this.files = new UnwrittenFiles(new NodeFileEngine(folder));
    this.#unlock = unlock;
  }

  /** Locks and opens the directory. Rejects with DATA_LOCKED while a node uses the directory. */
  static async enter(folder: string): Promise<PlaceAtRest> {
    const absolute = path.resolve(folder);
    return new PlaceAtRest(absolute, await takeLock(path.join(absolute, LOG_FOLDER)));
  }

  list(): Promise<readonly string[] | null> {
    return listPlace(this.path);
  }

  /**
   * Always reports that the log has records, even if it is empty. If the directory's identity file is missing, the
   * caller then reports damage instead of treating the directory as new.
   */
  inspectLog(): Promise<LogFolder> {
    return Promise.resolve({ kind: 'records' });
  }

  async make(): Promise<void> {}

  closeToOthers(): Promise<readonly string[]> {
    return Promise.resolve([]);
  }

  /** Rejects with CORRUPT if a node could not start with this log. */
  async openLog({ damaged }: OpenEngineOptions): Promise<KeyValueEngine> {
    const { unusable } = await this.#read();
    if (unusable !== null) refuseOrTell(this.path, unusable, damaged);
    return await this.openRemains();
  }

  /** Opens whatever can still be read of the log, even if it is damaged. */
  async openRemains(): Promise<KeyValueEngine> {
    return new EngineAtRest(await this.#read());
  }

  /** Returns all damage found in the log's LevelDB files. File names are relative to the data directory. */
  async flawsOfLog(): Promise<readonly FileFlaw[]> {
    const { flaws } = await this.#read();
    return flaws.map((flaw) => ({ ...flaw, file: `${LOG_FOLDER}/${flaw.file}` }));
  }

  async #read(): Promise<ReadDatabase> {
    if (this.#log !== null) return this.#log;
    const names = (await listFolder(path.join(this.path, LOG_FOLDER))) ?? [];
    this.#log = await readDatabase(logFiles(names, this.files));
    return this.#log;
  }

  async setAside(): Promise<void> {}

  async removeAside(): Promise<void> {}

  close(): void {}

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#unlock();
  }
}
