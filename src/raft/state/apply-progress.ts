import type { Millis } from '../../base/clock.ts';
import type { LogIndex } from '../contract/types.ts';

/**
 * Decides whether this node is caught up, which means that it has applied every entry that was committed
 * about one interval ago. Lag is measured in time, as in thesis §4.2.1, because applying one entry can take
 * microseconds or seconds.
 *
 * The node samples the leader's commit index once per interval, and each sample becomes the required index
 * when the next one is taken. A node that has just started, or has missed a whole interval, has no recent
 * sample. It must apply everything up to the current commit index.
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
