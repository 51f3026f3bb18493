/** Writes and reads the records of the logbook (kv/logbook), whose details are JSON objects. */
import type { KvClient } from '../../../api/local-client.ts';
import type { LogbookRecord } from '../../../kv/logbook/logbook-table.ts';
import type { OperationOf } from '../../../ops/index.ts';
import { LOGBOOK_KINDS, type LogbookKind } from '../../../ops/logbook.ts';

export interface NewLogbookRecord {
  readonly kind: LogbookKind;
  /** Milliseconds since 1970. */
  readonly atMs: number;
  readonly details: object;
  /** The record is rejected if another of its kind is closer than this. */
  readonly minGapMs?: number;
}

export function logbookWriteOf(record: NewLogbookRecord): OperationOf<'logbookWrite'> {
  return {
    type: 'logbookWrite',
    kind: LOGBOOK_KINDS.indexOf(record.kind),
    atMs: Math.max(0, Math.round(record.atMs)),
    minGapMs: record.minGapMs ?? 0,
    details: Buffer.from(JSON.stringify(record.details)),
  };
}

/** Resolves with false if `minGapMs` has prevented the record. Rejects like any write. */
export async function writeToLogbook(
  client: KvClient,
  record: NewLogbookRecord,
  timeoutMs: number,
): Promise<boolean> {
  const { response } = await client.write({ operation: logbookWriteOf(record), timeoutMs });
  return response.type === 'logbookWrite' && response.isStored;
}

/** Returns an empty object for details that are no JSON object: a client with all rights can write any bytes. */
export function detailsOf({ details }: LogbookRecord): object {
  try {
    const parsed: unknown = JSON.parse(Buffer.from(details).toString());
    return typeof parsed === 'object' && parsed !== null ? parsed : {};
  } catch {
    return {};
  }
}
