/**
 * Operations on leases. The keys of a lease are deleted when the lease ends. Its deadline is a cluster time, set by the
 * grant or the last renewal, so it is the same on all nodes. A lease whose deadline has passed survives if its renewal
 * is applied before its `leaseExpire`.
 */
import type { Caller } from './caller.ts';
import type { Bytes, Revision } from './record.ts';

export type LeaseOperation =
  /** Creates a lease. If `id` is 0n, the state machine derives an id from the request's position in the log. */
  | { readonly type: 'leaseGrant'; readonly id: bigint; readonly ttlMs: number }
  | { readonly type: 'leaseRenew'; readonly ids: readonly bigint[] }
  /**
   * Removes the lease and deletes its keys, in key order and as one revision. A lease without keys uses no revision.
   */
  | { readonly type: 'leaseRevoke'; readonly id: bigint }
  /**
   * Ends those of the leases `ids` whose deadline has passed, each in a revision of its own. `term` is the term of the
   * proposing leader. In an entry of another term the operation does nothing, so a former leader cannot end leases.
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
  /** `expired` lists the leases that ended, and `deleted` counts their keys. */
  | {
      readonly type: 'leaseExpire';
      readonly revision: Revision;
      readonly expired: readonly bigint[];
      readonly deleted: number;
    };

export type LeaseQuery =
  | { readonly type: 'leaseInspect'; readonly id: bigint }
  /** Lists leases with ids above `after`; null for the first page. At most `limit`; 0 for as many as a page holds. */
  | { readonly type: 'leaseList'; readonly after: bigint | null; readonly limit: number };

export type LeaseResult =
  /** `lease` is null if there is no such lease. `keys` is the first page of the lease's keys, in key order. */
  | { readonly type: 'leaseInspect'; readonly lease: LeaseInfo | null; readonly keys: readonly Bytes[] }
  | { readonly type: 'leaseList'; readonly leases: readonly LeaseInfo[]; readonly more: boolean };

export interface LeaseInfo {
  readonly id: bigint;
  /** The caller that the lease was granted to. */
  readonly caller: Caller;
  readonly ttlMs: number;
  /** Time until the deadline, by the last applied cluster time. At 0 the lease ends unless it is renewed first. */
  readonly remainingMs: number;
  readonly keyCount: number;
}

/** The value of `lease` in a record that is not attached to any lease. */
export const NO_LEASE = 0n;
