import type { Millis } from '../rules/timing.ts';

/**
 * Estimates how long a new request would wait in the client's queue, from the rate at which requests leave it. The rate
 * is measured only while the queue is not empty and is moving. A stalled queue suggests a missing leader rather than
 * overload, so the estimate then uses an optimistic fixed rate.
 */

/** Requests per millisecond assumed while there is no measurement: roughly a cluster on good machines. */
const BEST_PER_MS = 8;
/** The measured rate is used only after this time and this many dequeued requests; before, it is mostly noise. */
const KNOWN_AFTER_MS = 100;
const KNOWN_AFTER_LEFT = 64;
/** If no request leaves the queue for this long, the queue counts as stalled rather than overloaded. */
const STALLED_AFTER_MS = 1_000;
/** When the measurement spans this long, its weight is halved, so that the estimate follows changes in the rate. */
const HALVED_AFTER_MS = 1_000;

export class QueuePace {
  #since: Millis = 0;
  #left = 0;
  #lastLeftAt: Millis = Number.NEGATIVE_INFINITY;

  /** Updates the rate. `left`: requests that left the queue since the previous turn. `waiting`: requests in it now. */
  turn(left: number, waiting: number, now: Millis): void {
    if (waiting === 0 || (left > 0 && this.#isStalled(now))) {
      this.#since = now;
      this.#left = 0;
    }
    if (left === 0) return;
    this.#lastLeftAt = now;
    this.#left += left;
    const elapsedMs = now - this.#since;
    if (elapsedMs < HALVED_AFTER_MS) return;
    this.#since += elapsedMs / 2;
    this.#left /= 2;
  }

  /** Returns the expected waiting time behind this many requests. */
  waitMs(waiting: number, now: Millis): Millis {
    const elapsedMs = now - this.#since;
    const isKnown = elapsedMs >= KNOWN_AFTER_MS && this.#left >= KNOWN_AFTER_LEFT;
    return isKnown && !this.#isStalled(now) ? (waiting * elapsedMs) / this.#left : waiting / BEST_PER_MS;
  }

  #isStalled(now: Millis): boolean {
    return now - this.#lastLeftAt > STALLED_AFTER_MS;
  }
}
