/**
 * Stores the snapshots of one data directory. A snapshot has a data file and a manifest file, and is valid
 * only while its manifest exists. Each step is durable before the next step begins:
 *
 *   create   the data, chunk by chunk, then the manifest
 *   delete   the manifest, then the data
 */
import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';

import type { LogIndex } from '../../raft/contract/types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { corruptError, ioError, noncriticalWriteError } from '../contract/errors.ts';
import type { DirectoryHandle } from '../contract/interfaces.ts';
import { ChunkFile } from './chunk-file.ts';
import type {
  IncomingSnapshot,
  SnapshotManifest,
  SnapshotMetadata,
  SnapshotStore,
  SnapshotWriter,
} from './interfaces.ts';
import {
  chunkRange,
  decodeManifest,
  encodeManifest,
  isManifest,
  isSnapshotId,
  isValidChunk,
  snapshotDataPath,
  snapshotIdFromFileName,
  snapshotManifestPath,
} from './manifest.ts';
import { ReceivedSnapshot } from './received-snapshot.ts';
import { TrackedFiles } from './tracked-files.ts';

export interface SnapshotFilesOptions {
  readonly directory: Pick<DirectoryHandle, 'files' | 'list'>;
  /** Whether the directory had snapshots when it was first listed, which happens before its lock is taken. */
  readonly hadSnapshots: boolean;
  /** Returns the id of this node's cluster; null if the node has not joined a cluster yet. */
  readonly clusterId: () => string | null;
  readonly chunkBytes: number;
  /** Called with a message about a snapshot that exists but cannot be used. */
  readonly warn: (message: string) => void;
}

export class SnapshotFiles implements SnapshotStore {
  readonly #options: SnapshotFilesOptions;
  readonly #files: TrackedFiles;
  #manifests: readonly SnapshotManifest[] = [];
  #isLoaded = false;
  #hasLostSnapshot = false;
  #readError: QuorateError | null = null;
  readonly #unfinished = new Set<string>();
  /** The id of the snapshot that this node is making. */
  #creatingId: string | null = null;
  /**
   * The snapshot that this node is receiving from a peer. Each transfer gets a new object, even for the same
   * id. An abandoned transfer that finishes late compares the objects, and so leaves a newer transfer alone.
   */
  #receiving: { readonly id: string } | null = null;
  #deleting: Promise<void> = Promise.resolve();

  constructor(options: SnapshotFilesOptions) {
    this.#options = options;
    this.#files = new TrackedFiles(options.directory.files);
  }

  get chunkBytes(): number {
    return this.#options.chunkBytes;
  }

  get manifests(): readonly SnapshotManifest[] {
    return this.#manifests;
  }

