/**
 * The interfaces of storage: what it needs from a disk, and the log that it offers to the node. The simulator
 * implements the disk interfaces with a disk that loses and tears writes.
 */
import type { Entry } from '../../raft/contract/entry.ts';
import type { DurableState, Write } from '../../raft/contract/io.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { ChainPoint } from './chain.ts';

/** An ordered byte store, such as LevelDB. Writes use callbacks, because completions are events of the node's loop. */
export interface KeyValueEngine {
  /** Writes one atomic batch, which is durable when `done` is called without an error. One write at a time. */
  write(batch: EngineBatch, done: (error: Error | null) => void): void;
  /**
   * Returns the values in [gte, lte] in key order, at most `limit`. Rejects with IO_FAILED, or with CORRUPT for damaged
   * data.
   */
  range(gte: Uint8Array, lte: Uint8Array, limit: number, reverse: boolean): Promise<readonly EngineRecord[]>;
  /**
   * Returns the first values in [gte, lte] in key order, up to `bytesMax`, and at least one if there is any. Rejects
   * like `range`.
   */
  page(gte: Uint8Array, lte: Uint8Array, bytesMax: number): Promise<readonly EngineRecord[]>;
  /** Returns only keys, in order, at most `limit`. Rejects like `range`. */
  keys(gte: Uint8Array, lte: Uint8Array, limit: number): Promise<readonly Uint8Array[]>;
  /**
   * Frees the disk space of deleted records in [gte, lte] in the background. A disk failure during this work is
   * reported by the next write.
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

/** Access to the files beside the log's database. Snapshots are in a subfolder (`snapshots/…`). */
export interface FileEngine {
  /** Returns null if there is no such file. */
  read(name: string): Promise<Uint8Array | null>;
  /** Returns at most `length` bytes from `offset` on, fewer at the end of the file; null if there is no such file. */
  readPart(name: string, offset: number, length: number): Promise<Uint8Array | null>;
  /** Replaces the file atomically: writes a temporary file, syncs and renames it, and syncs the folder. */
  replace(name: string, content: Uint8Array): Promise<void>;
  /** Overwrites a part of an existing file in place, which may make it longer, and syncs its data. */
  overwrite(name: string, offset: number, content: Uint8Array, done: (error: Error | null) => void): void;
  /** Removes the file durably. Does nothing if there is none. */
  remove(name: string): Promise<void>;
}

/** A disk that holds data directories. `LOCAL_DISK` is the machine's real file system (local-disk.ts). */
export interface Disk {
  /** Returns a handle for the data directory at `path`, without accessing the disk. */
  at(path: string): Place;
}

/** A handle for the path of a data directory. The directory may not exist yet, or may hold unrelated files. */
export interface Place {
  /** The directory's path, for use in messages. */
  readonly path: string;
  readonly files: FileEngine;
  /**
   * Returns the names of all files in the directory, snapshots as `snapshots/…`; null if the directory does not exist.
   * Rejects if the directory is not readable and writable.
   */
  list(): Promise<readonly string[] | null>;
  /** Examines the folder of the log without changing it. */
  inspectLog(): Promise<LogFolder>;
  /** Creates the folder and its parents durably. Does nothing if it exists. */
  make(): Promise<void>;
  /** Removes other users' permissions on the directory. Returns a warning if they had any. */
  closeToOthers(): Promise<readonly string[]>;
  /** Opens the log's database, which locks the directory. Rejects with DATA_LOCKED, CORRUPT or a disk error. */
  openLog(options: OpenEngineOptions): Promise<KeyValueEngine>;
  /**
   * Moves all of Quorate's files in the directory into the subfolder `lost`, the identity file first. If `lost` already
   * holds data from an earlier loss, that data is kept and the current files are deleted instead. Rejects with
   * DATA_LOCKED while another process has the log open.
   */
  setAside(): Promise<void>;
  /** Removes `lost` durably, if it exists. */
  removeAside(): Promise<void>;
  /** Closes the open files of `files`. The log's database must be closed separately. */
  close(): void;
}

export type LogFolder =
  /** No database, or one without records. */
  | { readonly kind: 'empty' }
  | { readonly kind: 'records' }
  /** The log's folder contains the file `name`, which does not belong to a database. */
  | { readonly kind: 'foreign'; readonly name: string };

export interface OpenEngineOptions {
  /**
   * Whether to create a missing database. Set it only for a new directory: otherwise LevelDB would replace an existing
   * log that has lost its file CURRENT with an empty log.
   */
  readonly createIfMissing: boolean;
  /**
   * Callback that receives a warning about harmless damage, which lost no data; the log is then opened anyway. Pass it
   * only for a single-node cluster. Without it any damage is refused, because the other nodes have the whole log.
   */
  readonly damaged?: (message: string) => void;
}

/** Where the next background check of the log continues. Invalid once the log was truncated or compacted. */
export interface CheckPlace {
  readonly after: ChainPoint;
  readonly shape: number;
}

export interface LogCheck {
  readonly bytes: number;
  /** Where the next check continues; null if the end of the log or damage was reached. */
  readonly next: CheckPlace | null;
  /** The first index from which the log is damaged; null if it is sound. */
  readonly damagedAt: LogIndex | null;
}

/** The durable Raft log, as the node's loop uses it. */
export interface LogStore {
  /** The Raft state that was found on disk when the log was opened. */
  readonly recovered: DurableState;
  /** The highest cluster time in the log or the snapshots; 0 for none. */
  readonly clusterTimeMs: number;
  /** The last index that was compacted; the log on disk begins after it. */
  readonly baseIndex: LogIndex;
  /** Number of durable writes since the directory was created. A decrease across a restart means that data was lost. */
  readonly writes: number;
  /** Starts a write. The caller waits for `done` before the next one. An error is final: the process must end. */
  write(write: Write, done: (error: Error | null) => void): void;
  /**
   * Allows the log to remove the entries up to `through`, which must be committed. Whole blocks are removed, a few with
   * each following write, so that no write is delayed. If no writes come, the log issues writes of its own. `gone` is
   * called with the new base each time a removal is durable.
   */
  compact(through: LogIndex, gone: (base: LogIndex) => void): void;
  /**
   * Returns entries from `from` to `to`, at least one, ending after the one that reaches `bytesMax`. Returns none only
   * if the log no longer has `from`, because it was truncated or compacted meanwhile.
   */
  read(
    from: LogIndex,
    to: LogIndex,
    bytesMax: number,
    done: (error: Error | null, entries: readonly Entry[]) => void,
  ): void;
  /** Verifies a few blocks on disk, continuing at `place`, or at the start of the log if `place` is null. */
  check(place: CheckPlace | null, done: (error: Error | null, checked: LogCheck) => void): void;
  close(): Promise<void>;
}
