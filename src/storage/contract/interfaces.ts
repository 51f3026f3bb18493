/**
 * The interfaces that storage needs from a disk, and the log interface that storage offers to the node. The
 * simulator implements the disk interfaces with a disk that loses and tears writes.
 */
import type { Entry } from '../../raft/contract/entry.ts';
import type { DurableState, LogWrite } from '../../raft/contract/io.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { ChainPoint } from './hash-chain.ts';

/**
 * An ordered key-value store, such as LevelDB. Writes use callbacks instead of promises, because the node's
 * event loop handles each completion as an event.
 */
export interface KeyValueEngine {
  /** Whether the open database is the one in `dir`, and not a copy of it. Only the local disk can tell. */
  isAt?(dir: string): Promise<boolean>;
  /**
   * Writes one atomic batch, which is durable when `done` is called without an error. Calls must not overlap.
   */
  write(batch: EngineBatch, done: (error: Error | null) => void): void;
  /**
   * Returns up to `limit` records with keys in [gte, lte], in key order (descending if `reverse` is set).
   * Rejects with IO_FAILED, or with CORRUPT for corrupt data.
   */
  range(gte: Uint8Array, lte: Uint8Array, limit: number, reverse: boolean): Promise<readonly EngineRecord[]>;
  /**
   * Returns the first records with keys in [gte, lte], in key order, up to about `maxBytes` bytes. Returns at
   * least one record unless the range is empty. Rejects with IO_FAILED or CORRUPT.
   */
  page(gte: Uint8Array, lte: Uint8Array, maxBytes: number): Promise<readonly EngineRecord[]>;
  /**
   * Returns up to `limit` keys in [gte, lte], in order, without their values. Rejects with IO_FAILED or
   * CORRUPT.
   */
  keys(gte: Uint8Array, lte: Uint8Array, limit: number): Promise<readonly Uint8Array[]>;
  /**
   * Frees the disk space of deleted records in [gte, lte] in the background. A disk failure during this work
   * is reported by the next write.
   */
  reclaim(gte: Uint8Array, lte: Uint8Array): void;
  close(): Promise<void>;
}

export interface EngineBatch {
  /** The keys to delete. Deletes are executed before the puts. */
  readonly deletes: readonly Uint8Array[];
  readonly puts: readonly EngineRecord[];
}

export interface EngineRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Access to the plain files in a data directory, outside the log's database. Snapshots are in `snapshots/`.
 */
export interface FileEngine {
  /** Returns null if there is no such file. */
  read(name: string): Promise<Uint8Array | null>;
  /**
   * Returns at most `length` bytes from `offset` on, fewer at the end of the file; null if there is no such
   * file.
   */
  readPart(name: string, offset: number, length: number): Promise<Uint8Array | null>;
  /** Replaces the file atomically: writes a temporary file, syncs and renames it, and syncs the directory. */
  replace(name: string, content: Uint8Array): Promise<void>;
  /** Overwrites a part of an existing file in place, which may make it longer, and syncs its data. */
  overwrite(name: string, offset: number, content: Uint8Array, done: (error: Error | null) => void): void;
  /** Removes the file durably. Does nothing if there is none. */
  remove(name: string): Promise<void>;
}

/** A disk that holds data directories. `LOCAL_DISK` is the machine's real file system (local-disk.ts). */
export interface Disk {
  /** Returns a handle for the data directory at `path`, without accessing the disk. */
  at(path: string): DirectoryHandle;
}

/**
 * A handle for the path of a data directory. The directory may not exist yet, or may hold unrelated files.
 */
export interface DirectoryHandle {
  /** The directory's path, for use in messages. */
  readonly path: string;
  readonly files: FileEngine;
  /**
   * Returns the names of all files in the directory, snapshots as `snapshots/…`; null if the directory does
   * not exist. Rejects if the directory is not readable and writable.
   */
  list(): Promise<readonly string[] | null>;
  /** Examines the directory of the log without changing it. */
  inspectLog(): Promise<LogDirectoryStatus>;
  /** Creates the data directory and its parents durably. Does nothing if the directory exists. */
  create(): Promise<void>;
  /** Removes other users' permissions on the directory. Returns a warning if they had any. */
  restrictPermissions(): Promise<readonly string[]>;
  /**
   * Opens the log's database, which locks the directory. Rejects with DATA_LOCKED, CORRUPT or a disk error.
   */
  openLog(options: OpenEngineOptions): Promise<KeyValueEngine>;
  /**
   * Moves all of Quorate's files into a new subdirectory (`nextLostDirectory`), starting with the identity
   * file, or finishes such a move. Deletes nothing. Rejects with DATA_LOCKED while another process has the
   * log open.
   */
  quarantineData(): Promise<void>;
  /** Durably removes a subdirectory that `quarantineData` has made. Does nothing if it does not exist. */
  removeQuarantinedData(dir: string): Promise<void>;
  /** Closes the file descriptors that `files` holds open. The log's database must be closed separately. */
  close(): void;
}

