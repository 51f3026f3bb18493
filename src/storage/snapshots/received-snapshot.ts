/**
 * A snapshot that this node fetches from another node. Its manifest is known before its first byte arrives.
 */
import assert from 'node:assert/strict';

import { QuorateError } from '../../wire/errors.ts';
import type { ChunkFile } from './chunk-file.ts';
import type { IncomingSnapshot, SnapshotManifest } from './interfaces.ts';
import { isValidChunk } from './manifest.ts';

export interface ReceivedSnapshotOptions {
  readonly manifest: SnapshotManifest;
  /** Returns the chunk that is already on disk, or null if it is missing or corrupt. */
  readonly readStoredChunk: (chunk: number) => Promise<Uint8Array | null>;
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

  async readStoredChunk(): Promise<Uint8Array | null> {
    if (this.#next === this.manifest.chunks.length) return null;
    const chunk = await this.#options.readStoredChunk(this.#next);
    if (chunk !== null) this.#next += 1;
    return chunk;
  }

  write(chunk: Uint8Array, done: (error: Error | null) => void): void {
    const { id, chunks } = this.manifest;
    assert(this.#next < chunks.length, 'cannot write a chunk: the snapshot is already complete');
    if (!isValidChunk(this.manifest, this.#next, chunk, this.#options.chunkBytes)) {
      done(new QuorateError('CORRUPT', `chunk ${this.#next} of snapshot ${id} does not match its manifest`));
      return;
    }
    this.#options.file.write(this.#next, chunk, (error) => {
      if (error === null) this.#next += 1;
      done(error);
    });
  }

  async finish(): Promise<void> {
    assert.equal(
      this.#next,
      this.manifest.chunks.length,
      'all chunks must be written before the snapshot is finished',
    );
    await this.#options.publish(this.manifest);
  }
}
