/**
 * Invariant: the data of a bounded-staleness read is never older than the age that the read reports. If the
 * read reports `ageMs`, its state must include every entry that any node had applied `ageMs` ago, because a
 * client may have seen that entry acknowledged. The check uses the simulator's exact time, with an allowance
 * for slow node clocks.
 */
import type { LogIndex } from '../../../../src/raft/index.ts';
import { lowerBoundOf } from '../../linearizability/replay/lower-bound.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';

/**
 * The loop in `#trueAgeMs` stops when an iteration adds less than this many milliseconds to its estimate. The
 * slowest simulated clock loses 95 % of the time, so each iteration adds at most 0.95 times as much as the
 * previous one. The remaining error is therefore below 20 times this value.
 */
const TOLERANCE_MS = 0.01;

export class BoundedStaleness implements Invariant {
  // Guarantees: READ-2, READ-6, MEMBER-10, PARTITION-4
  readonly name = 'a bounded read is as fresh as it says';
  readonly eventTypes = ['applied', 'answered'] as const;
  readonly #behindMs: (fromMs: number, toMs: number) => number;
  /**
   * `#atMs[i]` is the time at which `#indexes[i]` was first applied on any node. Both lists are ascending.
   */
  readonly #atMs: number[] = [];
  readonly #indexes: LogIndex[] = [];

  constructor(behindMs: (fromMs: number, toMs: number) => number) {
    this.#behindMs = behindMs;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type === 'applied') {
      const { index } = observation.entry;
      if (index <= (this.#indexes.at(-1) ?? 0)) return;
      this.#atMs.push(nowMs);
      this.#indexes.push(index);
    }
    if (observation.type !== 'answered') return;
    const { node, applied, ageMs } = observation;
    const thenMs = nowMs - this.#trueAgeMs(ageMs, nowMs);
    const known = this.#indexes[lowerBoundOf(this.#atMs, thenMs) - 1] ?? 0;
    if (known <= applied) return;
    const detail = `it reports an age of ${ageMs} ms at index ${applied}, but index ${known} was applied earlier`;
    throw new InvariantViolation(this.name, node, nowMs, detail);
  }

  /**
   * Returns the longest true duration, ending now, that a slow clock may have measured as `ageMs`. The result
   * is `ageMs` plus the time that the clock lost. The lost time itself depends on the duration, so a loop
   * refines the estimate.
   */
  #trueAgeMs(ageMs: number, nowMs: number): number {
    for (let longest = ageMs; ;) {
      const longer = ageMs + this.#behindMs(nowMs - longest, nowMs);
      if (longer - longest < TOLERANCE_MS) return longer + 20 * TOLERANCE_MS;
      longest = longer;
    }
  }
}
