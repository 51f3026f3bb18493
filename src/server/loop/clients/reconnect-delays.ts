/**
 * Staggers the reconnects of clients that a node rejects because it does not serve yet. All clients of a
 * cluster try to connect to a starting node. Rejecting thousands of them again and again would slow down its
 * start.
 */
import type { Millis } from '../../../base/clock.ts';

/**
 * The gap between the retry times that are assigned to rejected clients. Rejecting a client takes about
 * 0.5 ms, so the node spends about a tenth of its time on rejections.
 */
const GAP_MS: Millis = 5;
/** The longest retry delay, so that clients return soon after the node begins to serve. */
const MAX_WAIT_MS: Millis = 10_000;

export class ReconnectDelays {
  #last: Millis = 0;

  /** Returns how many milliseconds the next client should wait. */
  nextDelayMs(now: Millis): Millis {
    this.#last = Math.min(Math.max(this.#last, now) + GAP_MS, now + MAX_WAIT_MS);
    return Math.ceil(this.#last - now);
  }
}
