/** The true time of day in a run, and how far the correct clocks of nodes differ from it. */
import type { Kernel } from '../kernel/kernel.ts';
import { MIN_OUTAGE_MS } from './clocks.ts';

/** The time of day at which every run begins. */
export const SIMULATION_EPOCH_MS = Date.UTC(2026, 6, 1);
/** A correct clock is at most this far ahead or behind. */
export const MAX_SKEW_MS = 25;

const DAY_MS = 86_400_000;
/** The errors of a wrong clock. With the first, it shows a time before 2026, which nodes know to be wrong. */
export const WRONG_CLOCK_ERRORS_MS = [
  -3_650 * DAY_MS,
  -DAY_MS,
  -5_000,
  5_000,
  DAY_MS,
  3_650 * DAY_MS,
] as const;

export function trueTimeOfDayMs(kernel: Pick<Kernel, 'now'>): number {
  return SIMULATION_EPOCH_MS + Math.floor(kernel.now());
}

/**
 * Returns how much TTLs and job delays can gain on true time within `spanMs`. An outage is measured between two
 * correct clocks, so each one that fits into the span can be too long by their difference.
 */
export function maxSkewGainMs(spanMs: number): number {
  const errorMs = 2 * MAX_SKEW_MS;
  return errorMs * Math.floor(spanMs / (MIN_OUTAGE_MS - errorMs));
}
