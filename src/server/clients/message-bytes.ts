/** Estimates the size of a message to a client before it is encoded. */
import type { MetadataResult, KvRecord, QueryResult } from '../../kv/contract/operation.ts';
import { isQueryResult } from '../../kv/contract/query-kinds.ts';
import { recordsIn } from '../../ops/responses.ts';
import type { ServerMessage } from '../../wire/messages/client-protocol.ts';

/** The estimated encoded size of a message or record without keys and values: its framing, ids and numbers. */
const OVERHEAD_BYTES = 64;

export function messageBytes(message: ServerMessage): number {
  if (message.type === 'events') return OVERHEAD_BYTES + message.events.length;
  if (message.type === 'readResponse' && !isQueryResult(message.result))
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
      return OVERHEAD_BYTES + principalBytes(result.leases);
    case 'sessionList':
      return OVERHEAD_BYTES + principalBytes(result.sessions);
    case 'leaseInspect':
      return result.keys.reduce((bytes, key) => bytes + key.length, 2 * OVERHEAD_BYTES);
    case 'fenceList':
      return result.fences.reduce(
        (bytes, { prefix, waitQueue }) => bytes + prefix.length + waitQueue.length,
        OVERHEAD_BYTES + principalBytes(result.fences),
      );
    case 'fenceVerify':
      return OVERHEAD_BYTES;
  }
}

/** Estimates the size of a list of leases, sessions or fences: each row has a principal's name and some numbers. */
function principalBytes(rows: readonly { readonly principal: string }[]): number {
  return rows.reduce((bytes, { principal }) => bytes + OVERHEAD_BYTES + principal.length, 0);
}

function recordsOf(message: ServerMessage): readonly (KvRecord | null)[] {
  if (message.type === 'readResponse')
    return isQueryResult(message.result) ? recordsOfResult(message.result) : [];
  return message.type === 'writeResponse' ? recordsIn(message.response) : [];
}

function recordsOfResult(result: QueryResult): readonly (KvRecord | null)[] {
  return result.type === 'failure' ? [] : recordsIn(result);
}
