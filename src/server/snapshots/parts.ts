/**
 * On disk a snapshot consists of chunks, and on the network of smaller parts. A chunk is large enough to justify a disk
 * sync, and a part is small enough not to delay the next heartbeat.
 *
 *   chunks   ├─────── 256 KiB ───────┼───────────── …
 *   parts    ├ 64 ┼ 64 ┼ 64 ┼ 64 KiB ┼────┼────┼─── …
 */
import type { Millis } from '../../raft/contract/types.ts';
import type { SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import { PARTS_MAX, TransferWindow } from './transfer-window.ts';

export const PARTS_IN_CHUNK = 4;
/**
 * The most parts that may be requested but not yet on disk. This allows for the parts in transit, plus the parts of one
 * chunk that is being written.
 */
const AHEAD_MAX = PARTS_MAX + PARTS_IN_CHUNK;

export function partsOf({ bytes }: SnapshotManifest, chunkBytes: number): number {
  return Math.ceil((bytes * PARTS_IN_CHUNK) / chunkBytes);
}

export function chunkOf(part: number): number {
  return Math.floor(part / PARTS_IN_CHUNK);
}

/** Returns the bytes of part number `part`, cut from `chunk`, which must be the chunk that contains it. */
export function partOf(chunk: Uint8Array, part: number, chunkBytes: number): Uint8Array {
  const bytes = chunkBytes / PARTS_IN_CHUNK;
  const from = (part % PARTS_IN_CHUNK) * bytes;
  return chunk.subarray(from, from + bytes);
}

/** Requests the parts of one snapshot and joins them to chunks. Parts arrive in the order of their requests. */
export class PartsUnderWay {
  readonly #count: number;
  readonly #window = new TransferWindow();
  /** When each of the missing parts was requested. */
  readonly #askedAt: Millis[] = [];
  #next: number;
  #ofChunk: Uint8Array[] = [];
  /** Complete chunks that are not written yet. */
  readonly #chunks: Uint8Array[] = [];

  constructor(manifest: SnapshotManifest, chunkBytes: number, firstChunk: number) {
    this.#count = partsOf(manifest, chunkBytes);
    this.#next = firstChunk * PARTS_IN_CHUNK;
  }

  /** Returns the parts to request now. `written` is the number of chunks on disk. */
  *ask(written: number, now: Millis): IterableIterator<number> {
    const end = Math.min(this.#count, written * PARTS_IN_CHUNK + AHEAD_MAX);
    while (this.#askedAt.length < this.#window.parts && this.#next + this.#askedAt.length < end) {
      this.#askedAt.push(now);
      yield this.#next + this.#askedAt.length - 1;
    }
  }

  /**
   * Adds a received part. Ignores it and returns false if it is not the next part expected, such as a late answer to an
   * earlier attempt.
   */
  arrived(part: number, bytes: Uint8Array, now: Millis): boolean {
    const askedAt = part === this.#next ? this.#askedAt.shift() : undefined;
    if (askedAt === undefined) return false;
    this.#window.arrived(now - askedAt);
    this.#next += 1;
    this.#ofChunk.push(bytes);
    if (this.#next % PARTS_IN_CHUNK === 0 || this.#next === this.#count) {
      this.#chunks.push(Buffer.concat(this.#ofChunk));
      this.#ofChunk = [];
    }
    return true;
  }

  /** Returns the next complete chunk, in order. */
  takeChunk(): Uint8Array | undefined {
    return this.#chunks.shift();
  }
}
