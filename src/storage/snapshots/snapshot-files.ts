/**
 * Stores the snapshots of one data directory. A snapshot has a data file and a manifest file, and is valid only while
 * its manifest exists. Each step is durable before the next step begins:
 *
 *   create   the data, chunk by chunk, then the manifest
 *   delete   the manifest, then the data
 */
import assert from 'node:assert/strict';
import type { LogIndex } from '../../raft/contract/types.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Place } from '../contract/interfaces.ts';
import { corrupt, ioFailed, superfluousFailed } from '../contract/refusals.ts';
import { ChunkFile } from './chunk-file.ts';
import type { IncomingSnapshot, SnapshotManifest, SnapshotStore, SnapshotWriter } from './interfaces.ts';
import {
  chunkRange,
  dataFile,
  decodeManifest,
  encodeManifest,
  isManifest,
  isSnapshotId,
  isSoundChunk,
  manifestFile,
  snapshotOf,
} from './manifest.ts';
import { OwnSnapshot } from './own-snapshot.ts';
import { ReceivedSnapshot } from './received-snapshot.ts';
import { TrackedFiles } from './tracked-files.ts';

export interface SnapshotFilesOptions {
  readonly place: Pick<Place, 'files' | 'list'>;
  /** Whether the directory had snapshots when it was first listed, which happens before its lock is taken. */
  readonly hadSome: boolean;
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
  #hasLost = false;
  readonly #unfinished = new Set<string>();
  /** The id of the snapshot that this node is making. */
  #making: string | null = null;
  /**
   * The snapshot that this node is receiving from a peer. Each transfer gets a new object, even for the same id. An
   * abandoned transfer that finishes late compares the objects, and so leaves a newer transfer alone.
   */
  #receiving: { readonly id: string } | null = null;
  #deleting: Promise<void> = Promise.resolve();

