/** The queries about leases, fences, sessions and the history of a key, and their results. */
import type { Bytes, Fence, Revision } from '../../ops/records.ts';
import type { Principal } from './principal.ts';

export type LeaseQuery =
  /** Returns a lease with one page of its keys: those that are greater than `after`, or the first if that is null. */
  | { readonly type: 'leaseInspect'; readonly id: bigint; readonly after: Bytes | null }
  /**
   * Lists the leases whose ids are greater than `after`; pass null to get the first page. Returns at most `limit`
   * leases, or a full page if `limit` is 0.
   */
  | { readonly type: 'leaseList'; readonly after: bigint | null; readonly limit: number }
  | { readonly type: 'leaseLimit' };

export type LeaseResult =
  /**
   * `lease` is null if there is no such lease. `keys` is a page of the lease's keys, in key order. If the client may not
   * read all keys of the lease, `keys` is null and `keyCount` is 0.
   */
  | {
      readonly type: 'leaseInspect';
      readonly lease: LeaseInfo | null;
      readonly keys: readonly Bytes[] | null;
    }
  | { readonly type: 'leaseList'; readonly leases: readonly LeaseInfo[]; readonly more: boolean }
  | { readonly type: 'leaseLimit'; readonly maxLeases: number; readonly leaseCount: number };

export interface LeaseInfo {
  readonly id: bigint;
  /** The identity of the client that the lease was granted to; `node` if that is unknown or hidden. */
  readonly principal: Principal;
  readonly ttlMs: number;
  /**
   * Time until the lease's deadline, as of the last applied log entry. 0 means that the lease is about to expire,
   * although a renewal may still save it.
   */
  readonly remainingMs: number;
  readonly keyCount: number;
}

export interface FencedPrefix {
  readonly prefix: Bytes;
  /**
   * Identifies the lock whose fencing token is required for writes under `prefix`. A lock is a wait queue of keys, and
   * `waitQueue` is their common prefix. Neither `waitQueue` nor `prefix` may start with the other. Otherwise a client
   * could need the lock's token to add its own key to the queue.
   */
  readonly waitQueue: Bytes;
}

/** A key prefix whose writes need a fencing token, together with the client identity that set this requirement. */
export interface FencedPrefixWithCreator extends FencedPrefix {
  readonly principal: Principal;
}

export type FenceQuery =
  | ({ readonly type: 'fenceVerify' } & Fence)
  /** Lists, in key order, the fenced prefixes that sort after `after`. Pass null to get the first page. */
  | { readonly type: 'fenceList'; readonly after: Bytes | null };

export type FenceResult =
  /**
   * `holds` is true if the given fencing token is valid. `current` is the lock holder's token; null if the lock is
   * free.
   */
  | { readonly type: 'fenceVerify'; readonly holds: boolean; readonly current: Revision | null }
  | {
      readonly type: 'fenceList';
      readonly fences: readonly FencedPrefixWithCreator[];
      readonly more: boolean;
    };

/**
 * Lists the sessions whose public numbers are greater than `after`; pass null to get the first page. Returns at most
 * `limit` sessions, or a full page if `limit` is 0.
 */
export interface SessionQuery {
  readonly type: 'sessionList';
  readonly after: bigint | null;
  readonly limit: number;
}

export interface SessionResult {
  readonly type: 'sessionList';
  readonly sessions: readonly SessionInfo[];
  readonly more: boolean;
}

export interface SessionInfo {
  /** The session's public number. The secret id is never listed. */
  readonly id: bigint;
  /** The identity of the client that opened the session. */
  readonly principal: Principal;
  readonly ttlMs: number;
  /**
   * Time until the session's deadline, as of the last applied log entry. 0 means that the session is about to expire,
   * although a renewal may still save it.
   */
  readonly remainingMs: number;
  /** Number of responses that the session stores because the client has not acknowledged them yet. */
  readonly responseCount: number;
  readonly responseBytes: number;
}

/**
 * Lists the revisions at which to read `key` in order to get each of its versions, newest first. `maxRevision` leaves out
 * later versions, unless it is 0. Returns at most `limit` revisions, or a full page if `limit` is 0.
 */
export interface KeyHistoryQuery {
  readonly type: 'keyHistory';
  readonly key: Bytes;
  readonly maxRevision: Revision;
  readonly limit: number;
}

export interface KeyHistoryResult {
  readonly type: 'keyHistory';
  /**
   * The revisions that put or deleted the key. For a put that is older than `compactRevision` and can still be read, the
   * list has the oldest readable revision instead.
   */
  readonly revisions: readonly Revision[];
  readonly more: boolean;
  readonly compactRevision: Revision;
}
