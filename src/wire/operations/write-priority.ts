/**
 * Decides which writes nodes and clients refuse under overload, and which have priority. Writes that increase the
 * amount of data can wait. Writes that free something or keep something alive cannot.
 *
 *   put, increment, txn                       may be refused   in the order of the client's requests
 *   delete, leases, fences, sessions, compact never refused    in the order of the client's requests
 *   renewals of leases and sessions           never refused    before everything else
 *
 * Renewals have an in-flight limit of their own, as large as the limit for all other requests (`keepsAlive`).
 *
 * A write that is never refused is handled before the puts of other clients, unless both came through the same follower
 * or the write deletes many keys. It never overtakes earlier writes of its own client: if a program puts a key and then
 * deletes it without waiting in between, the key must be gone at the end.
 */
import type { Bytes } from '../../kv/contract/operation.ts';
import { kindOf } from './acknowledged-operation.ts';
import { KIND } from './operation-kinds.ts';

const DEFERRABLE: ReadonlySet<number | undefined> = new Set([KIND.put, KIND.increment, KIND.txn]);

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

/** Whether the operation ends expired leases or sessions. The leader must propose pending renewals before it. */
export function isExpiry(operation: Bytes): boolean {
  const kind = kindOf(operation);
  return kind === KIND.leaseExpire || kind === KIND.sessionExpire;
}
