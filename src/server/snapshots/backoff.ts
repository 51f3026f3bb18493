/** Decides when to repeat a failed operation. The pause doubles with each failure in a row. */
import type { Millis } from '../../raft/contract/types.ts';
import type { HostClock } from '../contract/host.ts';

const PAUSE_MS_MIN = 5_000;
/**
 * The longest pause between retries. A permanent failure needs an operator, and until then retries should not keep the
 * disk and the network busy.
 */
const PAUSE_MS_MAX = 5 * 60_000;

export class Backoff {
  readonly #clock: Pick<HostClock, 'now'>;
  #pauseMs: Millis = PAUSE_MS_MIN;
  #until: Millis = 0;

  constructor(clock: Pick<HostClock, 'now'>) {
    this.#clock = clock;
  }

  get isOver(): boolean {
    return this.#clock.now() >= this.#until;
  }

  /**
   * Records a failure and starts the next pause. Returns a text for the log that says when the next attempt follows.
   */
  failed(): string {
    const pauseMs = this.#pauseMs;
    this.#until = this.#clock.now() + pauseMs;
    this.#pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX);
    return `next attempt in ${pauseMs / 1_000} s`;
  }

  succeeded(): void {
    this.#pauseMs = PAUSE_MS_MIN;
    this.#until = 0;
  }
}
