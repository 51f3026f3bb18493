/** The failovers that the cluster has on record, and what they say about its reliability. */
import type { FailoverRecord } from '../../../admin/event-log.ts';

/** Returns how long the outage lasted; null if that is unknown. */
export function outageDurationMs({ servedMs, recovery }: FailoverRecord): number | null {
  return recovery?.isStartKnown === false ? null : servedMs;
}

function weightOf({ recovery, servedMs }: FailoverRecord): number {
  return recovery === undefined ? (servedMs ?? -1) : Number.MAX_SAFE_INTEGER;
}

/**
 * Returns one record for each outage, in the given order. Several nodes may record the outage between the
 * same terms. A recovery's record counts, or else the longest, because a node that was paused or restarted
 * has seen only a part.
 */
export function distinctOutages(records: readonly FailoverRecord[]): readonly FailoverRecord[] {
  const kept: FailoverRecord[] = [];
  for (const record of records.toSorted((a, b) => weightOf(b) - weightOf(a))) {
    const isRepeated = kept.some(({ fromTerm, term }) => fromTerm < record.term && record.fromTerm < term);
    if (!isRepeated || record.recovery !== undefined) kept.push(record);
  }
  return records.filter((record) => kept.includes(record));
}

export interface ReliabilityStats {
  readonly count: number;
  /** The time from the first recorded failover until now; null if no failover is recorded. */
  readonly periodMs: number | null;
  /**
   * Mean time between failures: the average uptime from one failover to the next. This and the next two are
   * null if the length of an outage is unknown.
   */
  readonly mtbfMs: number | null;
  /** Mean time to recovery: the average duration of an outage. */
  readonly mttrMs: number | null;
  /** The fraction of `periodMs` during which the cluster was available, from 0 to 1. */
  readonly availability: number | null;
}

/**
 * Computes the mean time between failures (MTBF), the mean time to recovery (MTTR) and the availability. The
 * measured period starts at the first failover, so it has equally many outages and intervals of uptime:
 *
 *   ▁▁▔▔▔▔▔▔▔▔▁▔▔▔▔▔▔▁▁▁▔▔▔▔▔▔▔▔▔ now      ▁ without service
 */
export function computeReliability(records: readonly FailoverRecord[], now: number): ReliabilityStats {
  const [first] = records;
  const count = records.length;
  if (first === undefined) return { count, periodMs: null, mtbfMs: null, mttrMs: null, availability: null };
  const downMs = records.reduce((sum, { servedMs }) => sum + (servedMs ?? 0), 0);
  // This host's clock may be behind the nodes' clocks. Use at least `downMs`, so that the uptime is never
  // negative.
  const periodMs = Math.max(downMs, now - Date.parse(first.at));
  if (records.some((record) => outageDurationMs(record) === null)) {
    return { count, periodMs, mtbfMs: null, mttrMs: null, availability: null };
  }
  return {
    count,
    periodMs,
    mtbfMs: Math.round((periodMs - downMs) / count),
    mttrMs: Math.round(downMs / count),
    availability: periodMs === 0 ? 1 : 1 - downMs / periodMs,
  };
}
