/** KeyValueEngine on LevelDB. Only this file imports the package `level`. */
import { closeSync, fstatSync, openSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { callbackify } from 'node:util';
import { type BatchOperation, type IteratorOptions, Level } from 'level';

import { corruptError, directoryLockedError, ioError, pathDeletedError } from '../contract/errors.ts';
import type { EngineBatch, EngineRecord, KeyValueEngine, OpenEngineOptions } from '../contract/interfaces.ts';
import type { KeyVersion } from '../level-files/table-file.ts';
import { retryIfOutOfDescriptors } from './descriptor-retry.ts';
import { WalPreallocator } from './wal-preallocator.ts';

declare module 'level' {
  interface Level<KDefault, VDefault> {
    /** Exists only in Node.js, and is therefore missing from the types of `level`. */
    compactRange(start: KDefault, end: KDefault): Promise<void>;
  }
}

type Database = Level<Uint8Array, Uint8Array>;
type KeyRange = IteratorOptions<Uint8Array, Uint8Array>;

/**
 * The read-ahead buffer size of a LevelDB iterator, in bytes. With the default of 16 KiB, the iterator would
 * need a separate read for each large record.
 */
const SCAN_BYTES = 1024 * 1024;
/** Greater than every key of the log. */
const KEY_AFTER_ALL = new Uint8Array(16).fill(0xff);
/**
 * The maximum number of records that one call of `page` returns. A byte limit alone is not enough, because
 * the time to read small records depends on their number.
 */
const PAGE_RECORDS = 1_000;

/**
 * Opens and locks the LevelDB database in the existing directory `location`. Rejects with DATA_LOCKED if it
 * is in use.
 */
export async function openLevelEngine(location: string, options: OpenEngineOptions): Promise<LevelEngine> {
  const database: Database = new Level(location, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    createIfMissing: options.createIfMissing,
    // Measured with 4,000 blocks of 30 kB of JSON-like values, compression costs no extra CPU time and
    // reduces the bytes written from 356 MB to 156 MB.
    compression: true,
  });
  try {
    await database.open();
    return new LevelEngine(database, location);
  } catch (error) {
    await database.close();
    throw openingError(location, error);
  }
}

/**
 * Takes and releases the database's lock, or rejects with DATA_LOCKED. The two options contradict each other,
 * so LevelDB takes the lock and then fails without opening the database. Use `assertUnlocked` (lock.ts), which
 * first protects a lock that this process holds.
 */
export async function probeLock(location: string): Promise<void> {
  await new Level(location, { createIfMissing: false, errorIfExists: true })
    .open()
    .catch((error: unknown) => {
      const { code } = unwrapLevelError(error);
      if (code === 'LEVEL_LOCKED' || code === 'LEVEL_IO_ERROR') throw openingError(location, error);
    });
}

export class LevelEngine implements KeyValueEngine {
  readonly #database: Database;
  readonly #location: string;
  /**
   * Writes a batch. Calls `done` outside the promise chain, so that an exception in `done` is not swallowed.
   */
  readonly #commit: (batch: EngineBatch, done: (error: Error | null) => void) => void;
  /**
   * A descriptor of LevelDB's lock file, used to detect the file's removal. It must stay open as long as the
   * database, because closing any descriptor of a file releases the process's POSIX locks on that file.
   */
  readonly #lockFile: number;
  #closed = false;

