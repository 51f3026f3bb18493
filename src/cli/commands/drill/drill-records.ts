/** The drills that are stored in the cluster, and statistics over them. */
import type { DrillMeasurements, DrillRecord } from '../../../admin/event-log.ts';
import { sumCounts } from './client-impact.ts';

export interface DrillSummary {
  readonly count: number;
  readonly measured: number;
  /** The median RTO of the measured drills; null if no drill was measured. */
  readonly medianRtoMs: number | null;
  readonly worstRtoMs: number | null;
  readonly lostWrites: number;
  readonly failedCalls: number;
  /** Time since the last drill began; null if there was no drill. */
  readonly lastAgoMs: number | null;
}

export function summarizeDrills(records: readonly DrillRecord[], now: number): DrillSummary {
  const measured = records.flatMap((record) => (record.measured === null ? [] : [record.measured]));
  const gaps = measured.map(({ rtoMs }) => rtoMs).toSorted((a, b) => a - b);
  const last = records.at(-1);
  return {
    count: records.length,
    measured: measured.length,
    medianRtoMs: median(gaps),
    worstRtoMs: gaps.at(-1) ?? null,
    lostWrites: measured.reduce((sum, { lostWrites }) => sum + lostWrites, 0),
    failedCalls: measured.reduce((sum, each) => sum + countFailedCalls(each), 0),
    // Never negative, even if this host's clock is behind the clock of the node that recorded the drill.
    lastAgoMs: last === undefined ? null : Math.max(0, now - Date.parse(last.at)),
  };
}

export function countFailedCalls({ writes, reads }: Pick<DrillMeasurements, 'writes' | 'reads'>): number {
  return sumCounts(writes.failed) + sumCounts(reads.failed);
}

/** Returns the median of sorted values, rounded; null if there are none. */
function median(sorted: readonly number[]): number | null {
  const upper = sorted[Math.floor(sorted.length / 2)];
  const lower = sorted[Math.floor((sorted.length - 1) / 2)];
  return upper === undefined || lower === undefined ? null : Math.round((lower + upper) / 2);
}
