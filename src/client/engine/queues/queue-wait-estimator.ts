import type { Millis } from '../../../base/clock.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { maxQueueWaitMs } from '../rules/timeouts-and-limits.ts';

/**
 * Estimates how long a new request would wait in the client's send queue, from the rate at which requests
 * leave the queue. The rate is measured only while requests are both waiting and leaving. If none are
 * leaving, the cause is probably a missing leader rather than overload, so the estimate uses a fixed high
 * rate instead.
 */

/**
 * The assumed rate at which requests leave the send queue, per millisecond, while no measurement is
 * available. It is typical of a cluster on fast machines.
 */
const DEFAULT_DEQUEUES_PER_MS = 8;
/** An assumed rate rejects only requests whose timeout is shorter than the default. */
const MAX_ASSUMED_WAIT_MS = maxQueueWaitMs(DEFAULT_TIMEOUT_MS);
/**
 * The measured rate at which requests leave the queue is used only if it covers at least this many
 * milliseconds and `MIN_SAMPLE_REQUESTS` requests. A smaller sample is mostly noise.
 */
const MIN_SAMPLE_MS = 100;
const MIN_SAMPLE_REQUESTS = 64;
/** If no request leaves the queue for this long, the queue counts as stalled rather than overloaded. */
const STALLED_AFTER_MS = 1_000;
/**
 * The dequeue rate is a request count divided by a duration. When the duration reaches this value, both are
 * halved, so that old samples fade out.
 */
const HALVED_AFTER_MS = 1_000;

export class QueueWaitEstimator {
  #since: Millis = 0;
  #dequeued = 0;
  #lastDequeuedAt: Millis = -Infinity;

  /**
   * Updates the measured rate. `left` is the number of requests that have left the queue since the previous
   * call, and `waiting` is the number that are still in it.
   */
  update(left: number, waiting: number, now: Millis): void {
    if (waiting === 0 || (left > 0 && this.#isStalled(now))) {
      this.#since = now;
      this.#dequeued = 0;
    }
    if (left === 0) return;
    this.#lastDequeuedAt = now;
    this.#dequeued += left;
    const elapsedMs = now - this.#since;
    if (elapsedMs < HALVED_AFTER_MS) return;
    this.#since += elapsedMs / 2;
    this.#dequeued /= 2;
  }

  /** Returns how long a new request is expected to wait if `waiting` requests are ahead of it. */
  waitMs(waiting: number, now: Millis): Millis {
    const elapsedMs = now - this.#since;
    const isKnown = elapsedMs >= MIN_SAMPLE_MS && this.#dequeued >= MIN_SAMPLE_REQUESTS;
    return isKnown && !this.#isStalled(now)
      ? (waiting * elapsedMs) / this.#dequeued
      : Math.min(waiting / DEFAULT_DEQUEUES_PER_MS, MAX_ASSUMED_WAIT_MS);
  }

  #isStalled(now: Millis): boolean {
    return now - this.#lastDequeuedAt > STALLED_AFTER_MS;
  }
}
