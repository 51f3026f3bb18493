/** The failovers that the cluster has on record, and what they say about its reliability. */
import * as v from 'valibot';

export const failoverSchema = v.object({
  at: v.string(),
  from: v.string(),
  fromTerm: v.number(),
  to: v.string(),
  term: v.number(),
  /** `noticedMs`, `electedMs` and `servedMs` are measured from the last contact with the old leader. */
  noticedMs: v.number(),
  electedMs: v.number(),
  /**
   * The duration of the outage: from the last contact with the old leader until the new leader could serve requests.
   */
  servedMs: v.number(),
  /** Present if `quorate recover` has ended the outage. `from` is then the id of the cluster that was replaced. */
  recovery: v.optional(
    v.object({ isStartKnown: v.boolean(), isLossless: v.boolean(), completeUntilMs: v.nullable(v.number()) }),
  ),
});

export type FailoverRecord = v.InferOutput<typeof failoverSchema>;

export interface ReliabilityStats {
  readonly count: number;
  /** The time from the first recorded failover until now; null if no failover is recorded. */
  readonly periodMs: number | null;
  /**
   * Mean time between failures: the average uptime from one failover to the next. This and the next two are null if the
   * length of an outage is unknown.
   */
  readonly mtbfMs: number | null;
  /** Mean time to recovery: the average duration of an outage. */
  readonly mttrMs: number | null;
  /** The fraction of `periodMs` during which the cluster was available, from 0 to 1. */
  readonly availability: number | null;
}

/**
 * Computes the mean time between failures (MTBF), the mean time to recovery (MTTR) and the availability. The measured
 * period starts at the first failover, so it has equally many outages and intervals of uptime:
 *
 *   ▁▁▔▔▔▔▔▔▔▔▁▔▔▔▔▔▔▁▁▁▔▔▔▔▔▔▔▔▔ now      ▁ without service
 */
export function computeReliability(records: readonly FailoverRecord[], now: number): ReliabilityStats {
  const [first] = records;
  const count = records.length;
  if (first === undefined) return { count, periodMs: null, mtbfMs: null, mttrMs: null, availability: null };
  const downMs = records.reduce((sum, { servedMs }) => sum + servedMs, 0);
  // This machine's clock may be behind the nodes' clocks. Use at least `downMs`, so that the uptime is never negative.
  const periodMs = Math.max(downMs, now - Date.parse(first.at));
  if (records.some(({ recovery }) => recovery?.isStartKnown === false))
    return { count, periodMs, mtbfMs: null, mttrMs: null, availability: null };
  return {
    count,
    periodMs,
    mtbfMs: Math.round((periodMs - downMs) / count),
    mttrMs: Math.round(downMs / count),
    availability: periodMs === 0 ? 1 : 1 - downMs / periodMs,
  };
}
