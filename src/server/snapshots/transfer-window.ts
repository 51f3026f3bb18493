/**
 * Controls how many parts of a snapshot are in flight at once. Heartbeats share the connection and queue behind the
 * parts. So a low-bandwidth link needs a small window, while a high-latency link needs a large one to stay busy. The
 * queueing delay tells the two apart: a part's response time minus the shortest response time so far.
 *
 *   10 Mbit/s             64 KiB take 52 ms: two parts at a time
 *   1 Gbit/s, far away    64 KiB take one round trip, whatever their number: as many as allowed
 */
import type { Millis } from '../../raft/contract/types.ts';

/** The fewest snapshot parts in flight. With two, the sender can read the next part while one is in transit. */
const PARTS_MIN = 2;
export const PARTS_MAX = 16;
/**
 * If a snapshot part spends longer than this queued behind other data, the number of parts in flight is halved. The
 * limit is half the default heartbeat interval, because heartbeats wait in the same queue.
 */
const BEHIND_OTHERS_MS_MAX = 25;

export class TransferWindow {
  #parts = PARTS_MIN;
  #leastMs: Millis = Number.POSITIVE_INFINITY;

  get parts(): number {
    return Math.floor(this.#parts);
  }

  /** Adjusts the window after a part has arrived, `tookMs` after it was requested. */
  arrived(tookMs: Millis): void {
    this.#leastMs = Math.min(this.#leastMs, tookMs);
    if (tookMs - this.#leastMs > BEHIND_OTHERS_MS_MAX) this.#parts = Math.max(PARTS_MIN, this.#parts / 2);
    else this.#parts = Math.min(PARTS_MAX, this.#parts + 1 / this.#parts);
  }
}
