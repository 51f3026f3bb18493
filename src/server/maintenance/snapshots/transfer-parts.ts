/**
 * On disk a snapshot consists of chunks, and on the network of smaller parts. A chunk is large enough to
 * justify a disk sync, and a part is small enough not to delay the next heartbeat.
 *
 *   chunks   ├─────── 256 KiB ───────┼───────────── …
 *   parts    ├ 64 ┼ 64 ┼ 64 ┼ 64 KiB ┼────┼────┼─── …
 */
import type { Millis } from '../../../base/clock.ts';
import type { SnapshotManifest } from '../../../wire/messages/peer-protocol.ts';
import { MAX_BATCH_CHUNKS } from './batching-writer.ts';

/**
 * The fewest snapshot parts in flight. With two, the sender can read the next part while one is in transit.
 */
const MIN_PARTS = 2;
/** 2 MiB, as for the log. If a link suddenly slows down, heartbeats wait behind this much. */
export const MAX_PARTS = 32;
/**
 * Each timely part grows the window by a quarter of a part, and each late one shrinks it by half a part. A
 * pause that delays all parts in flight therefore halves the window only once.
 */
const GROWTH_PER_PART = 1 / 4;
const SHRINK_PER_PART = 1 / 2;
/**
 * If a snapshot part spends longer than this queued behind other data, it counts as late. The limit is
 * half the default heartbeat interval, because heartbeats wait in the same queue.
 */
export const MAX_QUEUE_DELAY_MS = 25;

/**
 * Controls how many parts of a snapshot are in flight concurrently. Heartbeats share the connection and queue
 * behind the parts. So a low-bandwidth link needs a small window, while a high-latency link needs a large one
 * to stay busy. The queueing delay tells the two apart: a part's response time minus the shortest response
 * time so far.
 *
 *   10 Mbit/s             64 KiB take 52 ms: two parts at a time
 *   1 Gbit/s, far away    64 KiB take one round trip, whatever their number: as many as allowed
 */
class TransferWindow {
  #parts = MIN_PARTS;
  #minLatencyMs: Millis = Number.POSITIVE_INFINITY;

  get parts(): number {
    return Math.floor(this.#parts);
  }

  /** Adjusts the window after a part has arrived, `tookMs` after it was requested. */
  onPartReceived(tookMs: Millis): void {
    this.#minLatencyMs = Math.min(this.#minLatencyMs, tookMs);
    const isLate = tookMs - this.#minLatencyMs > MAX_QUEUE_DELAY_MS;
    if (isLate) this.#parts = Math.max(MIN_PARTS, this.#parts - SHRINK_PER_PART);
    else this.#parts = Math.min(MAX_PARTS, this.#parts + GROWTH_PER_PART);
  }
}

export const PARTS_PER_CHUNK = 4;
/**
 * The most parts that may be requested but not yet on disk. This allows for the parts in transit, plus the
 * parts of one batch that is being written.
 */
const MAX_AHEAD = MAX_PARTS + MAX_BATCH_CHUNKS * PARTS_PER_CHUNK;

export function countParts({ bytes }: SnapshotManifest, chunkBytes: number): number {
  return Math.ceil((bytes * PARTS_PER_CHUNK) / chunkBytes);
}

export function chunkIndexOf(part: number): number {
  return Math.floor(part / PARTS_PER_CHUNK);
}

/** Returns the bytes of part number `part`, cut from `chunk`, which must be the chunk that contains it. */
export function slicePart(chunk: Uint8Array, part: number, chunkBytes: number): Uint8Array {
  const bytes = chunkBytes / PARTS_PER_CHUNK;
  const from = (part % PARTS_PER_CHUNK) * bytes;
  return chunk.subarray(from, from + bytes);
}

/**
 * Requests the parts of one snapshot and joins them to chunks. Parts arrive in the order of their requests.
 */
export class PartAssembler {
  readonly #count: number;
  readonly #window = new TransferWindow();
  /** When each of the missing parts was requested. */
  readonly #requestedAt: Millis[] = [];
  #next: number;
  /** The parts that have arrived and are not taken yet. */
  readonly #received: Uint8Array[] = [];

  constructor(manifest: SnapshotManifest, chunkBytes: number, firstChunk: number) {
    this.#count = countParts(manifest, chunkBytes);
    this.#next = firstChunk * PARTS_PER_CHUNK;
  }

  /** Returns the parts to request now. `written` is the number of chunks on disk. */
  *nextRequests(written: number, now: Millis): IterableIterator<number> {
    const end = Math.min(this.#count, written * PARTS_PER_CHUNK + MAX_AHEAD);
    while (this.#requestedAt.length < this.#window.parts && this.#next + this.#requestedAt.length < end) {
      this.#requestedAt.push(now);
      yield this.#next + this.#requestedAt.length - 1;
    }
  }

  /**
   * Adds a received part. Ignores it and returns false if it is not the next part expected, such as a late
   * response to an earlier attempt.
   */
  receive(part: number, bytes: Uint8Array, now: Millis): boolean {
    const requestedAt = part === this.#next ? this.#requestedAt.shift() : undefined;
    if (requestedAt === undefined) return false;
    this.#window.onPartReceived(now - requestedAt);
    this.#next += 1;
    this.#received.push(bytes);
    return true;
  }

  /** Removes and returns the next complete chunks, as many as fit in one write; null if there is none. */
  takeChunks(): Uint8Array | null {
    const incompleteParts = this.#next === this.#count ? 0 : this.#next % PARTS_PER_CHUNK;
    const count = Math.min(this.#received.length - incompleteParts, MAX_BATCH_CHUNKS * PARTS_PER_CHUNK);
    return count === 0 ? null : Buffer.concat(this.#received.splice(0, count));
  }
}
