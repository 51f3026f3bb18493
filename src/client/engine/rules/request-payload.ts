import {
  type AnyQuery,
  type Bytes,
  isMetadata,
  type Operation,
  type RequestedReadLevel,
  type Revision,
  variableBytesOf,
} from '../../../wire/messages/client-protocol.ts';
import { isLinearizable } from '../../../wire/messages/read-level.ts';
import { nameOfOperation, peekOperationType } from '../../../wire/operations/header.ts';
import { encodeOperation } from '../../../wire/operations/operation-codec.ts';
import { isRenewal, isRenewalOrSessionOpen, isSheddable } from '../../../wire/operations/write-priority.ts';
import { type WriteScope, writeScopeOf } from '../../../wire/operations/write-scope.ts';

export interface WriteId {
  readonly session: bigint;
  readonly sequence: number;
}

/** What a request asks for. The kind decides how the request is routed and whether it may be repeated. */
export type RequestPayload =
  | {
      readonly kind: 'write';
      readonly operation: Bytes;
      readonly scope: WriteScope;
      /** For the grant of a lease whose ID the SDK has chosen: that ID (pending-grants.ts). */
      readonly grantsLease?: bigint;
    }
  /**
   * An idempotent write, such as a lease renewal. It needs no session, because applying it twice is harmless.
   */
  | {
      readonly kind: 'repeat';
      readonly operation: Bytes;
      /** For a session's renewal: the responses up to this write are acknowledged with it. */
      readonly acknowledges?: WriteId;
      /** For `resolve`: the write whose outcome it asks for. */
      readonly resolves?: WriteId;
      /** For a worker's request: the worker's lease. */
      readonly lease?: bigint;
    }
  | {
      readonly kind: 'read';
      readonly level: RequestedReadLevel;
      readonly minRevision: Revision;
      readonly query: AnyQuery;
    }
  /**
   * A pseudo-request that `connect` waits for. It is never sent, and succeeds after the first handshake with
   * a node.
   */
  | { readonly kind: 'connect' };

export function writePayload(operation: Operation): Extract<RequestPayload, { kind: 'write' }> {
  return { kind: 'write', operation: encodeOperation(operation), scope: writeScopeOf(operation) };
}

/** Returns the request that asks for the outcome of a write. */
export function resolvePayload(write: WriteId): RequestPayload {
  return { kind: 'repeat', operation: encodeOperation({ type: 'resolve', ...write }), resolves: write };
}

/** Returns the name of the request's operation or query, for monitoring. */
export function operationNameOf(payload: RequestPayload): string {
  if (payload.kind === 'connect') return 'connect';
  if (payload.kind !== 'read') return nameOfOperation(payload.operation);
  const query = payload.query.type === 'historical' ? payload.query.read : payload.query;
  return query.type === 'scan' && query.countOnly ? 'count' : query.type;
}

/** An upper bound of a message's size in bytes, not counting its operation or keys. */
const MESSAGE_OVERHEAD_BYTES = 64;
const KEY_OVERHEAD_BYTES = 5;

/** Returns an upper bound of the request's size in a frame, in bytes. */
export function payloadSizeUpperBound(payload: RequestPayload): number {
  if (payload.kind === 'connect') return 0;
  if (payload.kind === 'read') return MESSAGE_OVERHEAD_BYTES + bytesOfQuery(payload.query);
  return writeSizeUpperBound(payload.operation);
}

export function writeSizeUpperBound(operation: Bytes): number {
  return MESSAGE_OVERHEAD_BYTES + operation.length;
}

function bytesOfQuery(query: AnyQuery): number {
  if (isMetadata(query)) return variableBytesOf(query);
  if (query.type === 'txn') return encodeOperation(query).length;
  if (query.type === 'historical') return bytesOfQuery(query.read);
  if (query.type === 'scan') return query.range.start.length + (query.range.end?.length ?? 0);
  return query.keys.reduce((bytes, key) => bytes + KEY_OVERHEAD_BYTES + key.length, 0);
}

/** Writes and linearizable reads need the leader. Any node can serve other reads. */
export function needsLeader(payload: RequestPayload): boolean {
  return payload.kind === 'read' ? isLinearizable(payload.level) : payload.kind !== 'connect';
}

/**
 * Whether the request is exempt from the normal overload check, as deletions and lease operations are.
 * Without the exemption, a busy application could not renew or release its locks.
 */
export function bypassesOverloadCheck(payload: RequestPayload): boolean {
  return payload.kind === 'connect' || (payload.kind !== 'read' && !isSheddable(payload.operation));
}

/**
 * Whether the request renews a lease or session, or opens a session. Such a request is sent before all
 * others, even on a connection that is full.
 */
export function isKeepAliveRequest(payload: RequestPayload): boolean {
  return payload.kind === 'repeat' && isRenewalOrSessionOpen(payload.operation);
}

/**
 * Whether the request is a worker's `queueTake`. It carries job outcomes, so it is sent ahead of ordinary
 * requests. The worker itself takes care not to claim new jobs ahead of a backlog.
 */
export function isWorkerRequest(payload: RequestPayload): boolean {
  return payload.kind === 'repeat' && peekOperationType(payload.operation) === 'queueTake';
}

/** Whether the request renews a lease or session. The leader may hold it back to batch it with others. */
export function isRenewalRequest(payload: RequestPayload): boolean {
  return payload.kind === 'repeat' && isRenewal(payload.operation);
}

export function isWrite({ payload }: { readonly payload: RequestPayload }): boolean {
  return 'operation' in payload;
}
