/**
 * Decides what a client may do with a lease while access rules restrict it.
 *
 *                                  shared lease (etcd's rule)   other lease
 *   see that it exists, its time   every user                   its owner
 *   renew, revoke, attach a key    may write all its keys       its owner
 *   list its keys                  may read all its keys        its owner, if that may read all its keys
 */
import type { KeyPermission, Permissions } from '../access/permissions.ts';
import { type Principal, userNameOf } from '../contract/principal.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import type { StoredLease } from './lease-table.ts';

export interface LeaseClient {
  readonly principal: Principal;
  /** Null if the client may do everything. */
  readonly permissions: Permissions | null;
  readonly meter: WorkMeter;
}

/**
 * A lease that was granted without a login counts as shared, because its holder has another principal after a
 * login.
 */
function countsAsShared({ isShared, owner }: StoredLease): boolean {
  return isShared || userNameOf(owner.principal) === null;
}

export function canViewLease({ principal, permissions }: LeaseClient, lease: StoredLease): boolean {
  return permissions === null || principal === lease.owner.principal || countsAsShared(lease);
}

/** The client must be one that may see the lease. */
export function canUseLease(client: LeaseClient, lease: StoredLease): boolean {
  return !countsAsShared(lease) || hasPermissionToAllKeys(client, 'write', lease);
}

/**
 * Examines one key for each granted range that has keys of the lease, so a renewal does not cost more with
 * more keys.
 */
export function hasPermissionToAllKeys(
  { permissions, meter }: LeaseClient,
  permission: KeyPermission,
  { keys }: StoredLease,
): boolean {
  if (permissions === null) return true;
  for (let start: string | null = ''; start !== null;) {
    const [key] = keys.keys({ start, end: null }, 1);
    if (key === undefined) break;
    meter.charge(COST_US.row);
    start = permissions.endOfGrantAt(permission, key);
    if (start === key) return false;
  }
  return true;
}
