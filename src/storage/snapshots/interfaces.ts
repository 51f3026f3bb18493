/** The snapshot interfaces that the rest of the node uses. */
import type { SnapshotManifest } from '../../wire/messages/peer-protocol.ts';

export type { SnapshotManifest };

/** Size of a snapshot chunk, in bytes: large enough that one sync per chunk is cheap, small enough for one message. */
export const SNAPSHOT_CHUNK_BYTES = 256 * 1024;

export type SnapshotFacts = Omit<SnapshotManifest, 'id' | 'bytes' | 'chunks'>;

export interface SnapshotStore {
  /**
   * `SNAPSHOT_CHUNK_BYTES`, unless the directory was opened with another size. It must be the same on all nodes of a
   * cluster.
   */
  readonly chunkBytes: number;
  /** The usable snapshots, newest first: their manifest is valid, and they do not end before the log's base. */
  readonly manifests: readonly SnapshotManifest[];
  /** The ids of snapshots that have data but no manifest yet. */
  readonly unfinished: readonly string[];
  /** A snapshot was found damaged, and no new one has been finished since. */
  readonly hasLost: boolean;
  /** Begins a snapshot of this node's own state. Only one is written at a time, so an unfinished one is abandoned. */
  begin(id: string): SnapshotWriter;
  /**
   * Reads a chunk and verifies its CRC. Rejects with CORRUPT on a mismatch. Returns null if there is no such chunk, or
   * if the snapshot was deleted.
   */
  read(id: string, chunk: number): Promise<Uint8Array | null>;
  /**
   * Begins to receive a snapshot from another node. Only one is received at a time, so an unfinished one is abandoned.
   * Chunks that an earlier attempt wrote can be reused with `recall`, even after a restart. Rejects with CORRUPT if the
   * manifest is invalid.
   */
  receive(manifest: SnapshotManifest): Promise<IncomingSnapshot>;
  /** Whether the snapshot's manifest file is intact on disk. Also true if the snapshot is no longer in `manifests`. */
  isListed(manifest: SnapshotManifest): Promise<boolean>;
  /** Whether all chunks are sound. This reads the whole snapshot. */
  isWhole(manifest: SnapshotManifest): Promise<boolean>;
  /** Removes a damaged snapshot from `manifests`. Its files stay until `keepOnly`. */
  forget(manifest: SnapshotManifest): void;
  /** Deletes all snapshots except those in `ids`, and the files of unfinished snapshots that are not being written. */
  keepOnly(ids: ReadonlySet<string>): Promise<void>;
  /** Abandons an unfinished snapshot and deletes its files, once all disk operations in progress are done. */
  discard(id: string): Promise<void>;
  /** Resolves when the disk operations in progress are done. New operations may have started by then. */
  idle(): Promise<void>;
}

export interface SnapshotWriter {
  /**
   * Writes one chunk at a time. Each has `chunkBytes` bytes; the last may have fewer, but is not empty. The chunk is
   * durable when `done` is called, and must not be changed before that. After an error the write can be repeated or the
   * snapshot discarded. NO_SPACE means that the disk is full, and harms nothing else.
   */
  write(chunk: Uint8Array, done: (error: Error | null) => void): void;
  /** Writes the manifest durably, which completes the snapshot and adds it to `manifests`. */
  finish(facts: SnapshotFacts): Promise<SnapshotManifest>;
}

export interface IncomingSnapshot {
  readonly manifest: SnapshotManifest;
  /** The first chunk that is still missing; `chunks.length` if there is none. */
  readonly next: number;
  /**
   * Returns the chunk at position `next` if an earlier attempt left it on disk undamaged, and advances `next`. Returns
   * null if the chunk must be fetched and written.
   */
  recall(): Promise<Uint8Array | null>;
  /**
   * Writes the chunk at position `next`. If the chunk does not match the manifest, `done` gets CORRUPT at once and
   * nothing is written. If the disk is full, `done` gets NO_SPACE and the write can be retried.
   */
  write(chunk: Uint8Array, done: (error: Error | null) => void): void;
  /** Writes the manifest durably, which completes the snapshot and adds it to `manifests`. */
  finish(): Promise<void>;
}
