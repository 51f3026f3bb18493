/**
 * Calculates how far the clock faults of a run can move a node's clock away from true time. The checks of
 * lease expiry and of read staleness use the result as their tolerance. Leases are timed by the leader's
 * clock, which may run fast or slow. If that clock jumps ahead, the leader counts at most one election
 * timeout of the jump as elapsed time.
 */
import type { ScheduledFault } from './faults.ts';
import type { RunPlan } from './plan.ts';

type ClockFaultPlan = Pick<RunPlan, 'faults' | 'timing'>;

/** An allowance for rounding: nodes read their clocks in whole milliseconds, at both ends of an interval. */
const ROUNDING_MS = 2;

/**
 * Returns the maximum number of milliseconds that a leader's clock may have gained between `fromMs` and
 * `toMs`.
 */
export function maxClockGainMs({ faults, timing }: ClockFaultPlan, fromMs: number, toMs: number): number {
  const parts = faults.map((fault) => {
    const { spec } = fault;
    if (spec.kind === 'clock') return Math.max(0, spec.rate - 1) * overlapMs(fault, fromMs, toMs);
    const isHit = spec.kind === 'clock jump' && fromMs <= fault.atMs && fault.atMs <= toMs;
    return isHit ? Math.min(spec.aheadMs, timing.maxElectionTimeoutMs) : 0;
  });
  return parts.reduce((sum, part) => sum + part, ROUNDING_MS);
}

/**
 * Returns the maximum number of milliseconds that a node's clock may have lost between `fromMs` and `toMs`.
 */
export function maxClockLossMs({ faults }: ClockFaultPlan, fromMs: number, toMs: number): number {
  const parts = faults.map((fault) => {
    if (!('rate' in fault.spec)) return 0;
    return Math.max(0, 1 - fault.spec.rate) * overlapMs(fault, fromMs, toMs);
  });
  return parts.reduce((sum, part) => sum + part, ROUNDING_MS);
}

function overlapMs({ atMs, forMs }: ScheduledFault, fromMs: number, toMs: number): number {
  return Math.max(0, Math.min(toMs, atMs + forMs) - Math.max(fromMs, atMs));
}
