/** Records, and the ways in which operations refer to them. Keys are bytes and need not be UTF-8. */
export type Bytes = Uint8Array;

/**
 * The version of the whole store. Each operation that changes records increases it by one. An empty store is
 * at 1.
 */
export type Revision = number;

/**
 * A key with its value and metadata. `version` counts the puts since creation; `lease` is 0n without a lease.
 */
export interface KvRecord {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly version: number;
  readonly lease: bigint;
  /**
   * When the record is due to expire (expiry.ts), in which case it has no lease. A stored record has it on
   * one of the clocks of kv/tables/deadline-clocks.ts, and a client gets it in cluster time.
   */
  readonly deadlineMs?: number;
  /**
   * The time until `deadlineMs` when the record was read. Only the records of responses and watch events have
   * it.
   */
  readonly remainingMs?: number;
}

/** What removes a record, apart from a delete: its lease or its deadline, but not both. */
export type KeyLifetime = Pick<KvRecord, 'lease' | 'deadlineMs'>;

/** The value of `lease` in a record that is not attached to any lease. */
export const NO_LEASE = 0n;

/**
 * A single key or a range of keys. If `end` is null, it is the single key `start`. Otherwise it is the range
 * [start, end), and an empty `end` means that the range has no upper bound.
 */
export interface KeyRange {
  readonly start: Bytes;
  readonly end: Bytes | null;
}

/**
 * A precondition of a write, checked when the write is applied. A `revision` or `version` condition always
 * fails if the key does not exist, even if it compares with 0. Use `absent` to test for a missing key.
 */
export type Condition =
  | { readonly type: 'absent' }
  | { readonly type: 'present' }
  | { readonly type: 'revision'; readonly modRevision: Revision }
  | { readonly type: 'version'; readonly version: number };

/**
 * A fencing token sent with a write, and the lock that the token belongs to. The token is valid while it
 * equals the create revision of the first key in the lock's wait queue. `waitQueue` is the key prefix of that
 * queue.
 */
export interface Fence {
  /** The key prefix of the lock's wait queue; never empty. */
  readonly waitQueue: Bytes;
  readonly token: Revision;
}

/**
 * A transaction's comparison of one key, or of every key in a range. Values are compared byte by byte. As in
 * etcd, a missing key has version, revisions and lease 0, and every comparison of its value is false, even
 * `!=`.
 */
export interface Compare {
  readonly target: KeyRange;
  readonly operator: '=' | '!=' | '<' | '>';
  readonly operand: Operand;
}

export type Operand =
  | { readonly type: 'value'; readonly value: Bytes }
  | { readonly type: 'version' | 'createRevision' | 'modRevision'; readonly number: number }
  | { readonly type: 'lease'; readonly lease: bigint }
  /**
   * The number of keys in the target. Unlike the fields of the remaining keys, it shows that a key was
   * deleted.
   */
  | { readonly type: 'count'; readonly number: number };

/** Returns how many ordinary keys take about as much CPU time and heap memory as one key of this length. */
export function keyWeight(keyBytes: number): number {
  return Math.ceil(keyBytes / 256);
}
