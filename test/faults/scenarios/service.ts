import type { Recorded } from './recorder.ts';
import { isAcknowledgedWrite } from './recorder.ts';

/**
 * Returns the longest time without an acknowledgement between two moments, including the time before the
 * first and after the last one.
 */
export function longestGapMs(recorded: readonly Recorded[], fromMs: number, toMs: number): number {
  const times = recorded
    .filter(isAcknowledgedWrite)
    .map(({ operation }) => operation.returnMs)
    .filter((time) => time > fromMs && time < toMs)
    .toSorted((a, b) => a - b);
  let gap = 0;
  let last = fromMs;
  for (const time of [...times, toMs]) {
    gap = Math.max(gap, time - last);
    last = time;
  }
  return gap;
}
