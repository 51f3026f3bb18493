/** An action on the cluster after a share of all work is acknowledged. The work continues during it. */
export interface Milestone {
  readonly share: number;
  act(): Promise<void>;
}

/**
 * Runs faults during a load. They never overlap: if a fault is due before the one before it is over, the load
 * waits. So a cluster of three is complete again before its next leader is killed under full load.
 */
export class Milestones {
  /** The number of acknowledgements at the start of each milestone. */
  readonly reachedAt: number[] = [];
  readonly #plan: readonly Milestone[];
  readonly #thresholds: readonly number[];
  readonly #inFlight: number;
  readonly #acts: Promise<void>[] = [];

  constructor(plan: readonly Milestone[], total: number, inFlight: number) {
    this.#plan = plan;
    this.#thresholds = plan.map((each) => Math.ceil(each.share * total));
    this.#inFlight = inFlight;
  }

  /** Call this before piece number `issued` of the work begins, counted from 1. */
  async before(issued: number): Promise<void> {
    const near = this.#thresholds.filter((each) => issued > each - this.#inFlight).length;
    await this.#acts[near - 2];
  }

  /** Call this when `count` pieces are acknowledged. */
  acknowledged(count: number): void {
    const next = this.#plan[this.#acts.length];
    if (next === undefined || count < (this.#thresholds[this.#acts.length] ?? Infinity)) return;
    this.reachedAt.push(count);
    this.#acts.push(next.act());
  }

  /** Resolves when all milestones are over. */
  async done(): Promise<void> {
    await Promise.all(this.#acts);
    if (this.#acts.length < this.#plan.length) throw new Error('a fault was planned that never happened');
  }
}
