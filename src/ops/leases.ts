/**
 * Operations on leases. When a lease expires or is revoked, its keys are deleted.
 *
 * A lease's deadline is in cluster time (the timestamps of log entries), so it is the same on all nodes. A
 * lease outlives its deadline until the leader commits a `leaseExpire` operation for it. Until then, a
 * renewal still keeps the lease alive.
 */
import { defineOp } from './spec.ts';

/** Creates a lease. If `id` is 0n, the state machine derives an id from the request's position in the log. */
export const leaseGrant = defineOp({
  tag: 11,
  since: 3,
  priority: 'normal',
  permission: 'writer',
  request: {
    id: 'int64',
    ttlMs: 'ttlMs',
    /**
     * If set, the permissions to the lease's keys decide who may use it, as in etcd. Otherwise only its owner
     * may.
     */
    shared: 'shared',
  },
  response: { lease: 'int64', ttlMs: 'count' },
});

export const leaseRenew = defineOp({
  tag: 12,
  since: 3,
  priority: 'renewal',
  permission: 'owner',
  request: { ids: 'renewedIds' },
  /**
   * `ttlsMs` has the remaining time of each lease, in the order of the request; 0 for a lease that does not
   * exist.
   */
  response: { ttlsMs: 'counts' },
});

/**
 * Removes the lease and deletes all its keys in one revision, in key order. If the lease has no keys, no
 * revision is created.
 */
export const leaseRevoke = defineOp({
  tag: 13,
  since: 3,
  priority: 'normal',
  permission: 'owner',
  deletesUnnamedKeys: true,
  request: { id: 'int64' },
  response: { deleted: 'count' },
});

/**
 * Removes each lease in `ids` whose deadline has passed. The keys of each lease are deleted in a separate
 * revision. `term` is the term of the leader that proposed the operation. The operation does nothing if its
 * log entry has a different term, so an expiry that was decided in one term cannot be appended in another.
 */
export const leaseExpire = defineOp({
  tag: 14,
  since: 3,
  priority: 'expiry',
  permission: 'leader',
  deletesUnnamedKeys: true,
  request: { term: 'count', ids: 'ids' },
  /**
   * `expired` lists the leases that were removed. `deleted` is the number of keys that were deleted with
   * them.
   */
  response: { expired: 'ids', deleted: 'count' },
});

/** The limit on leases of a new cluster. Each lease takes about 500 bytes of memory. */
export const DEFAULT_MAX_LEASES = 100_000;
export const MAX_LEASES_HARD_LIMIT = 1_000_000;

/** Sets how many leases the cluster may have. A lower limit revokes no lease; it only rejects new ones. */
export const leaseLimitSet = defineOp({
  tag: 24,
  since: 3,
  priority: 'normal',
  permission: 'admin',
  request: { maxLeases: 'count' },
  response: {},
});
