/** Decides when to repeat a failed operation. The pause doubles with each failure in a row. */

import { exponentialBackoffMs } from '../../../base/backoff.ts';
import type { Millis } from '../../../base/clock.ts';
import type { HostClock } from '../../host/node-host.ts';

const MIN_PAUSE_MS = 5_000;
/**
 * The longest pause between retries. A permanent failure needs an operator, and until then retries should not
 * keep the disk and the network busy.
 */
const MAX_PAUSE_MS = 5 * 60_000;

export class SnapshotBackoff {
  readonly #clock: Pick<HostClock, 'now'>;
  #failures = 0;
  #until: Millis = 0;

  constructor(clock: Pick<HostClock, 'now'>) {
    this.#clock = clock;
  }

  get isOver(): boolean {
    return this.#clock.now() >= this.#until;
  }

  /**
   * Records a failure and starts the next pause. Returns a text for the log that says when the next attempt
   * follows.
   */
  failed(): string {
    const pauseMs = exponentialBackoffMs(MIN_PAUSE_MS, this.#failures, MAX_PAUSE_MS);
    this.#until = this.#clock.now() + pauseMs;
    this.#failures += 1;
    return `next attempt in ${pauseMs / 1_000} s`;
  }

  succeeded(): void {
    this.#failures = 0;
    this.#until = 0;
  }
}
