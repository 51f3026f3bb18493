/** Estimates the size of a message to a client before it is encoded. */
import type { FactResult, KvRecord, QueryResult } from '../../kv/contract/operation.ts';
import { isQueryResult } from '../../kv/contract/query-kinds.ts';
import { recordsIn } from '../../ops/replies.ts';
import type { ServerMessage } from '../../wire/messages/client-protocol.ts';

/** The estimated encoded size of a message or record without keys and values: its framing, ids and numbers. */
const OVERHEAD_BYTES = 64;

export function messageBytes(message: ServerMessage): number {
  if (message.type === 'events') return OVERHEAD_BYTES + message.events.length;
  if (message.type === 'answer' && !isQueryResult(message.result)) return bytesOfFacts(message.result);
  let bytes = OVERHEAD_BYTES;
  for (const record of recordsOf(message)) {
    if (record !== null) bytes += OVERHEAD_BYTES + record.key.length + record.value.length;
  }
  return bytes;
}

function bytesOfFacts(result: FactResult): number {
  switch (result.type) {
    case 'leaseList':
      return OVERHEAD_BYTES + callerBytes(result.leases);
    case 'sessionList':
      return OVERHEAD_BYTES + callerBytes(result.sessions);
    case 'leaseInspect':
      return result.keys.reduce((bytes, key) => bytes + key.length, 2 * OVERHEAD_BYTES);
    case 'fenceList':
      return result.fences.reduce(
        (bytes, { prefix, line }) => bytes + prefix.length + line.length,
        OVERHEAD_BYTES + callerBytes(result.fences),
      );
    case 'fenceVerify':
      return OVERHEAD_BYTES;
  }
}

/** Estimates the size of a list of leases, sessions or fences: each row has a caller's name and some numbers. */
function callerBytes(rows: readonly { readonly caller: string }[]): number {
  return rows.reduce((bytes, { caller }) => bytes + OVERHEAD_BYTES + caller.length, 0);
}

function recordsOf(message: ServerMessage): readonly (KvRecord | null)[] {
  if (message.type === 'answer') return isQueryResult(message.result) ? recordsOfResult(message.result) : [];
  return message.type === 'written' ? recordsIn(message.reply) : [];
}

function recordsOfResult(result: QueryResult): readonly (KvRecord | null)[] {
  return result.type === 'failure' ? [] : recordsIn(result);
}