  get unfinished(): readonly string[] {
    return [...this.#unfinished];
  }

  get hasLostSnapshot(): boolean {
    return this.#hasLostSnapshot;
  }

  get readError(): QuorateError | null {
    return this.#readError;
  }

  /**
   * Loads the existing snapshots. Only the first call has an effect.
   *
   * If the data directory had no snapshots when it was first listed, this method skips the search. That
   * listing may be outdated, because it was made before the directory was locked. Set `isNeeded` to search
   * anyway when a snapshot must exist, that is, when the log has been compacted.
   */
  async load(isNeeded: boolean): Promise<void> {
    if (this.#isLoaded) return;
    if (isNeeded || this.#options.hadSnapshots) {
      const names = new Set(await this.#options.directory.list());
      for (const id of new Set([...names].map(snapshotIdFromFileName))) {
        if (id !== null && names.has(snapshotManifestPath(id))) {
          await this.#loadManifest(id, names.has(snapshotDataPath(id)));
        } else if (id !== null) {
          this.#unfinished.add(id);
        }
      }
    }
    this.#isLoaded = true;
  }

  /**
   * Removes a corrupt snapshot from `manifests`. Its files stay on disk, so that this node can reuse the
   * intact chunks if it fetches the same snapshot from a peer.
   */
  markCorrupt(manifest: SnapshotManifest): void {
    this.#hasLostSnapshot = true;
    this.#manifests = this.#manifests.filter((each) => each !== manifest);
  }

  /**
   * Removes from `manifests` the snapshots that end before `base`, the log's last compacted index. Keeps
   * their files.
   */
  forgetSnapshotsBefore(base: LogIndex): void {
    this.#manifests = this.#manifests.filter(({ last }) => last.index >= base);
  }

  begin(id: string): SnapshotWriter {
    assert(isSnapshotId(id), `${id} is not a valid snapshot ID`);
    this.#creatingId = id;
    return new LocalSnapshotWriter({
      id,
      chunkBytes: this.chunkBytes,
      file: new ChunkFile(this.#files, id, this.chunkBytes),
      publish: (manifest) => this.#commitManifest(manifest),
    });
  }

  async receive(manifest: SnapshotManifest): Promise<IncomingSnapshot> {
    if (!isManifest(manifest, this.chunkBytes)) {
      throw new QuorateError('CORRUPT', 'received an invalid snapshot manifest');
    }
    this.#receiving = { id: manifest.id };
    this.#unfinished.add(manifest.id);
    // Wait for pending disk operations: an abandoned attempt may still be writing to the same file.
    await this.idle();
    return new ReceivedSnapshot({
      manifest,
      readStoredChunk: (chunk) => this.#readValidChunk(manifest, chunk),
      chunkBytes: this.chunkBytes,
      file: new ChunkFile(this.#files, manifest.id, this.chunkBytes),
      publish: () => this.#commitManifest(manifest),
    });
  }

  async read(id: string, chunk: number): Promise<Uint8Array | null> {
    const manifest = this.#manifests.find((each) => each.id === id);
    if (manifest === undefined || chunk >= manifest.chunks.length) return null;
    const found = await this.#readValidChunk(manifest, chunk);
    // A failed read is not corrupt if the snapshot was deleted during the read.
    if (found !== null || !this.#manifests.includes(manifest)) return found;
    const reason = this.#readError === null ? '' : ` (${this.#readError.message})`;
    throw corruptError(`chunk ${chunk} of snapshot ${id} has a checksum mismatch${reason}`);
  }

  async isManifestIntact(manifest: SnapshotManifest): Promise<boolean> {
    const record = await this.#readManifest(manifest.id);
    const isThere = record !== null && Buffer.compare(record, encodeManifest(manifest)) === 0;
    return isThere || !this.#manifests.includes(manifest);
  }

  async isIntact(manifest: SnapshotManifest): Promise<boolean> {
    return (
      (await this.isManifestIntact(manifest)) &&
      (await this.#countValidChunks(manifest)) === manifest.chunks.length
    );
  }

  async deleteAllExcept(ids: ReadonlySet<string>): Promise<void> {
    this.#manifests = this.#manifests.filter(({ id }) => ids.has(id));
    await this.#enqueueDeletion((id) => !ids.has(id) && !this.#isInUse(id));
  }

  async discard(id: string): Promise<void> {
    if (id === this.#creatingId) this.#creatingId = null;
    if (id === this.#receiving?.id) this.#receiving = null;
    this.#unfinished.delete(id);
    // Wait for pending writes before deleting: a write in progress would create the file again.
    this.#deleting = this.#deleting.then(() => this.#files.idle());
    await this.#enqueueDeletion((each) => each === id && !this.#isInUse(id));
  }

  async idle(): Promise<void> {
    await this.#deleting;
    await this.#files.idle();
  }

  async #loadManifest(id: string, hasData: boolean): Promise<void> {
    const { warn, clusterId } = this.#options;
    const record = await this.#readManifest(id);
    const manifest = record === null ? null : decodeManifest(record, this.chunkBytes);
    const isValid = manifest !== null && manifest.id === id;
    if (!isValid || !hasData) this.#hasLostSnapshot = true;
    if (!isValid) {
      warn(`the manifest of snapshot ${id} is corrupt`);
    } else if (!hasData) {
      warn(`the data file for snapshot ${id} is missing`);
    } else if (manifest.clusterId !== (clusterId() ?? manifest.clusterId)) {
      warn(`snapshot ${id} belongs to another cluster`);
    } else {
      this.#addManifest(manifest);
    }
  }

  /**
   * Deletes the files of the snapshots whose id satisfies `shouldDelete`. The predicate is evaluated again
   * just before each file is deleted. Calls are serialized.
   */
  async #enqueueDeletion(shouldDelete: (id: string) => boolean): Promise<void> {
    const deleting = this.#deleting.then(() => this.#deleteMatchingFiles(shouldDelete));
    this.#deleting = deleting.catch(() => {});
    await deleting;
  }

  async #deleteMatchingFiles(shouldDelete: (id: string) => boolean): Promise<void> {
    const names = (await this.#options.directory.list()) ?? [];
    // Delete in reverse name order, so that `x.manifest` is deleted before its data file `x`. A crash then
    // never leaves a manifest without data.
    for (const name of names.toSorted().toReversed()) {
      const id = snapshotIdFromFileName(name);
      if (id === null || !shouldDelete(id)) continue;
      this.#unfinished.delete(id);
      try {
        await this.#files.remove(name);
      } catch (error) {
        throw Error.isError(error) ? ioError(`the snapshot file ${name} could not be deleted`, error) : error;
      }
    }
  }

  /**
   * Whether the snapshot must not be deleted, because it is being written or is listed in `manifests`.
   * Checking `manifests` protects a snapshot that was completed after its deletion had been queued.
   */
  #isInUse(id: string): boolean {
    return (
      id === this.#creatingId || id === this.#receiving?.id || this.#manifests.some((each) => each.id === id)
    );
  }

  async #commitManifest(manifest: SnapshotManifest): Promise<void> {
    const { id } = manifest;
    const receiving = this.#receiving;
    assert(
      id === this.#creatingId || id === receiving?.id,
      `snapshot ${id} was replaced by another snapshot`,
    );
    await this.#files.replace(snapshotManifestPath(id), encodeManifest(manifest)).catch((error: Error) => {
      throw noncriticalWriteError(`the manifest of snapshot ${id} could not be written`, error);
    });
    this.#addManifest(manifest);
    this.#unfinished.delete(id);
    this.#hasLostSnapshot = false;
    this.#readError = null;
    if (id === this.#creatingId) this.#creatingId = null;
    if (id === receiving?.id && this.#receiving === receiving) this.#receiving = null;
  }

  #addManifest(manifest: SnapshotManifest): void {
    const others = this.#manifests.filter(({ id }) => id !== manifest.id);
    this.#manifests = [manifest, ...others].toSorted((a, b) => b.last.index - a.last.index);
  }

  /** Counts the chunks before the first one that is missing or corrupt. */
  async #countValidChunks(manifest: SnapshotManifest): Promise<number> {
    let count = 0;
    while (count < manifest.chunks.length && (await this.#readValidChunk(manifest, count)) !== null) {
      count += 1;
    }
    return count;
  }

  async #readValidChunk(manifest: SnapshotManifest, position: number): Promise<Uint8Array | null> {
    const [from, to] = chunkRange(manifest, position, this.chunkBytes);
    const chunk = await this.#files
      .readPart(snapshotDataPath(manifest.id), from, to - from)
      .catch((error: Error) => this.#recordReadError(manifest.id, error));
    return chunk !== null && isValidChunk(manifest, position, chunk, this.chunkBytes) ? chunk : null;
  }

  async #readManifest(id: string): Promise<Uint8Array | null> {
    return await this.#files
      .read(snapshotManifestPath(id))
      .catch((error: Error) => this.#recordReadError(id, error));
  }

  #recordReadError(id: string, cause: Error): null {
    this.#readError = ioError(`snapshot ${id} could not be read`, cause);
    return null;
  }
}

interface LocalSnapshotWriterOptions {
  readonly id: string;
  readonly chunkBytes: number;
  readonly file: ChunkFile;
  readonly publish: (manifest: SnapshotManifest) => Promise<void>;
}

/** A snapshot that this node makes of its own state. */
class LocalSnapshotWriter implements SnapshotWriter {
  readonly #options: LocalSnapshotWriterOptions;
  /** The checksums of the durable chunks. */
  readonly #chunks: number[] = [];
  #bytes = 0;

  constructor(options: LocalSnapshotWriterOptions) {
    this.#options = options;
  }

  write(chunks: Uint8Array, done: (error: Error | null) => void): void {
    const { chunkBytes, file } = this.#options;
    assert(chunks.length > 0, 'a snapshot chunk must not be empty');
    assert.equal(
      this.#bytes,
      this.#chunks.length * chunkBytes,
      'only the last chunk of a snapshot may be shorter than chunkBytes',
    );
    const crcs: number[] = [];
    for (let at = 0; at < chunks.length; at += chunkBytes) {
      crcs.push(crc32(chunks.subarray(at, at + chunkBytes)));
    }
    file.write(this.#chunks.length, chunks, (error) => {
      if (error === null) {
        this.#chunks.push(...crcs);
        this.#bytes += chunks.length;
      }
      done(error);
    });
  }

  async finish(metadata: SnapshotMetadata): Promise<SnapshotManifest> {
    assert(this.#bytes > 0, 'a snapshot must have at least one chunk');
    const manifest = { ...metadata, id: this.#options.id, bytes: this.#bytes, chunks: this.#chunks };
    await this.#options.publish(manifest);
    return manifest;
  }
}
