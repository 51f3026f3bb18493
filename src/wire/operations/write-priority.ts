/**
 * Classifies encoded writes by their priority (ops/spec.ts): which writes nodes and clients may reject under overload,
 * and which go first.
 *
 * Renewals have an in-flight limit of their own, as large as the limit for all other requests
 * (`isRenewalOrSessionOpen`).
 *
 * A write of the `normal` priority, such as a delete, is processed before other clients' waiting puts. It keeps its
 * place in the queue if it deletes many keys, or if the same follower forwarded both it and those puts. The writes of
 * one client always stay in order: a put followed by a delete of the same key must leave the key deleted.
 */
import type { Bytes } from '../../kv/contract/operation-and-query-types.ts';
import { peekOperationSpec } from './header.ts';

export function isSheddable(operation: Bytes): boolean {
  return peekOperationSpec(operation)?.priority === 'sheddable';
}

export function isRenewal(operation: Bytes): boolean {
  return peekOperationSpec(operation)?.priority === 'renewal';
}

/**
 * Whether the operation renews leases or sessions, or opens a session. Such requests have a separate in-flight limit on
 * each connection, so a client with many slow requests still keeps its leases.
 */
export function isRenewalOrSessionOpen(operation: Bytes): boolean {
  return isRenewal(operation) || peekOperationSpec(operation)?.priority === 'keepAlive';
}

/**
 * Whether the operation removes expired leases or sessions. The leader must propose all pending renewals before such an
 * operation, so that a renewed lease or session does not expire.
 */
export function isExpiry(operation: Bytes): boolean {
  return peekOperationSpec(operation)?.priority === 'expiry';
}
