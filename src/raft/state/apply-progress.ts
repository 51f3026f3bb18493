import type { Millis } from '../../base/clock.ts';
import type { LogIndex } from '../contract/types.ts';

/**
 * Defines "caught up": a node has applied everything that it knew to be committed about one interval ago. Lag is measured
 * in time, as in thesis §4.2.1, because applying one entry can take microseconds or seconds.
 *
 * A node that has just started, or has not heard from a leader for an interval, cannot know how old the commit index is.
 * It must apply all of it.
 */
export class ApplyProgress {
  readonly #intervalMs: Millis;
  #requiredIndex: LogIndex;
  /** The commit index that becomes required when the current interval ends. */
  #sampledIndex: LogIndex = 0;
  #sampledAt: Millis = -Infinity;

  constructor(intervalMs: Millis, commitIndex: LogIndex) {
    this.#intervalMs = intervalMs;
    this.#requiredIndex = commitIndex;
  }

  /** The index that the node must have applied to be caught up. */
  get requiredIndex(): LogIndex {
    return this.#requiredIndex;
  }

  /** Records the leader's commit index. */
  observeCommit(commitIndex: LogIndex, now: Millis): void {
    const ageMs = now - this.#sampledAt;
    if (ageMs < this.#intervalMs) return;
    const dueIndex = ageMs < 2 * this.#intervalMs ? this.#sampledIndex : commitIndex;
    this.#requiredIndex = Math.max(this.#requiredIndex, dueIndex);
    this.#sampledIndex = commitIndex;
    this.#sampledAt = now;
  }
}
