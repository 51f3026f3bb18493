/**
 * Classifies encoded writes by their lane (ops/spec.ts): which writes nodes and clients may refuse under overload, and
 * which have priority.
 *
 * Renewals have an in-flight limit of their own, as large as the limit for all other requests (`keepsAlive`).
 *
 * A write of the `normal` lane, such as a delete, is processed before other clients' waiting puts. It keeps its
 * place in the queue if it deletes many keys, or if the same follower forwarded both it and those puts. The writes of
 * one client always stay in order: a put followed by a delete of the same key must leave the key deleted.
 */
import type { Bytes } from '../../kv/contract/operation.ts';
import { specOf } from './header.ts';

export function isDeferrable(operation: Bytes): boolean {
  return specOf(operation)?.lane === 'sheddable';
}

export function isRenewal(operation: Bytes): boolean {
  return specOf(operation)?.lane === 'renewal';
}

/**
 * Whether the operation renews leases or sessions, or opens a session. Such requests have a separate in-flight limit on
 * each connection, so a client with many slow requests still keeps its leases.
 */
export function keepsAlive(operation: Bytes): boolean {
  return isRenewal(operation) || specOf(operation)?.lane === 'keepAlive';
}

/**
 * Whether the operation removes expired leases or sessions. The leader must propose all pending renewals before such an
 * operation, so that a renewed lease or session does not expire.
 */
export function isExpiry(operation: Bytes): boolean {
  return specOf(operation)?.lane === 'expiry';
}
