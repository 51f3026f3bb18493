import type { Millis } from '../../base/clock.ts';

/**
 * The stages into which the work of a node's event loop is divided for timing. Time spent reading network
 * frames or inside Node.js itself is not counted in any stage.
 */
export const STAGES = ['step', 'persist', 'apply', 'send', 'snapshot'] as const;
export type LoopStage = (typeof STAGES)[number];

/** Measures the time of each stage. If stages are nested, only the inner one counts. */
export class StageTimer {
  readonly #now: () => Millis;
  readonly #spentMs: Record<LoopStage, Millis> = { step: 0, persist: 0, apply: 0, send: 0, snapshot: 0 };
  #stage: LoopStage | null = null;
  #since: Millis = 0;

  /** `now` must be a high-resolution clock. */
  constructor(now: () => Millis) {
    this.#now = now;
  }

  /**
   * Starts timing `stage`, and returns the previous stage. When the work is done, call `enter` again with the
   * returned stage.
   */
  enter(stage: LoopStage | null): LoopStage | null {
    const now = this.#now();
    const before = this.#stage;
    if (before !== null) this.#spentMs[before] += now - this.#since;
    this.#stage = stage;
    this.#since = now;
    return before;
  }

  spentMs(stage: LoopStage): Millis {
    return this.#spentMs[stage];
  }
}
