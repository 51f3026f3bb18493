/** The drills that are stored in the cluster, and statistics over them. */
import * as v from 'valibot';
import { sumCounts } from './client-impact.ts';

const clientImpactSchema = v.object({
  answered: v.number(),
  failed: v.record(v.string(), v.number()),
  gapMs: v.number(),
  firstMs: v.nullable(v.number()),
  slowestMs: v.number(),
});

/** The results of a drill, as measured by its test clients. For the nodes' own measurements, see docs/reference/metrics.md. */
const measuredSchema = v.object({
  noticedMs: v.nullable(v.number()),
  electedMs: v.nullable(v.number()),
  leader: v.nullable(v.string()),
  /**
   * The recovery time (RTO) that a client saw: the duration of the slowest call, or the longest gap between successful
   * writes or between successful reads, whichever is greater.
   */
  rtoMs: v.number(),
  /** The baseline for comparison: the longest gap between answers before the fault was injected. */
  usualGapMs: v.number(),
  /**
   * Number of writes that were acknowledged during the whole drill. `lostWrites` counts those of them that are missing.
   */
  acknowledgedWrites: v.number(),
  lostWrites: v.number(),
  doubleWrites: v.number(),
  staleReads: v.number(),
  writes: clientImpactSchema,
  reads: clientImpactSchema,
  /** The longest time that the measuring process itself did not run. */
  pausedMs: v.number(),
});

export const drillSchema = v.object({
  at: v.string(),
  fault: v.string(),
  node: v.string(),
  term: v.number(),
  forMs: v.number(),
  /** The measurements; null if the drill was interrupted before it stored them. */
  measured: v.optional(v.nullable(measuredSchema), null),
});

export type DrillMeasurements = v.InferOutput<typeof measuredSchema>;
export type DrillRecord = v.InferOutput<typeof drillSchema>;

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
    // Never negative, even if this machine's clock is behind the clock of the node that recorded the drill.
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
