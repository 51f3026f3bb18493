/** The failovers that the cluster has on record, and what they say about its reliability. */
import * as v from 'valibot';
import type { Db } from '../../client/index.ts';
import { FAILOVERS_PREFIX } from '../../server/cli-exports.ts';
import type { DrillRecord } from './drill-records.ts';

const recordSchema = v.object({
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

export type FailoverRecord = v.InferOutput<typeof recordSchema> & { readonly at: string };

/** Returns the recorded failovers that no drill caused, oldest first. Records that cannot be parsed are skipped. */
export async function readFailovers(
  db: Db,
  drills: readonly Pick<DrillRecord, 'node' | 'term'>[],
): Promise<readonly FailoverRecord[]> {
  const records: FailoverRecord[] = [];
  for await (const entry of db.scan({ prefix: FAILOVERS_PREFIX })) {
    const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), recordSchema), entry.text());
    const at = entry.key.slice(FAILOVERS_PREFIX.length);
    if (!parsed.success || Number.isNaN(Date.parse(at))) continue;
    const { from, fromTerm } = parsed.output;
    if (drills.some(({ node, term }) => node === from && term === fromTerm)) continue;
    records.push({ at, ...parsed.output });
  }
  return records;
}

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
