/** Draws what a leader knows of real time, and gives each entry of a log its rules. */
import * as fc from 'fast-check';

import type { CommittedBatch } from '../../../src/kv/contract/request.ts';

/** The time of day at cluster time 0. */
export const START_MS = Date.UTC(2027, 0, 1);

/** What has happened since the previous entry. */
export const anyInterval = fc.record({
  /** Whether the cluster is at the next feature level from this entry on. */
  isRaised: fc.nat(5).map((draw) => draw === 0),
  /** The real time that cluster time has not counted, around the limit for an ordinary failover. */
  outageMs: fc.oneof(
    { weight: 5, arbitrary: fc.constant(0) },
    fc.constantFrom(7, 120, 1_999, 2_000, 2_003, 9_000, 600_000),
  ),
  isNewLeader: fc.boolean(),
  /** How far the bounds are below and above the time of day. A negative error needs a majority of wrong clocks. */
  errorsMs: fc.option(
    fc.oneof(
      { weight: 3, arbitrary: fc.constant([0, 0] as const) },
      fc.constantFrom([0, 3] as const, [3, 0] as const, [86_400_000, 1] as const, [1, 86_400_000] as const),
      fc.constantFrom([-400, 401] as const, [401, -400] as const),
      fc.constantFrom([5_000, -5_000] as const, [900_000, -900_000] as const, [-900_000, 900_000] as const),
    ),
  ),
});

export type Interval = typeof anyInterval extends fc.Arbitrary<infer T> ? T : never;

export const UNEVENTFUL: Interval = { isRaised: false, outageMs: 0, isNewLeader: false, errorsMs: [0, 0] };

export class Stamper {
  #raises = 0;
  #outageMs = 0;

  /** Returns an entry without its requests. */
  stamp(clusterTimeMs: number, interval: Interval): Omit<CommittedBatch, 'requests'> {
    const { isRaised, outageMs, isNewLeader, errorsMs } = interval;
    if (isRaised) this.#raises += 1;
    this.#outageMs += outageMs;
    if (this.#raises === 0) return { rules: '0.3', clusterTimeMs };
    const nowMs = START_MS + clusterTimeMs + this.#outageMs;
    const timeOfDay = errorsMs && { earliestMs: nowMs - errorsMs[0], latestMs: nowMs + errorsMs[1] };
    const rules = this.#raises === 1 ? '0.4' : '0.5';
    return { rules, clusterTimeMs, realTime: { pausedMs: isNewLeader ? null : outageMs, timeOfDay } };
  }
}
