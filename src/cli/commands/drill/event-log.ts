/** Reads the cluster's event log, and adds the measurements of a drill to it. */

import {
  type DrillMeasurements,
  type DrillRecord,
  drillSchema,
  type FailoverRecord,
  failoverSchema,
  filterBySchema,
} from '../../../admin/event-log.ts';
import { clusterClient } from '../../cluster/cluster-client.ts';
import type { RequestContext } from '../../cluster/connection.ts';
import { distinctOutages } from './failovers.ts';

/**
 * Returns the drills, and the failovers that no drill caused, oldest first. Malformed records are skipped.
 */
export async function readEventLog(
  context: RequestContext,
): Promise<{ readonly drills: readonly DrillRecord[]; readonly failovers: readonly FailoverRecord[] }> {
  const eventLog = await clusterClient(context).call('eventLog', {});
  const drills = filterBySchema(drillSchema, eventLog.drill);
  const failovers = distinctOutages(filterBySchema(failoverSchema, eventLog.failover)).filter(
    (failover) => !drills.some((drill) => isCausedBy(drill, failover)),
  );
  return { drills, failovers };
}

/** How long an outage may outlast the fault of a drill: the time for a few elections. */
const DRILL_AFTERMATH_MS = 10_000;

/** A drill does not explain a much longer outage, nor a later one of a leader that has outlived the drill. */
function isCausedBy({ node, term, at, forMs }: DrillRecord, failover: FailoverRecord): boolean {
  if (node !== failover.from || term !== failover.fromTerm) return false;
  const endedAtMs = Date.parse(failover.at) + (failover.servedMs ?? Infinity);
  return endedAtMs <= Date.parse(at) + forMs + DRILL_AFTERMATH_MS;
}

/** `atMs` is the start of the drill, as the leader has recorded it. */
export async function storeMeasurements(
  context: RequestContext,
  atMs: number,
  measured: DrillMeasurements,
): Promise<void> {
  const options = { body: JSON.stringify(measured), retryForMs: context.timeoutMs };
  await clusterClient(context).call('measureDrill', { drill: atMs }, options);
}