export type LogDirectoryStatus =
  /** The log's directory has no database, or the database has no records. */
  | { readonly kind: 'empty' }
  | { readonly kind: 'records' }
  /** The log's directory contains the file `name`, which does not belong to a database. */
  | { readonly kind: 'unknownFile'; readonly name: string };

export interface OpenEngineOptions {
  /**
   * Whether to create the database if it is missing. Set this only for a new directory. If an existing
   * database has lost its CURRENT file, LevelDB would otherwise replace it with an empty database.
   */
  readonly createIfMissing: boolean;
  /**
   * Receives a warning about harmless corruption, such as a corrupt Bloom filter. If this callback is absent,
   * such corruption makes opening the log fail. Pass it only in a single-node cluster: a node with peers
   * should discard the corrupt log and fetch an intact copy from them.
   */
  readonly onHarmlessCorruption?: (message: string) => void;
  /**
   * Checks the database after its write-ahead log was replayed, and before the result replaces the original
   * files. If it rejects, opening fails and those files are unchanged. Only the local disk has a write-ahead
   * log.
   */
  readonly verifyReplay?: (
    replayed: KeyValueEngine,
    wal: { readonly hasCorruptRecord: boolean },
  ) => Promise<void>;
}

/**
 * The position at which the background verification of the log continues. If the log is truncated or
 * compacted, the position becomes invalid and the verification starts over.
 */
export interface LogCheckCursor {
  readonly after: ChainPoint;
  readonly deleteEpoch: number;
}

export interface LogCheck {
  readonly bytes: number;
  /** Where the next check continues. Null if this check reached the end of the log or found corruption. */
  readonly next: LogCheckCursor | null;
  /** The first index at which the log is corrupt; null if no corruption was found. */
  readonly corruptAt: LogIndex | null;
}

/** The durable Raft log, as seen by the node's event loop. */
export interface LogStore {
  /** The Raft state that was found on disk when the log was opened. */
  readonly recovered: DurableState;
  /**
   * The highest cluster time (the leader's timestamp in each command) in the log or snapshots; 0 if there is
   * none.
   */
  readonly clusterTimeMs: number;
  /** The last index that was compacted; the log on disk begins after it. */
  readonly baseIndex: LogIndex;
  /**
   * The number of durable writes since the data directory was created. If this number is lower after a
   * restart than before, the disk has lost data.
   */
  readonly writes: number;
  /**
   * Starts a write. The caller must wait for `done` before it starts another write. After an error the log
   * accepts no more writes, and the process must exit.
   */
  write(write: LogWrite, done: (error: Error | null) => void): void;
  /**
   * Allows the log to remove the entries up to `through`, which must be committed. The log removes them
   * gradually, so that no write is delayed for long: each later write also deletes a few blocks of entries.
   * If no writes arrive, the log deletes the blocks in writes of its own. After each durable deletion, it
   * calls `onCompacted` with the last removed index.
   */
  compact(through: LogIndex, onCompacted: (base: LogIndex) => void): void;
  /**
   * Reads the entries from `from` to `to`, inclusive, and stops after the entry that reaches `maxBytes`. The
   * result is empty only if the entry at `from` was truncated or compacted in the meantime.
   */
  read(
    from: LogIndex,
    to: LogIndex,
    maxBytes: number,
    done: (error: Error | null, entries: readonly Entry[]) => void,
  ): void;
  /**
   * Verifies the next few blocks of entries on disk. `cursor` is where the previous check stopped; null
   * starts over.
   */
  check(cursor: LogCheckCursor | null, done: (error: Error | null, checked: LogCheck) => void): void;
  close(): Promise<void>;
}