  constructor(database: Database, location: string) {
    this.#database = database;
    this.#location = location;
    const preallocator = new WalPreallocator(location);
    this.#commit = callbackify((batch: EngineBatch) => {
      const write = (): Promise<void> =>
        retryIfOutOfDescriptors(() => writeSynced(database, batch), isLogFileOpenFailure);
      return preallocator.prepare(batch)?.then(write) ?? write();
    });
    this.#lockFile = openSync(path.join(location, 'LOCK'), 'r');
  }

  write(batch: EngineBatch, done: (error: Error | null) => void): void {
    this.#commit(batch, (error) => done(error ?? this.#checkLockFile()));
  }

  async isAt(dir: string): Promise<boolean> {
    const found = await stat(path.join(dir, 'LOCK')).catch(() => null);
    if (found === null || this.#closed) return false;
    const held = fstatSync(this.#lockFile);
    return held.dev === found.dev && held.ino === found.ino;
  }

  async range(
    gte: Uint8Array,
    lte: Uint8Array,
    limit: number,
    reverse: boolean,
  ): Promise<readonly EngineRecord[]> {
    const options = await this.#narrow({ gte, lte, reverse, highWaterMarkBytes: SCAN_BYTES }, limit);
    const records = await this.#readWithRetry(() => this.#database.iterator(options).all());
    return records.slice(0, limit).map(toEngineRecord);
  }

  /**
   * Narrows a range to its first `limit` keys. An iterator skips a table that it cannot read, and reports the
   * error only at the end of its range. One that stopped at a limit instead could return a gap, which looks
   * like corruption.
   */
  async #narrow(range: KeyRange, limit: number): Promise<KeyRange> {
    const keys = await this.#readWithRetry(() => this.#database.keys({ ...range, limit }).all());
    const last = keys[limit - 1];
    if (last === undefined) return range;
    return range.reverse === true ? { ...range, gte: last } : { ...range, lte: last };
  }

  async #readWithRetry<T>(attempt: () => Promise<T>): Promise<T> {
    try {
      return await retryIfOutOfDescriptors(attempt, isLevelOutOfDescriptors);
    } catch (error) {
      throw readingError(this.#location, error);
    }
  }

  async page(gte: Uint8Array, lte: Uint8Array, maxBytes: number): Promise<readonly EngineRecord[]> {
    return await this.#readWithRetry(() => this.#readPage(gte, lte, maxBytes));
  }

  async #readPage(gte: Uint8Array, lte: Uint8Array, maxBytes: number): Promise<readonly EngineRecord[]> {
    const iterator = this.#database.iterator({ gte, lte, highWaterMarkBytes: maxBytes });
    try {
      const records = await iterator.nextv(PAGE_RECORDS);
      // Seek only if the database has records: LevelDB aborts the process on a seek in an empty database.
      if (records.length > 0) {
        // Seek past the last key, which makes the iterator free the records that it just read. Otherwise they
        // stay in native memory until the iterator is garbage collected, even after it is closed. V8 is
        // unaware of that memory and collects late, so reading the log at startup would keep the whole log in
        // memory.
        iterator.seek(KEY_AFTER_ALL);
        // Reaching the end also proves that no table was skipped (see `#narrow`).
        await iterator.nextv(1);
      }
      return records.map(toEngineRecord);
    } finally {
      await iterator.close();
    }
  }

  /** Returns only keys, which is much faster than `range`: 0.7 ms instead of 7 ms for 64 blocks of 30 kB. */
  async keys(gte: Uint8Array, lte: Uint8Array, limit: number): Promise<readonly Uint8Array[]> {
    const range = await this.#narrow({ gte, lte }, limit);
    return (await this.#readWithRetry(() => this.#database.keys(range).all())).slice(0, limit);
  }

  /** Returns true if every key has the given value, or is absent if that value is null. */
  async contains(expected: readonly KeyVersion[]): Promise<boolean> {
    const found = await this.#database.getMany(expected.map(({ key }) => key)).catch((error: unknown) => {
      throw openingError(this.#location, error);
    });
    return expected.every(({ value }, at) => {
      const actual = found[at];
      return actual === undefined ? value === null : value !== null && Buffer.compare(actual, value) === 0;
    });
  }

  /**
   * Forces a LevelDB compaction of the range, to free the space of deleted records. LevelDB would rarely
   * compact the range by itself, because the log's tables do not overlap (log-records.ts).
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
   * Returns an error if LevelDB's lock file was removed; otherwise null. Once the file is gone, a second
   * process can open the database, and would not see this process's later writes. `write` therefore calls
   * this method after each sync, and reports the write as failed. The check is one fstat of about 2 µs.
   */
  #checkLockFile(): Error | null {
    try {
      if (fstatSync(this.#lockFile).nlink > 0) return null;
    } catch (error) {
      return unwrapLevelError(error).cause;
    }
    return pathDeletedError(`${this.#location} (or its LOCK file)`);
  }
}

function toEngineRecord([key, value]: [Uint8Array, Uint8Array]): EngineRecord {
  return { key, value };
}

/**
 * Writes a synced batch as an array. The chained API would keep its native copy of a batch until the next
 * garbage collection: 45 MiB after 200 batches of 500 kB.
 */
function writeSynced(database: Database, { deletes, puts }: EngineBatch): Promise<void> {
  const operations: BatchOperation<Database, Uint8Array, Uint8Array>[] = [];
  for (const key of deletes) operations.push({ type: 'del', key });
  for (const { key, value } of puts) operations.push({ type: 'put', key, value });
  return database.batch(operations, { sync: true });
}

/** Matches EIO and ENOLCK, which `level` reports with the same code as a lock that another process holds. */
const LOCK_FAILURE_PATTERN = /(?:Input\/output|I\/O) error$|No locks available$/u;

/**
 * Converts a failure to open LevelDB into DATA_LOCKED or IO_FAILED. It is never CORRUPT: the caller has
 * already verified the files, and LevelDB reports them as missing if a directory listing fails.
 */
function openingError(location: string, error: unknown): Error {
  const { code, cause } = unwrapLevelError(error);
  if (code === 'LEVEL_LOCKED' && !LOCK_FAILURE_PATTERN.test(cause.message)) {
    return directoryLockedError(location, error);
  }
  return ioError(`the database ${location} cannot be opened`, cause);
}

/** LevelDB reports EMFILE and ENFILE only as text. The second text is that of musl. */
function isLevelOutOfDescriptors(error: unknown): boolean {
  return /: (?:Too many open files|No file descriptors available)/u.test(
    unwrapLevelError(error).cause.message,
  );
}

/**
 * Returns true if LevelDB found no descriptor for its next log file. It has then written nothing, and accepts
 * the batch again. After the same failure in a compaction it rejects all writes until it is reopened, which
 * only a start may do (wal-replay.ts).
 */
function isLogFileOpenFailure(error: unknown): boolean {
  return isLevelOutOfDescriptors(error) && /\d\.log: /u.test(unwrapLevelError(error).cause.message);
}

/** Matches LevelDB's error messages for a missing file and for a truncated file (util/env_posix.cc). */
const BROKEN_FILE_PATTERN = /No such file|Invalid argument/u;

/**
 * Maps a read error to CORRUPT if data is corrupt or gone, and to IO_FAILED if it may be readable after a
 * restart.
 */
function readingError(location: string, error: unknown): Error {
  const { code, cause } = unwrapLevelError(error);
  if (code === 'LEVEL_IO_ERROR' && !BROKEN_FILE_PATTERN.test(cause.message)) {
    return ioError(`the database ${location} cannot be read`, cause);
  }
  return corruptError(`the database ${location} cannot be read: ${cause.message}`, error);
}

/** Unwraps an error of the `level` package, and returns the underlying LevelDB error with its code. */
function unwrapLevelError(error: unknown): { readonly code: unknown; readonly cause: Error } {
  const outer = Error.isError(error) ? error : new Error(String(error));
  const cause = Error.isError(outer.cause) ? outer.cause : outer;
  return { code: 'code' in cause ? cause.code : undefined, cause };
}
