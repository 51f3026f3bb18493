/** An archive directory in memory, whose writes can be torn. */
import type {
  ArchiveDirectory,
  ArchivedSnapshot,
  FileStamp,
} from '../../../src/restore/archive/archive-directory.ts';
import type { SnapshotManifest } from '../../../src/storage/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';

/** A snapshot as a node has made it. The format of a backup file is not simulated. */
export interface MemorySnapshot {
  readonly manifest: SnapshotManifest;
  readonly chunks: readonly Uint8Array[];
}

export class MemoryArchiveDirectory implements ArchiveDirectory {
  readonly path = 'the archive';
  readonly files: Map<string, Uint8Array>;
  readonly snapshots: Map<string, MemorySnapshot>;
  /** The names of the snapshots whose check fails. */
  readonly corruptSnapshots = new Set<string>();
  /**
   * Is called before each change. It returns null, or how much of the change is done before it fails, from 0
   * to 1.
   */
  randomFailure: () => number | null = () => null;

  constructor(original?: MemoryArchiveDirectory) {
    this.files = new Map(original?.files);
    this.snapshots = new Map(original?.snapshots);
  }

  async list(): Promise<readonly string[]> {
    return [...this.files.keys(), ...this.snapshots.keys()];
  }

  async read(name: string, maxBytes = Number.POSITIVE_INFINITY): Promise<Uint8Array | null> {
    return this.files.get(name)?.subarray(-maxBytes) ?? null;
  }

  async stamp(name: string): Promise<FileStamp | null> {
    const bytes = this.files.get(name)?.length ?? this.snapshots.get(name)?.manifest.bytes;
    return bytes === undefined ? null : { bytes, modifiedAtMs: Number(this.corruptSnapshots.has(name)) };
  }

  async append(name: string, bytes: Uint8Array): Promise<void> {
    this.#change(bytes.length, (count) => {
      this.files.set(
        name,
        Buffer.concat([this.files.get(name) ?? new Uint8Array(0), bytes.subarray(0, count)]),
      );
    });
  }

  async rename(name: string, newName: string): Promise<void> {
    const file = this.files.get(name);
    if (file === undefined) throw new Error(`${name} is renamed, but does not exist`);
    this.#change(1, (count) => {
      if (count === 0) return;
      this.files.delete(name);
      this.files.set(newName, file);
    });
  }

  async remove(names: readonly string[]): Promise<void> {
    this.#change(names.length, (count) => {
      for (const name of names.slice(0, count)) {
        this.files.delete(name);
        this.snapshots.delete(name);
      }
    });
  }

  async openSnapshot(name: string): Promise<ArchivedSnapshot> {
    const snapshot = this.snapshots.get(name);
    if (snapshot === undefined) throw new QuorateError('INVALID_ARGUMENT', `${name} does not exist`);
    return {
      manifest: snapshot.manifest,
      check: async (onChunk) => {
        if (this.corruptSnapshots.has(name)) throw new QuorateError('CORRUPT', `${name} is corrupt`);
        for (const chunk of snapshot.chunks) await onChunk?.(chunk);
      },
      [Symbol.asyncDispose]: async () => {},
    };
  }

  /** Runs a change that has `parts` parts, or only some of them. */
  #change(parts: number, run: (count: number) => void): void {
    const share = this.randomFailure();
    run(Math.round(parts * (share ?? 1)));
    if (share !== null) throw new QuorateError('IO_FAILED', 'the disk is full');
  }
}
