/** A snapshot that this node fetches from another node. Its manifest is known before its first byte arrives. */
import assert from 'node:assert/strict';
import { QuorateError } from '../../wire/errors.ts';
import type { ChunkFile } from './chunk-file.ts';
import type { IncomingSnapshot, SnapshotManifest } from './interfaces.ts';
import { isSoundChunk } from './manifest.ts';

export interface ReceivedSnapshotOptions {
  readonly manifest: SnapshotManifest;
  /** Returns the chunk that is already on disk, or null if it is missing or damaged. */
  readonly recall: (chunk: number) => Promise<Uint8Array | null>;
  readonly chunkBytes: number;
  readonly file: ChunkFile;
  readonly publish: (manifest: SnapshotManifest) => Promise<void>;
}

export class ReceivedSnapshot implements IncomingSnapshot {
  readonly manifest: SnapshotManifest;
  readonly #options: ReceivedSnapshotOptions;
  #next = 0;

  constructor(options: ReceivedSnapshotOptions) {
    this.manifest = options.manifest;
    this.#options = options;
  }

  get next(): number {
    return this.#next;
  }

  async recall(): Promise<Uint8Array | null> {
    if (this.#next === this.manifest.chunks.length) return null;
    const chunk = await this.#options.recall(this.#next);
    if (chunk !== null) this.#next += 1;
    return chunk;
  }

  write(chunk: Uint8Array, done: (error: Error | null) => void): void {
    const { id, chunks } = this.manifest;
    assert(this.#next < chunks.length, 'a chunk is missing');
    if (!isSoundChunk(this.manifest, this.#next, chunk, this.#options.chunkBytes)) {
      done(new QuorateError('CORRUPT', `chunk ${this.#next} of snapshot ${id} does not match its manifest`));
      return;
    }
    this.#options.file.write(this.#next, chunk, (error) => {
      if (error === null) this.#next += 1;
      done(error);
    });
  }

  async finish(): Promise<void> {
    assert.equal(this.#next, this.manifest.chunks.length, 'every chunk is here');
    await this.#options.publish(this.manifest);
  }
}
