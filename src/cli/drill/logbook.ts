/** Reads the cluster's logbook, and adds the measurements of a drill to it. */
import * as v from 'valibot';
import { getFromAnyNode, type RequestContext, requestJson } from '../cluster/json-request.ts';
import { type DrillMeasurements, type DrillRecord, drillSchema } from './drill-records.ts';
import { distinctOutages, type FailoverRecord, failoverSchema } from './failovers.ts';

const PATH = '/v1/logbook';
const logbookSchema = v.object({ drill: v.array(v.unknown()), failover: v.array(v.unknown()) });

/** Returns the drills, and the failovers that no drill caused, oldest first. Malformed records are skipped. */
export async function readLogbook(
  context: RequestContext,
): Promise<{ readonly drills: readonly DrillRecord[]; readonly failovers: readonly FailoverRecord[] }> {
  const logbook = v.parse(logbookSchema, (await getFromAnyNode(context, PATH)).json);
  const drills = wellFormed(drillSchema, logbook.drill);
  const failovers = distinctOutages(wellFormed(failoverSchema, logbook.failover)).filter(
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

function wellFormed<T>(schema: v.GenericSchema<unknown, T>, records: readonly unknown[]): T[] {
  return records.flatMap((record) => {
    const parsed = v.safeParse(schema, record);
    return parsed.success ? [parsed.output] : [];
  });
}

/** `atMs` is the start of the drill, as the leader has recorded it. */
export async function storeMeasurements(
  context: RequestContext,
  atMs: number,
  measured: DrillMeasurements,
): Promise<void> {
  // The node of the drill may not have recovered.
  const { endpoint } = await getFromAnyNode(context, PATH);
  await requestJson(context, endpoint, {
    path: PATH,
    params: `&drill=${atMs}`,
    body: JSON.stringify(measured),
  });
}
