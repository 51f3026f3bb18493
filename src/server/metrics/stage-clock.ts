import type { Millis } from '../../raft/contract/types.ts';

/**
 * The stages of work in a node's event loop that are timed. Reading frames and the work of Node.js itself belong to no
 * stage.
 */
export const STAGES = ['step', 'persist', 'apply', 'send', 'snapshot'] as const;
export type Stage = (typeof STAGES)[number];

/** Measures the time of each stage. If stages are nested, only the inner one counts. */
export class StageClock {
  readonly #now: () => Millis;
  readonly #spentMs: Record<Stage, Millis> = { step: 0, persist: 0, apply: 0, send: 0, snapshot: 0 };
  #stage: Stage | null = null;
  #since: Millis = 0;

  /** `now` must be a precise clock. */
  constructor(now: () => Millis) {
    this.#now = now;
  }

  /** Begins a stage, and returns the previous stage. The caller must pass that to `enter` when its work is done. */
  enter(stage: Stage | null): Stage | null {
    const now = this.#now();
    const before = this.#stage;
    if (before !== null) this.#spentMs[before] += now - this.#since;
    this.#stage = stage;
    this.#since = now;
    return before;
  }

  spentMs(stage: Stage): Millis {
    return this.#spentMs[stage];
  }
}
