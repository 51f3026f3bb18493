/** Reads the cluster's logbook, and adds the measurements of a drill to it. */
import * as v from 'valibot';
import { getFromAnyNode, type RequestContext, requestJson } from '../cluster/json-request.ts';
import { type DrillMeasurements, type DrillRecord, drillSchema } from './drill-records.ts';
import { type FailoverRecord, failoverSchema } from './failovers.ts';

const PATH = '/v1/logbook';
const logbookSchema = v.object({ drill: v.array(v.unknown()), failover: v.array(v.unknown()) });

/** Returns the drills, and the failovers that no drill caused, oldest first. Malformed records are skipped. */
export async function readLogbook(
  context: RequestContext,
): Promise<{ readonly drills: readonly DrillRecord[]; readonly failovers: readonly FailoverRecord[] }> {
  const logbook = v.parse(logbookSchema, (await getFromAnyNode(context, PATH)).json);
  const drills = wellFormed(drillSchema, logbook.drill);
  const failovers = wellFormed(failoverSchema, logbook.failover).filter(
    ({ from, fromTerm }) => !drills.some(({ node, term }) => node === from && term === fromTerm),
  );
  return { drills, failovers };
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
