/** The data file of one snapshot while it is written. Each write is durable before the next one begins. */
import assert from 'node:assert/strict';
import { callbackify } from 'node:util';

import { noncriticalWriteError } from '../contract/errors.ts';
import type { FileEngine } from '../contract/interfaces.ts';
import { snapshotDataPath } from './manifest.ts';

type ChunkCallback = (error: Error | null) => void;

export class ChunkFile {
  readonly #files: FileEngine;
  readonly #id: string;
  readonly #chunkBytes: number;
  #isBusy = false;

  constructor(files: FileEngine, id: string, chunkBytes: number) {
    this.#files = files;
    this.#id = id;
    this.#chunkBytes = chunkBytes;
  }

  write(position: number, chunk: Uint8Array, done: ChunkCallback): void {
    assert(!this.#isBusy, 'snapshot chunk writes must not overlap');
    this.#isBusy = true;
    const written = (error: Error | null): void => {
      this.#isBusy = false;
      done(error === null ? null : noncriticalWriteError(`snapshot ${this.#id} could not be written`, error));
    };
    const name = snapshotDataPath(this.#id);
    // The first chunk creates the file, and replaces what an earlier attempt may have left.
    if (position === 0) callbackify(() => this.#files.replace(name, chunk))(written);
    else this.#files.overwrite(name, position * this.#chunkBytes, chunk, written);
  }
}