  constructor(options: SnapshotFilesOptions) {
    this.#options = options;
    this.#files = new TrackedFiles(options.place.files);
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

  get hasLost(): boolean {
    return this.#hasLost;
  }

  /**
   * Loads the existing snapshots. Only the first call has an effect.
   *
   * If the data directory had no snapshots when it was first listed, this method skips the search. That listing may be
   * outdated, because it was made before the directory was locked. Set `isNeeded` to search anyway when a snapshot must
   * exist, that is, when the log has been compacted.
   */
  async load(isNeeded: boolean): Promise<void> {
    if (this.#isLoaded) return;
    if (isNeeded || this.#options.hadSome) {
      const names = new Set(await this.#options.place.list());
      for (const id of new Set([...names].map(snapshotOf))) {
        if (id !== null && names.has(manifestFile(id))) await this.#find(id, names.has(dataFile(id)));
        else if (id !== null) this.#unfinished.add(id);
      }
    }
    this.#isLoaded = true;
  }

  /**
   * Removes a damaged snapshot from `manifests`. Its files stay on disk, so that this node can reuse the intact chunks
   * if it fetches the same snapshot from a peer.
   */
  forget(manifest: SnapshotManifest): void {
    this.#hasLost = true;
    this.#manifests = this.#manifests.filter((each) => each !== manifest);
  }

  /**
   * Removes from `manifests` the snapshots that end before `base`, the log's last compacted index. Keeps their files.
   */
  forgetBelow(base: LogIndex): void {
    this.#manifests = this.#manifests.filter(({ last }) => last.index >= base);
  }

  begin(id: string): SnapshotWriter {
    assert(isSnapshotId(id), `${id} is not a snapshot id`);
    this.#making = id;
    return new OwnSnapshot({
      id,
      chunkBytes: this.chunkBytes,
      file: new ChunkFile(this.#files, id, this.chunkBytes),
      publish: (manifest) => this.#publish(manifest),
    });
  }

  async receive(manifest: SnapshotManifest): Promise<IncomingSnapshot> {
    if (!isManifest(manifest, this.chunkBytes)) {
      throw new QuorateError('CORRUPT', 'the manifest of an offered snapshot is invalid');
    }
    this.#receiving = { id: manifest.id };
    this.#unfinished.add(manifest.id);
    // Wait for pending disk operations: an abandoned attempt may still be writing to the same file.
    await this.idle();
    return new ReceivedSnapshot({
      manifest,
      recall: (chunk) => this.#readSound(manifest, chunk),
      chunkBytes: this.chunkBytes,
      file: new ChunkFile(this.#files, manifest.id, this.chunkBytes),
      publish: () => this.#publish(manifest),
    });
  }

  async read(id: string, chunk: number): Promise<Uint8Array | null> {
    const manifest = this.#manifests.find((each) => each.id === id);
    if (manifest === undefined || chunk >= manifest.chunks.length) return null;
    const found = await this.#readSound(manifest, chunk);
    // A failed read is not damage if the snapshot was deleted during the read.
    if (found !== null || !this.#manifests.includes(manifest)) return found;
    throw corrupt(`chunk ${chunk} of snapshot ${id} fails its check`);
  }

  async isListed(manifest: SnapshotManifest): Promise<boolean> {
    const record = await this.#files.read(manifestFile(manifest.id));
    const isThere = record !== null && Buffer.compare(record, encodeManifest(manifest)) === 0;
    return isThere || !this.#manifests.includes(manifest);
  }

  async isWhole(manifest: SnapshotManifest): Promise<boolean> {
    return (await this.isListed(manifest)) && (await this.#soundChunks(manifest)) === manifest.chunks.length;
  }

  async keepOnly(ids: ReadonlySet<string>): Promise<void> {
    this.#manifests = this.#manifests.filter(({ id }) => ids.has(id));
    await this.#delete((id) => !ids.has(id) && !this.#isInUse(id));
  }

  async discard(id: string): Promise<void> {
    if (id === this.#making) this.#making = null;
    if (id === this.#receiving?.id) this.#receiving = null;
    this.#unfinished.delete(id);
    // Wait for pending writes before deleting: a write in progress would create the file again.
    this.#deleting = this.#deleting.then(() => this.#files.idle());
    await this.#delete((each) => each === id && !this.#isInUse(id));
  }

  async idle(): Promise<void> {
    await this.#deleting;
    await this.#files.idle();
  }

  async #find(id: string, hasData: boolean): Promise<void> {
    const { warn, clusterId } = this.#options;
    const record = await this.#files.read(manifestFile(id));
    const manifest = record === null ? null : decodeManifest(record, this.chunkBytes);
    const isSound = manifest !== null && manifest.id === id;
    if (!isSound || !hasData) this.#hasLost = true;
    if (!isSound) warn(`the manifest of snapshot ${id} is damaged`);
    else if (!hasData) warn(`the data of snapshot ${id} is missing`);
    else if (manifest.clusterId !== (clusterId() ?? manifest.clusterId))
      warn(`snapshot ${id} belongs to another cluster`);
    else this.#add(manifest);
  }

  /**
   * Deletes the files of the snapshots whose id satisfies `goes`. The predicate is evaluated again just before each
   * file is deleted. Calls are serialized.
   */
  async #delete(goes: (id: string) => boolean): Promise<void> {
    const deleting = this.#deleting.then(() => this.#deleteNow(goes));
    this.#deleting = deleting.catch(() => {});
    await deleting;
  }

  async #deleteNow(goes: (id: string) => boolean): Promise<void> {
    const names = (await this.#options.place.list()) ?? [];
    // Delete in reverse name order, so that `x.manifest` is deleted before its data file `x`. A crash then never leaves
    // a manifest without data.
    for (const name of names.toSorted().toReversed()) {
      const id = snapshotOf(name);
      if (id === null || !goes(id)) continue;
      this.#unfinished.delete(id);
      try {
        await this.#files.remove(name);
      } catch (error) {
        throw error instanceof Error
          ? ioFailed(`the snapshot file ${name} could not be deleted`, error)
          : error;
      }
    }
  }

  /**
   * Whether the snapshot must not be deleted, because it is being written or is listed in `manifests`. Checking
   * `manifests` protects a snapshot that was completed after its deletion had been queued.
   */
  #isInUse(id: string): boolean {
    return (
      id === this.#making || id === this.#receiving?.id || this.#manifests.some((each) => each.id === id)
    );
  }

  async #publish(manifest: SnapshotManifest): Promise<void> {
    const { id } = manifest;
    const receiving = this.#receiving;
    assert(id === this.#making || id === receiving?.id, `snapshot ${id} was replaced by another one`);
    await this.#files.replace(manifestFile(id), encodeManifest(manifest)).catch((error: Error) => {
      throw superfluousFailed(`the manifest of snapshot ${id} could not be written`, error);
    });
    this.#add(manifest);
    this.#unfinished.delete(id);
    this.#hasLost = false;
    if (id === this.#making) this.#making = null;
    if (id === receiving?.id && this.#receiving === receiving) this.#receiving = null;
  }

  #add(manifest: SnapshotManifest): void {
    const others = this.#manifests.filter(({ id }) => id !== manifest.id);
    this.#manifests = [manifest, ...others].toSorted((a, b) => b.last.index - a.last.index);
  }

  /** Counts the chunks before the first one that is missing or damaged. */
  async #soundChunks(manifest: SnapshotManifest): Promise<number> {
    let count = 0;
    while (count < manifest.chunks.length && (await this.#readSound(manifest, count)) !== null) count += 1;
    return count;
  }

  async #readSound(manifest: SnapshotManifest, position: number): Promise<Uint8Array | null> {
    const [from, to] = chunkRange(manifest, position, this.chunkBytes);
    const chunk = await this.#files.readPart(dataFile(manifest.id), from, to - from).catch((error: Error) => {
      throw ioFailed(`snapshot ${manifest.id} could not be read`, error);
    });
    return chunk !== null && isSoundChunk(manifest, position, chunk, this.chunkBytes) ? chunk : null;
  }
}
