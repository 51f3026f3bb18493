/**
 * Reads the records of backups, drills and failovers, and adds the measurements that complete a drill's
 * record.
 */
import type { EventLog, EventLogRecord } from '../../kv/event-log/event-log-table.ts';
import { MAX_EVENT_LOG_DETAILS_BYTES } from '../../ops/event-log.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { parseEventDetails, writeToEventLog } from '../event-log/event-log.ts';
import type { RouteHandler } from './handler.ts';
import type { NodeAdmin } from './node-admin.ts';

export const handleEventLog: RouteHandler<'eventLog'> = async ({ timeoutMs }, { admin, caller }) => {
  const { backup, drill, failover } = await readEventLog(admin, timeoutMs);
  // The node may have been behind when it first checked the permission.
  admin.require(caller, { permission: 'observe' }, 'eventLog');
  return { backup: oldestFirst(backup), drill: oldestFirst(drill), failover: oldestFirst(failover) };
};

/** Resolves with the event log, including every record that was acknowledged before the call. */
async function readEventLog(admin: NodeAdmin, timeoutMs: number): Promise<EventLog> {
  await admin.catchUp(timeoutMs);
  const runtime = admin.node.current.serving;
  if (runtime === null) throw new QuorateError('UNAVAILABLE', 'the node is stopping; use another node');
  return runtime.machine.eventLog;
}

function oldestFirst(records: readonly EventLogRecord[]): readonly { readonly at: string }[] {
  return records
    .toSorted((a, b) => a.atMs - b.atMs)
    .map((record) => ({ ...parseEventDetails(record), at: new Date(record.atMs).toISOString() }));
}

export const handleDrillMeasurements: RouteHandler<'measureDrill'> = async (
  { drill, timeoutMs },
  { admin, client, body },
) => {
  const measured = parseJson(await body(MAX_EVENT_LOG_DETAILS_BYTES));
  const record = (await readEventLog(admin, timeoutMs)).drill.find(({ atMs }) => atMs === drill);
  if (record === undefined) throw invalidArgumentError('?drill must be the atMs of a recorded drill');
  const details = { ...parseEventDetails(record), measured };
  await writeToEventLog(client, { kind: 'drill', atMs: record.atMs, details }, timeoutMs);
  return details;
};

function parseJson(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString());
  } catch {
    throw invalidArgumentError('the body must be JSON');
  }
}
