/** KeyValueEngine on LevelDB. Only this file imports the package `level`. */
import { closeSync, fstatSync, openSync } from 'node:fs';
import path from 'node:path';
import { callbackify } from 'node:util';
import { Level } from 'level';
import type { EngineBatch, EngineRecord, KeyValueEngine, OpenEngineOptions } from '../contract/interfaces.ts';
import { corrupt, ioFailed, locked } from '../contract/refusals.ts';

declare module 'level' {
  /** The types of `level` declare only methods that also exist in browsers. `compactRange` exists only in Node.js. */
  interface Level<KDefault, VDefault> {
    compactRange(start: KDefault, end: KDefault): Promise<void>;
  }
}

type Database = Level<Uint8Array, Uint8Array>;

/** Read-ahead buffer of an iterator, in bytes. With the default of 16 KiB, each block would be fetched separately. */
const SCAN_BYTES = 1024 * 1024;
/** Greater than every key of the log. */
const BEHIND_ALL = new Uint8Array(16).fill(0xff);
/** Maximum number of records per page. For small records the count, not the size, determines the cost of a read. */
const PAGE_RECORDS = 1_000;

/** Takes the lock of the database, or rejects with DATA_LOCKED. The folder must exist. */
export async function openLevelEngine(location: string, options: OpenEngineOptions): Promise<LevelEngine> {
  const database: Database = new Level(location, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    createIfMissing: options.createIfMissing,
    // Measured with 4,000 blocks of 30 kB of JSON-like values, compression costs no extra processor time and reduces
    // the bytes written from 356 MB to 156 MB.
    compression: true,
  });
  try {
    await database.open();
  } catch (error) {
    throw openingError(location, error);
  }
  return new LevelEngine(database, location);
}

export class LevelEngine implements KeyValueEngine {
  readonly #database: Database;
  readonly #location: string;
  /** Writes a batch. `done` runs outside the promise, so that an exception in it is not swallowed as a rejection. */
  readonly #commit: (batch: EngineBatch, done: (error: Error | null) => void) => void;
  /**
   * LevelDB's lock file, kept open with the database. Closing any descriptor of a file releases the process's POSIX
   * locks on it.
   */
  readonly #lockFile: number;
  #closed = false;

  constructor(database: Database, location: string) {
    this.#database = database;
    this.#location = location;
    this.#commit = callbackify((batch: EngineBatch) => writeSynced(database, batch));
    this.#lockFile = openSync(path.join(location, 'LOCK'), 'r');
  }

  write(batch: EngineBatch, done: (error: Error | null) => void): void {
    this.#commit(batch, (error) => done(error ?? this.#lockLost()));
  }

  async range(
    gte: Uint8Array,
    lte: Uint8Array,
    limit: number,
    reverse: boolean,
  ): Promise<readonly EngineRecord[]> {
    const iterator = this.#database.iterator({ gte, lte, limit, reverse, highWaterMarkBytes: SCAN_BYTES });
    try {
      return (await iterator.all()).map(recordOf);
    } catch (error) {
      throw readingError(this.#location, error);
    }
  }

  async page(gte: Uint8Array, lte: Uint8Array, bytesMax: number): Promise<readonly EngineRecord[]> {
    const iterator = this.#database.iterator({ gte, lte, highWaterMarkBytes: bytesMax });
    try {
      const records = await iterator.nextv(PAGE_RECORDS);
      // Seek only if the database has records: LevelDB aborts the process on a seek in an empty database.
      if (records.length > 0) {
        // Move the iterator past the end, so that it drops the page. An iterator retains what it read last, even when
        // closed, until V8 collects it, and V8 does not see that memory. Without this, a restart held the whole log in
        // memory.
        iterator.seek(BEHIND_ALL);
        // Ignore errors of this extra read: damage at the end of the log is no reason to refuse this page.
        await iterator.nextv(1).catch(() => []);
      }
      return records.map(recordOf);
    } catch (error) {
      throw readingError(this.#location, error);
    } finally {
      await iterator.close();
    }
  }

  /** Returns only keys, which is much faster than `range`: 0.7 ms instead of 7 ms for 64 blocks of 30 kB (Node 20). */
  async keys(gte: Uint8Array, lte: Uint8Array, limit: number): Promise<readonly Uint8Array[]> {
    try {
      return await this.#database.keys({ gte, lte, limit }).all();
    } catch (error) {
      throw readingError(this.#location, error);
    }
  }

  /**
   * Forces a LevelDB compaction of the range to free the space of deleted records. On its own, LevelDB compacts only
   * when a level has many tables, because the tables of a log do not overlap (log-records.ts).
   */
  reclaim(gte: Uint8Array, lte: Uint8Array): void {
    this.#database.compactRange(gte, lte).catch(() => {});
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.#database.close();
    closeSync(this.#lockFile);
  }

  /**
   * Returns DATA_LOCKED if the lock file was removed, since another process could then open the database; otherwise
   * null. A batch is acknowledged only if the file still exists after the sync, so any process that opens the database
   * later finds the batch. The check is one fstat of about 2 µs, without disk access.
   */
  #lockLost(): Error | null {
    if (fstatSync(this.#lockFile).nlink > 0) return null;
    return locked(this.#location, new Error('its LOCK file was removed while it was open'));
  }
}

function recordOf([key, value]: [Uint8Array, Uint8Array]): EngineRecord {
  return { key, value };
}

/**
 * Writes a synced batch with LevelDB's chained API. The array API copies its input, which triples the time of a small
 * batch.
 */
async function writeSynced(database: Database, { deletes, puts }: EngineBatch): Promise<void> {
  const batch = database.batch();
  for (const key of deletes) batch.del(key);
  for (const { key, value } of puts) batch.put(key, value);
  await batch.write({ sync: true });
}

/**
 * Maps a failure to open LevelDB to an error code. An "IO error" counts as a disk failure, because the caller has
 * already checked for lost files.
 */
function openingError(location: string, error: unknown): Error {
  const { code, cause } = told(error);
  if (code === 'LEVEL_LOCKED') return locked(location, error);
  if (code === 'LEVEL_IO_ERROR') return ioFailed(`the database ${location} cannot be opened`, cause);
  return corrupt(`the database ${location} cannot be opened: ${cause.message}`, error);
}

/** LevelDB's messages (util/env_posix.cc) for a file that is gone and for one that is too short. */
const FILE_IS_BROKEN = /No such file|Invalid argument/u;

/** Maps a read error to CORRUPT if data is damaged or gone, and to IO_FAILED if it may be readable after a restart. */
function readingError(location: string, error: unknown): Error {
  const { code, cause } = told(error);
  if (code === 'LEVEL_IO_ERROR' && !FILE_IS_BROKEN.test(cause.message)) {
    return ioFailed(`the database ${location} cannot be read`, cause);
  }
  return corrupt(`the database ${location} cannot be read: ${cause.message}`, error);
}

/** Returns LevelDB's own error, which `level` wraps. */
function told(error: unknown): { readonly code: unknown; readonly cause: Error } {
  const outer = error instanceof Error ? error : new Error(String(error));
  const cause = outer.cause instanceof Error ? outer.cause : outer;
  return { code: 'code' in cause ? cause.code : undefined, cause };
}
