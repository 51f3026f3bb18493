import type { AnyQuery, Bytes, Revision, WantedLevel } from '../../../wire/messages/client-protocol.ts';
import { nameOfOperation } from '../../../wire/operations/header.ts';
import { encodeOperation } from '../../../wire/operations/operation-codec.ts';
import { isDeferrable, keepsAlive } from '../../../wire/operations/write-priority.ts';
import { isLinearizable } from '../../../wire/messages/read-level.ts';

/** What a request asks for. The kind decides how the request is routed and whether it may be repeated. */
export type Work =
  | { readonly kind: 'write'; readonly operation: Bytes }
  /** An idempotent write, such as a lease renewal. It needs no session, because applying it twice is harmless. */
  | { readonly kind: 'repeat'; readonly operation: Bytes }
  | {
      readonly kind: 'read';
      readonly level: WantedLevel;
      readonly minRevision: Revision;
      readonly query: AnyQuery;
    }
  /**
   * A pseudo-request that `connect` waits for. It is never sent, and succeeds after the first handshake with a node.
   */
  | { readonly kind: 'greeting' };

/** Returns the name of the request's operation or query, for monitoring. */
export function nameOfWork(work: Work): string {
  if (work.kind === 'greeting') return 'connect';
  if (work.kind === 'read') return work.query.type;
  return nameOfOperation(work.operation);
}

/** An upper bound of a message's size in bytes, not counting its operation or keys. */
const MESSAGE_OVERHEAD_BYTES = 64;
const KEY_OVERHEAD_BYTES = 5;

/** Returns an upper bound of the request's size in a frame, in bytes. */
export function bytesOf(work: Work): number {
  if (work.kind === 'greeting') return 0;
  const payload = work.kind === 'read' ? bytesOfQuery(work.query) : work.operation.length;
  return MESSAGE_OVERHEAD_BYTES + payload;
}

function bytesOfQuery(query: AnyQuery): number {
  if (query.type === 'leaseInspect' || query.type === 'leaseList' || query.type === 'sessionList') return 0;
  if (query.type === 'fenceVerify') return query.line.length;
  if (query.type === 'fenceList') return query.after?.length ?? 0;
  if (query.type === 'txn') return encodeOperation(query).length;
  if (query.type === 'past') return bytesOfQuery(query.read);
  if (query.type === 'scan') return query.range.start.length + (query.range.end?.length ?? 0);
  return query.keys.reduce((bytes, key) => bytes + KEY_OVERHEAD_BYTES + key.length, 0);
}

/** Writes and linearizable reads need the leader. Any node can answer other reads. */
export function wantsLeader(work: Work): boolean {
  return work.kind === 'read' ? isLinearizable(work.level) : work.kind !== 'greeting';
}

/**
 * Whether the request is exempt from the normal overload check, as deletions and lease operations are. Without the
 * exemption, a busy program could not renew or release its locks.
 */
export function isNeverRefused(work: Work): boolean {
  return work.kind === 'greeting' || (work.kind !== 'read' && !isDeferrable(work.operation));
}

/**
 * Whether the request renews a lease or session, or opens a session. Such a request is sent before all others, even on
 * a connection that is full.
 */
export function isUrgent(work: Work): boolean {
  return work.kind === 'repeat' && keepsAlive(work.operation);
}

export function isWrite({ work }: { readonly work: Work }): boolean {
  return work.kind === 'write' || work.kind === 'repeat';
}
