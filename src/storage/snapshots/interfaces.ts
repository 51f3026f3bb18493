/** The snapshot interfaces that the rest of the node uses. */
import type { QuorateError } from '../../wire/errors.ts';
import type { SnapshotManifest } from '../../wire/messages/peer-protocol.ts';

export type { SnapshotManifest };

/**
 * Size of a snapshot chunk, in bytes: large enough that one sync per chunk is cheap, small enough for one
 * message.
 */
export const SNAPSHOT_CHUNK_BYTES = 256 * 1024;

export type SnapshotMetadata = Omit<SnapshotManifest, 'id' | 'bytes' | 'chunks'>;

export interface SnapshotStore {
  /**
   * The size of a snapshot chunk, in bytes; `SNAPSHOT_CHUNK_BYTES` by default. It must be the same on all
   * nodes.
   */
  readonly chunkBytes: number;
  /**
   * The usable snapshots, newest first. A snapshot is usable if its manifest is valid and it covers all
   * entries that were compacted from the log.
   */
  readonly manifests: readonly SnapshotManifest[];
  /** The ids of snapshots that have data but no manifest yet. */
  readonly unfinished: readonly string[];
  /** True if a snapshot was found to be corrupt, and no new snapshot has been finished since. */
  readonly hasLostSnapshot: boolean;
  /**
   * The last failed read (IO_FAILED) since a snapshot was finished; otherwise null. The store treats an
   * unreadable snapshot as corrupt, so that the node replaces it. But the error may be transient: while it is
   * set, callers must not conclude that the data is lost.
   */
  readonly readError: QuorateError | null;
  /**
   * Begins a snapshot of this node's own state. Abandons the previous such snapshot if it is still
   * unfinished.
   */
  begin(id: string): SnapshotWriter;
  /**
   * Reads a chunk and verifies its CRC. Rejects with CORRUPT on a mismatch or a read error. Returns null if
   * there is no such chunk, or if the snapshot was deleted.
   */
  read(id: string, chunk: number): Promise<Uint8Array | null>;
  /**
   * Begins to receive a snapshot from another node, and abandons any unfinished earlier transfer. Chunks that
   * an earlier attempt wrote can be reused with `IncomingSnapshot.readStoredChunk`, even after a restart.
   * Rejects with CORRUPT if the manifest is invalid.
   */
  receive(manifest: SnapshotManifest): Promise<IncomingSnapshot>;
  /**
   * Returns false if the snapshot's manifest file on disk is missing or corrupt. Exception: returns true if
   * the snapshot has been removed from `manifests`, because its files may then have been deleted on purpose.
   */
  isManifestIntact(manifest: SnapshotManifest): Promise<boolean>;
  /** Reads the whole snapshot and returns whether its manifest and all its chunks are intact. */
  isIntact(manifest: SnapshotManifest): Promise<boolean>;
  /**
   * Removes a corrupt snapshot from `manifests`. Its files stay on disk until `deleteAllExcept` deletes them.
   */
  markCorrupt(manifest: SnapshotManifest): void;
  /**
   * Deletes all snapshots, finished or unfinished, except those in `ids` and those that are still being
   * written.
   */
  deleteAllExcept(ids: ReadonlySet<string>): Promise<void>;
  /** Abandons an unfinished snapshot and deletes its files, once all disk operations in progress are done. */
  discard(id: string): Promise<void>;
  /** Resolves when the disk operations in progress are done. New operations may have started by then. */
  idle(): Promise<void>;
}

export interface SnapshotWriter {
  /**
   * Appends one or more chunks with one sync. Calls must not overlap. Only the last chunk of the snapshot may
   * be shorter than `chunkBytes`. The caller must not modify `chunks` until `done` reports that they are
   * durable. After an error, including NO_SPACE for a full disk, the caller may repeat the write or discard
   * the snapshot.
   */
  write(chunks: Uint8Array, done: (error: Error | null) => void): void;
  /** Writes the manifest durably, which completes the snapshot and adds it to `manifests`. */
  finish(facts: SnapshotMetadata): Promise<SnapshotManifest>;
}

export interface IncomingSnapshot {
  readonly manifest: SnapshotManifest;
  /** The number of the first missing chunk; `manifest.chunks.length` once all chunks are stored. */
  readonly next: number;
  /**
   * Returns the chunk at position `next` if an earlier attempt left it on disk intact, and advances `next`.
   * Returns null if the chunk must be fetched and written.
   */
  readStoredChunk(): Promise<Uint8Array | null>;
  /**
   * Writes one or more chunks with one sync, from position `next` on. If any of them does not match the
   * manifest, `done` gets CORRUPT immediately and nothing is written. If the disk is full, `done` gets
   * NO_SPACE and the write can be retried.
   */
  write(chunks: Uint8Array, done: (error: Error | null) => void): void;
  /** Writes the manifest durably, which completes the snapshot and adds it to `manifests`. */
  finish(): Promise<void>;
}
