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

  write(chunks: Uint8Array, done: (error: Error | null) => void): void {
    const { manifest, chunkBytes, file } = this.#options;
    assert(this.#next < manifest.chunks.length, 'cannot write a chunk: the snapshot is already complete');
    const count = Math.max(1, Math.ceil(chunks.length / chunkBytes));
    for (let index = 0; index < count; index += 1) {
      const position = this.#next + index;
      const chunk = chunks.subarray(index * chunkBytes, (index + 1) * chunkBytes);
      if (isValidChunk(manifest, position, chunk, chunkBytes)) continue;
      const message = `chunk ${position} of snapshot ${manifest.id} does not match its manifest`;
      return done(new QuorateError('CORRUPT', message));
    }
    file.write(this.#next, chunks, (error) => {
      if (error === null) this.#next += count;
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
