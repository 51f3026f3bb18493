/** The records of drills, failovers and backups. */
import * as v from 'valibot';

import { fields, list } from './json.ts';

const clientImpactSchema = v.object({
  answered: v.number(),
  /** The number of failed calls for each error code. */
  failed: v.record(v.string(), v.number()),
  /** The longest time without a successful response. */
  gapMs: v.number(),
  /**
   * The time from the fault until the first successful response to a call that began after the fault; null if
   * there was no such response.
   */
  firstMs: v.nullable(v.number()),
  /** The longest duration of a successful call. */
  slowestMs: v.number(),
});

/**
 * The results of a drill, as measured by its test clients. For the nodes' own measurements, see
 * docs/reference/metrics.md.
 */
const measuredSchema = v.object({
  /** When another node first suspected that the leader had failed. */
  noticedMs: v.nullable(v.number()),
  /** When one of the other nodes first reported a new leader, which may be that node itself. */
  electedMs: v.nullable(v.number()),
  leader: v.nullable(v.string()),
  /**
   * The recovery time (RTO) that a client saw: the duration of the slowest call, or the longest gap between
   * successful writes or between successful reads, whichever is greater.
   */
  rtoMs: v.number(),
  /** The baseline for comparison: the longest gap between responses before the fault was injected. */
  usualGapMs: v.number(),
  /**
   * Number of writes that were acknowledged during the whole drill. `lostWrites` counts those of them that
   * are missing.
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

export const failoverSchema = v.object({
  at: v.string(),
  /** The last leader before the outage; empty if it is unknown. */
  from: v.string(),
  fromTerm: v.number(),
  /** The new leader. It equals `from` if the old leader was elected again, or was only paused. */
  to: v.string(),
  term: v.number(),
  /** `noticedMs`, `electedMs` and `servedMs` are measured from the last contact with the old leader. */
  noticedMs: v.nullable(v.number()),
  electedMs: v.nullable(v.number()),
  /**
   * The duration of the outage: from the last contact with the old leader until the new leader could serve
   * requests. The times are null, and `at` is the end of the outage, if no node that saw it begin was running
   * at its end.
   */
  servedMs: v.nullable(v.number()),
  /**
   * Present if `quorate recover` has ended the outage. `from` is then the ID of the cluster that was
   * replaced. The times then count from when the leader was missed.
   */
  recovery: v.optional(
    v.object({
      /**
       * False if the outage began earlier than the record says, because no survivor had seen a leader since
       * its start.
       */
      isStartKnown: v.boolean(),
      isLossless: v.boolean(),
      /**
       * Every write that was acknowledged before this time, in milliseconds since 1970, was kept; null if
       * unknown.
       */
      completeUntilMs: v.nullable(v.number()),
    }),
  ),
});

export type FailoverRecord = v.InferOutput<typeof failoverSchema>;

export const startedDrillSchema = fields({
  fault: v.string(),
  node: v.string(),
  term: v.number(),
  forMs: v.number(),
  /** The time of the drill's record, in milliseconds since 1970; null for a dry run. */
  atMs: v.nullable(v.number()),
});

/**
 * Only `at` is certain, because a client with all permissions can write any record. `filterBySchema` checks
 * the rest.
 */
const records = list(fields({ at: v.string() }));

export const eventLogSchema = fields({ backup: records, drill: records, failover: records });

export function filterBySchema<T>(schema: v.GenericSchema<unknown, T>, all: readonly unknown[]): T[] {
  return all.flatMap((record) => {
    const parsed = v.safeParse(schema, record);
    return parsed.success ? [parsed.output] : [];
  });
}
