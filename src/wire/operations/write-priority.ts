/**
 * Classifies writes for handling overload: which writes nodes and clients may refuse, and which have priority. A write
 * that adds data can be retried later. A write that frees something or keeps something alive must get through.
 *
 *   write                                       under overload   processed
 *   put, increment, txn                         may be refused   in the order of the client's requests
 *   delete, leases, fences, sessions, compact   never refused    in the order of the client's requests
 *   renewals of leases and sessions             never refused    before everything else
 *
 * Renewals have an in-flight limit of their own, as large as the limit for all other requests (`keepsAlive`).
 *
 * A write in the table's second row, such as a delete, is processed before other clients' waiting puts. It keeps its
 * place in the queue if it deletes many keys, or if the same follower forwarded both it and those puts. The writes of
 * one client always stay in order: a put followed by a delete of the same key must leave the key deleted.
 */
import type { Bytes } from '../../kv/contract/operation.ts';
import { kindOf } from './acknowledged-operation.ts';
import { KIND, kindsWith } from './operation-kinds.ts';

const DEFERRABLE = kindsWith('isDeferrable');

export function isDeferrable(operation: Bytes): boolean {
  return DEFERRABLE.has(kindOf(operation));
}

export function isRenewal(operation: Bytes): boolean {
  const kind = kindOf(operation);
  return kind === KIND.leaseRenew || kind === KIND.sessionRenew;
}

/**
 * Whether the operation renews leases or sessions, or opens a session. Such requests have a separate in-flight limit on
 * each connection, so a client with many slow requests still keeps its leases.
 */
export function keepsAlive(operation: Bytes): boolean {
  return isRenewal(operation) || kindOf(operation) === KIND.sessionOpen;
}

/**
 * Whether the operation removes expired leases or sessions. The leader must propose all pending renewals before such an
 * operation, so that a renewed lease or session does not expire.
 */
export function isExpiry(operation: Bytes): boolean {
  const kind = kindOf(operation);
  return kind === KIND.leaseExpire || kind === KIND.sessionExpire;
}
