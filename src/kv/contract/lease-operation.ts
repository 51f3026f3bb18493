/**
 * Operations on leases. When a lease expires or is revoked, its keys are deleted.
 *
 * A lease's deadline is in cluster time (the timestamps of log entries), so it is the same on all nodes. A lease
 * outlives its deadline until the leader commits a `leaseExpire` operation for it. Until then, a renewal still keeps
 * the lease alive.
 */
import type { Caller } from './caller.ts';
import type { Bytes, Revision } from './record.ts';

export type LeaseOperation =
  /** Creates a lease. If `id` is 0n, the state machine derives an id from the request's position in the log. */
  | { readonly type: 'leaseGrant'; readonly id: bigint; readonly ttlMs: number }
  | { readonly type: 'leaseRenew'; readonly ids: readonly bigint[] }
  /**
   * Removes the lease and deletes all its keys in one revision, in key order. If the lease has no keys, no revision is
   * created.
   */
  | { readonly type: 'leaseRevoke'; readonly id: bigint }
  /**
   * Removes each lease in `ids` whose deadline has passed. The keys of each lease are deleted in a separate revision.
   * `term` is the term of the leader that proposed the operation. The operation does nothing if its log entry has a
   * different term, so a deposed leader cannot expire leases.
   */
  | { readonly type: 'leaseExpire'; readonly ids: readonly bigint[]; readonly term: number };

export type LeaseReply =
  | {
      readonly type: 'leaseGrant';
      readonly revision: Revision;
      readonly lease: bigint;
      readonly ttlMs: number;
    }
  /** `ttlsMs` has the remaining time of each lease, in the order of the request; 0 for a lease that does not exist. */
  | { readonly type: 'leaseRenew'; readonly revision: Revision; readonly ttlsMs: readonly number[] }
  | { readonly type: 'leaseRevoke'; readonly revision: Revision; readonly deleted: number }
  /** `expired` lists the leases that were removed. `deleted` is the number of keys that were deleted with them. */
  | {
      readonly type: 'leaseExpire';
      readonly revision: Revision;
      readonly expired: readonly bigint[];
      readonly deleted: number;
    };

export type LeaseQuery =
  | { readonly type: 'leaseInspect'; readonly id: bigint }
  /**
   * Lists the leases whose ids are greater than `after`; pass null to get the first page. Returns at most `limit`
   * leases, or a full page if `limit` is 0.
   */
  | { readonly type: 'leaseList'; readonly after: bigint | null; readonly limit: number };

export type LeaseResult =
  /** `lease` is null if there is no such lease. `keys` is the first page of the lease's keys, in key order. */
  | { readonly type: 'leaseInspect'; readonly lease: LeaseInfo | null; readonly keys: readonly Bytes[] }
  | { readonly type: 'leaseList'; readonly leases: readonly LeaseInfo[]; readonly more: boolean };

export interface LeaseInfo {
  readonly id: bigint;
  /** The identity of the client that the lease was granted to. */
  readonly caller: Caller;
  readonly ttlMs: number;
  /**
   * Time until the lease's deadline, as of the last applied log entry. 0 means that the lease is about to expire,
   * although a renewal may still save it.
   */
  readonly remainingMs: number;
  readonly keyCount: number;
}

/** The value of `lease` in a record that is not attached to any lease. */
export const NO_LEASE = 0n;
