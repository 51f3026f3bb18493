/**
 * Measures the interruption that clients saw, from the times of their calls. All times are milliseconds of
 * one monotonic clock.
 */
import type { DrillMeasurements } from '../../../admin/event-log.ts';

export interface ProbeCall {
  readonly begunAt: number;
  readonly endedAt: number;
  /** The error code, or null if the call succeeded. */
  readonly failure: string | null;
}

export type ClientImpact = Readonly<DrillMeasurements['writes']>;

/**
 * Summarizes the calls that were in progress at the time `from` or began later. A gap between responses that
 * spans `from` is measured in full, starting at the last response before `from`:
 *
 *   responses │ │ │ │      │ │ │ │
 *                    ^ from
 *                   └──────┘ gap
 */
export function measureClientImpact(calls: readonly ProbeCall[], from: number): ClientImpact {
  const later = calls.filter(({ endedAt }) => endedAt >= from);
  const answered = later.filter(({ failure }) => failure === null);
  const last = successTimes(calls)
    .filter((at) => at < from)
    .at(-1);
  // Find when the last call finished. If the final calls failed, the gap without responses extends to that
  // time.
  const end = later.reduce((at, { endedAt }) => Math.max(at, endedAt), from);
  const [first] = successTimes(later.filter(({ begunAt }) => begunAt >= from));
  return {
    answered: answered.length,
    failed: countFailuresByCode(later),
    gapMs: Math.round(longestGap([last ?? from, ...successTimes(later), end])),
    firstMs: first === undefined ? null : Math.round(first - from),
    slowestMs: Math.round(answered.reduce((ms, call) => Math.max(ms, call.endedAt - call.begunAt), 0)),
  };
}

/** Returns the longest time between two responses before `until`. */
export function longestGapBefore(calls: readonly ProbeCall[], until: number): number {
  return Math.round(longestGap(successTimes(calls).filter((at) => at < until)));
}

function successTimes(calls: readonly ProbeCall[]): readonly number[] {
  const answered = calls.filter(({ failure }) => failure === null);
  return answered.map(({ endedAt }) => endedAt).toSorted((a, b) => a - b);
}

function longestGap(marks: readonly number[]): number {
  return marks.reduce((longest, mark, place) => Math.max(longest, mark - (marks[place - 1] ?? mark)), 0);
}

function countFailuresByCode(calls: readonly ProbeCall[]): Readonly<Record<string, number>> {
  const counts = new Map<string, number>();
  for (const { failure } of calls) {
    if (failure !== null) counts.set(failure, (counts.get(failure) ?? 0) + 1);
  }
  return Object.fromEntries(counts);
}

export function sumCounts(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}
