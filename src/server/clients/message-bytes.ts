/** Estimates the size of a message to a client before it is encoded. */
import type {
  MetadataResult,
  KvRecord,
  AnyQueryResult,
  QueryResult,
} from '../../kv/contract/operation-and-query-types.ts';
import { isRecordQueryResult } from '../../kv/contract/query-kinds.ts';
import { recordsIn } from '../../ops/response-records.ts';
import type { ServerMessage } from '../../wire/messages/client-protocol.ts';

/** The estimated encoded size of a message or record without keys and values: its framing, ids and numbers. */
const OVERHEAD_BYTES = 64;
const REVISION_BYTES = 9;

export function messageBytes(message: ServerMessage): number {
  if (message.type === 'events') return OVERHEAD_BYTES + message.events.length;
  if (message.type === 'readResponse' && !isRecordQueryResult(message.result))
    return metadataResultBytes(message.result);
  let bytes = OVERHEAD_BYTES;
  for (const record of recordsOf(message)) {
    if (record !== null) bytes += OVERHEAD_BYTES + record.key.length + record.value.length;
  }
  return bytes;
}

function metadataResultBytes(result: MetadataResult): number {
  switch (result.type) {
    case 'leaseList':
      return OVERHEAD_BYTES + metadataRowsBytes(result.leases);
    case 'sessionList':
      return OVERHEAD_BYTES + metadataRowsBytes(result.sessions);
    case 'leaseInspect':
      return result.keys.reduce((bytes, key) => bytes + key.length, 2 * OVERHEAD_BYTES);
    case 'fenceList':
      return result.fences.reduce(
        (bytes, { prefix, waitQueue }) => bytes + prefix.length + waitQueue.length,
        OVERHEAD_BYTES + metadataRowsBytes(result.fences),
      );
    case 'keyHistory':
      return OVERHEAD_BYTES + result.revisions.length * REVISION_BYTES;
    case 'leaseLimit':
    case 'fenceVerify':
      return OVERHEAD_BYTES;
  }
}

/** Estimates the size of a list of leases, sessions or fences: each row has a principal's name and some numbers. */
function metadataRowsBytes(rows: readonly { readonly principal: string }[]): number {
  return rows.reduce((bytes, { principal }) => bytes + OVERHEAD_BYTES + principal.length, 0);
}

function recordsOf(message: ServerMessage): readonly (KvRecord | null)[] {
  if (message.type === 'readResponse')
    return isRecordQueryResult(message.result) ? recordsOfResult(message.result) : [];
  return message.type === 'writeResponse' ? recordsIn(message.response) : [];
}

function recordsOfResult(result: QueryResult): readonly (KvRecord | null)[] {
  return result.type === 'failure' ? [] : recordsIn(result);
}

/**
 * Returns the number of records in the result of a get or scan, and 0 for other reads. The cost of other reads is
 * measured by the work that the state machine does for them.
 */
export function countResultRecords(result: AnyQueryResult): number {
  return result.type === 'get' || result.type === 'scan' ? result.records.length : 0;
}
