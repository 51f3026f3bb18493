/** Writes and reads the records of the event log (kv/event-log), whose details are JSON objects. */
import type { KvClient } from '../../api/local-client.ts';
import type { EventLogRecord } from '../../kv/event-log/event-log-table.ts';
import { EVENT_LOG_KINDS, type EventLogKind } from '../../ops/event-log.ts';
import type { OperationOf } from '../../ops/index.ts';

export interface NewEventLogRecord {
  readonly kind: EventLogKind;
  /** Milliseconds since 1970. */
  readonly atMs: number;
  readonly details: object;
  /** The record is rejected if another of its kind is closer than this. */
  readonly minGapMs?: number;
}

export function toEventLogWrite(record: NewEventLogRecord): OperationOf<'eventLogWrite'> {
  return {
    type: 'eventLogWrite',
    kind: EVENT_LOG_KINDS.indexOf(record.kind),
    atMs: Math.max(0, Math.round(record.atMs)),
    minGapMs: record.minGapMs ?? 0,
    details: Buffer.from(JSON.stringify(record.details)),
  };
}

/** Resolves with false if `minGapMs` has prevented the record. Rejects like any write. */
export async function writeToEventLog(
  client: KvClient,
  record: NewEventLogRecord,
  timeoutMs: number,
): Promise<boolean> {
  const { response } = await client.write({ operation: toEventLogWrite(record), timeoutMs });
  return response.type === 'eventLogWrite' && response.isStored;
}

/**
 * Returns an empty object for details that are no JSON object: a client with all permissions can write any
 * bytes.
 */
export function parseEventDetails({ details }: EventLogRecord): object {
  try {
    const parsed: unknown = JSON.parse(Buffer.from(details).toString());
    return typeof parsed === 'object' && parsed !== null ? parsed : {};
  } catch {
    return {};
  }
}
