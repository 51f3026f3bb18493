/**
 * Classifies encoded writes by their priority (ops/spec.ts): which writes nodes and clients may reject under
 * overload, and which go first.
 *
 * Renewals have an in-flight limit of their own, as large as the limit for all other requests
 * (`isRenewalOrSessionOpen`).
 *
 * A write of the `normal` priority, such as a delete, is processed before other clients' waiting puts. It
 * keeps its place in the queue if it deletes many keys, or if the same follower forwarded both it and those
 * puts. It does not overtake the writes of its own connection, which may be its predecessors.
 */
import type { Bytes } from '../../kv/contract/operation-and-query-types.ts';
import { peekOperationSpec } from './header.ts';

export function isSheddable(operation: Bytes): boolean {
  return peekOperationSpec(operation)?.priority === 'sheddable';
}

export function isRenewal(operation: Bytes): boolean {
  return peekOperationSpec(operation)?.priority === 'renewal';
}

/** A renewal is urgent if its holder has no more than this time left, which is enough for a failover. */
export const URGENT_RENEWAL_MS = 2_000;
const RENEWAL_DELAY_FRACTION = 1 / 8;
const MAX_RENEWAL_DELAY_MS = 500;

/**
 * Returns how long the leader may hold a renewal back in order to batch it, in whole milliseconds. `leftMs`
 * is the real time until its lease or its request times out. Clients use the same rule to tell a held renewal
 * from a silent node.
 */
export function maxRenewalDelayMs(leftMs: number): number {
  const delayMs = Math.floor((leftMs - URGENT_RENEWAL_MS) * RENEWAL_DELAY_FRACTION);
  return Math.max(0, Math.min(delayMs, MAX_RENEWAL_DELAY_MS));
}

/**
 * Whether the operation renews leases or sessions, or opens a session. Such requests have a separate
 * in-flight limit on each connection, so a client with many slow requests still keeps its leases.
 */
export function isRenewalOrSessionOpen(operation: Bytes): boolean {
  return isRenewal(operation) || peekOperationSpec(operation)?.priority === 'keepAlive';
}

/**
 * Whether the operation removes expired leases or sessions. The leader must propose all pending renewals
 * before such an operation, so that a renewed lease or session does not expire.
 */
export function isExpiry(operation: Bytes): boolean {
  return peekOperationSpec(operation)?.priority === 'expiry';
}
