/**
 * Decides what a client may do with a lease while access rules restrict it.
 *
 *                                  shared lease (etcd's rule)   other lease
 *   see that it exists, its time   every user                   its owner
 *   renew, revoke, attach a key    may write all its keys       its owner
 *   list its keys                  may read all its keys        its owner, if that may read all its keys
 */
import type { KeyRight, Rights } from '../access/rights.ts';
import { type Principal, userNameOf } from '../contract/principal.ts';
import { COST_US, type Meter } from '../cost/meter.ts';
import type { StoredLease } from './lease-table.ts';

export interface LeaseClient {
  readonly principal: Principal;
  /** Null if the client may do everything. */
  readonly rights: Rights | null;
  readonly meter: Meter;
}

/** A lease that was granted without a login counts as shared, because its holder has another principal after a login. */
function countsAsShared({ isShared, owner }: StoredLease): boolean {
  return isShared || userNameOf(owner.principal) === null;
}

export function maySeeLease({ principal, rights }: LeaseClient, lease: StoredLease): boolean {
  return rights === null || principal === lease.owner.principal || countsAsShared(lease);
}

/** The client must be one that may see the lease. */
export function mayUseLease(client: LeaseClient, lease: StoredLease): boolean {
  return !countsAsShared(lease) || hasRightToAllKeys(client, 'write', lease);
}

/** Examines one key for each granted range that has keys of the lease, so a renewal does not cost more with more keys. */
export function hasRightToAllKeys(
  { rights, meter }: LeaseClient,
  right: KeyRight,
  { keys }: StoredLease,
): boolean {
  if (rights === null) return true;
  for (let start: string | null = ''; start !== null; ) {
    const [key] = keys.keys({ start, end: null }, 1);
    if (key === undefined) break;
    meter.charge(COST_US.row);
    start = rights.endOfGrantAt(right, key);
    if (start === key) return false;
  }
  return true;
}
