/** The operations and queries of the state machine, and their replies. Keys are bytes and need not be UTF-8. */
import type { Caller } from './caller.ts';
import type { Fence, FenceOperation, FenceQuery, FenceReply, FenceResult } from './fence-operation.ts';
import type { LeaseOperation, LeaseQuery, LeaseReply, LeaseResult } from './lease-operation.ts';
import type { Bytes, KeyRange, KvRecord, Revision } from './record.ts';
import type {
  SessionFailure,
  SessionOperation,
  SessionQuery,
  SessionReply,
  SessionResult,
} from './session-operation.ts';

export type * from './fence-operation.ts';
export type * from './lease-operation.ts';
export type * from './record.ts';
export type * from './session-operation.ts';

export type Operation = DataOperation | SessionOperation;

/** All operations except those on sessions: they change records, history, leases or fenced prefixes. */
export type DataOperation =
  | WriteOperation
  | TxnOperation
  | CompactOperation
  | LeaseOperation
  | FenceOperation;

export type WriteOperation = PutOperation | DeleteOperation | IncrementOperation;

/**
 * A precondition of a write, checked when the write is applied. A `revision` or `version` condition always fails if the
 * key does not exist, even if it compares with 0. Use `absent` to test for a missing key.
 */
export type Condition =
  | { readonly type: 'absent' }
  | { readonly type: 'present' }
  | { readonly type: 'revision'; readonly modRevision: Revision }
  | { readonly type: 'version'; readonly version: number };

/**
 * A write may carry a fencing token. Such a write takes effect only if the token is the current lock holder's token.
 */
interface Fenced {
  readonly fence?: Fence;
}

export interface PutOperation extends Fenced {
  readonly type: 'put';
  readonly key: Bytes;
  /**
   * If set, the put appends its revision to the key as 16 digits, like a sequential node in ZooKeeper. The resulting
   * key is always new, so such a put must not have conditions.
   */
  readonly ticket?: true;
  /** The new value, or `keep` to leave the current value unchanged. With `keep` the key must exist. */
  readonly value: Bytes | 'keep';
  readonly conditions: readonly Condition[];
  readonly returnPrevious: boolean;
  /**
   * The lease to attach the key to, or `keep` to leave its current lease. If omitted, the key is detached from any
   * lease, as in etcd.
   */
  readonly lease?: bigint | 'keep';
}

export interface DeleteOperation extends Fenced {
  readonly type: 'delete';
  readonly target: KeyRange;
  /** Allowed only if `target` is a single key. A range delete with conditions is refused before it enters the log. */
  readonly conditions: readonly Condition[];
  readonly returnPrevious: boolean;
}

/** Adds to a counter. A missing key counts as 0 and is created, even if `by` is 0. An existing key keeps its lease. */
export interface IncrementOperation extends Fenced {
  readonly type: 'increment';
  readonly key: Bytes;
  /** The amount to add, a signed 64-bit integer. */
  readonly by: bigint;
}

/**
 * Discards the history before `revision`, which becomes the oldest readable revision. Compaction creates no revision.
 * It fails if history was already compacted to `revision` or further, as in etcd. The highest allowed value is the
 * current revision plus one, which discards all history and leaves only the current state readable.
 */
export interface CompactOperation {
  readonly type: 'compact';
  readonly revision: Revision;
}

/**
 * A transaction: evaluates comparisons, then atomically executes one of two lists of steps as one revision. All
 * comparisons, including those of nested transactions, are evaluated before the first step. Each step sees the effects
 * of the earlier steps. If a step fails, all steps are undone. A transaction may change each key only once
 * (wire/operations/txn-check.ts).
 */
export interface Txn<Step> {
  readonly type: 'txn';
  /** The comparisons. If all of them hold, the steps in `do` are executed; otherwise the steps in `otherwise`. */
  readonly when: readonly Compare[];
  readonly do: readonly Step[];
  readonly otherwise: readonly Step[];
}

export type TxnOperation = Txn<TxnStep>;
export type TxnStep = WriteOperation | Read | TxnOperation;

/** A transaction that only reads is a query and does not enter the log. */
export type ReadTxn = Txn<ReadStep>;
export type ReadStep = Read | ReadTxn;

/**
 * A transaction's comparison of one key, or of every key in a range. Values are compared byte by byte. As in etcd, a
 * missing key has version, revisions and lease 0, and every comparison of its value is false, even `!=`.
 */
export interface Compare {
  readonly target: KeyRange;
  readonly operator: '=' | '!=' | '<' | '>';
  readonly operand: Operand;
}

export type Operand =
  | { readonly type: 'value'; readonly value: Bytes }
  | { readonly type: 'version' | 'createRevision' | 'modRevision'; readonly number: number }
  | { readonly type: 'lease'; readonly lease: bigint };

/**
 * The reply to an applied operation. `revision` is the revision of the change, or the current one if nothing changed.
 */
export type Reply =
  | WriteReply
  | TxnReply
  /** `floor` is the oldest revision that can be read. */
  | { readonly type: 'compact'; readonly revision: Revision; readonly floor: Revision }
  | LeaseReply
  | FenceReply
  | SessionReply
  | ResolveReply
  | FailureReply;

export interface ResolveReply {
  readonly type: 'resolve';
  /** The store's current revision. */
  readonly revision: Revision;
  readonly resolution: Resolution;
}

export type Resolution = { readonly type: 'applied'; readonly reply: Reply } | { readonly type: 'never' };

export type WriteReply =
  | { readonly type: 'put'; readonly revision: Revision; readonly previous: KvRecord | null }
  | {
      readonly type: 'delete';
      readonly revision: Revision;
      readonly deleted: number;
      readonly previous: readonly KvRecord[];
    }
  | { readonly type: 'increment'; readonly revision: Revision; readonly value: bigint };

export interface TxnReply {
  readonly type: 'txn';
  readonly revision: Revision;
  /** Whether all comparisons of the transaction were true, so that its `do` branch was executed. */
  readonly succeeded: boolean;
  /** One result for each executed step. */
  readonly results: readonly StepResult[];
}

export type StepResult = WriteReply | ReadResult | TxnReply;

export interface FailureReply {
  readonly type: 'failure';
  readonly revision: Revision;
  readonly failure: Failure;
}

/** Why an operation had no effect, or why a read is not possible. Every node computes the same failure. */
export type Failure =
  | StepFailure
  | SessionFailure
  | { readonly code: 'LEASE_EXISTS'; readonly lease: bigint }
  | QuotaFailure
  /** A step of a transaction failed, so no step took effect. `at` is the step's path, such as `do[1].otherwise[0]`. */
  | { readonly code: 'TXN_FAILED'; readonly at: string; readonly cause: StepFailure };

/** The client has used up its quota of sessions, leases or fenced prefixes (caller-shares.ts). */
export type QuotaFailure = TooMany<'TOO_MANY_SESSIONS' | 'TOO_MANY_LEASES' | 'TOO_MANY_FENCES'>;

type TooMany<Code extends string> = Code extends string
  ? {
      readonly code: Code;
      readonly caller: Caller;
      /** How many sessions, leases or fenced prefixes (depending on `code`) this client already has. */
      readonly own: number;
      readonly free: number;
      /** The maximum number of sessions, leases or fenced prefixes (depending on `code`) for all clients together. */
      readonly limit: number;
    }
  : never;

export type StepFailure =
  /** A condition of the write was false. `current` is the key's current record; null if the key does not exist. */
  | { readonly code: 'CONFLICT'; readonly current: KvRecord | null }
  /** The write's fencing token is missing or stale. `current` is the lock holder's token; null without a holder. */
  | { readonly code: 'FENCED'; readonly current: Revision | null }
  | { readonly code: 'NOT_A_COUNTER' }
  | { readonly code: 'COUNTER_OVERFLOW'; readonly value: bigint }
  /** The requested revision was removed by compaction. `floor` is the oldest revision that can still be read. */
  | { readonly code: 'COMPACTED'; readonly floor: Revision }
  /** The requested revision does not exist yet. `revision` is the store's current revision. */
  | { readonly code: 'FUTURE_REVISION'; readonly revision: Revision }
  | { readonly code: 'LEASE_NOT_FOUND'; readonly lease: bigint }
  /** A step of a transaction changes a key that an earlier step has already changed. */
  | { readonly code: 'DUPLICATE_KEY' }
  /** The records in the result exceed the size limit for one reply, which is `limit` bytes. */
  | { readonly code: 'RESULT_TOO_LARGE'; readonly limit: number };

export type Query = Read | ReadTxn;
/** Every query that a node answers. */
export type AnyQuery = Query | FactQuery;
export type AnyQueryResult = QueryResult | FactResult;
/** Queries about leases, fences and sessions. */
export type FactQuery = LeaseQuery | FenceQuery | SessionQuery;
export type FactResult = LeaseResult | FenceResult | SessionResult;

export type Read = GetQuery | ScanQuery | PastQuery;

/** Reads several keys at one revision. The result has a record or null for each key, in the order of `keys`. */
export interface GetQuery {
  readonly type: 'get';
  readonly keys: readonly Bytes[];
}

export interface ScanQuery {
  readonly type: 'scan';
  readonly range: KeyRange;
  /** Maximum number of records to return; 0 for as many as a page holds. */
  readonly limit: number;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  /** If true, the scan returns only the number of keys in the range, and no records. */
  readonly countOnly: boolean;
}

/**
 * A get or scan at an earlier revision. Revision 0 means the current revision. For a consistent paginated scan, request
 * every page at the revision of the first page.
 */
export interface PastQuery {
  readonly type: 'past';
  readonly revision: Revision;
  readonly read: GetQuery | ScanQuery;
  /**
   * If set, the read treats a record as absent unless its create and modification revisions are within these bounds.
   */
  readonly filter?: RevisionFilter | undefined;
}

/** Inclusive bounds for a record's `modRevision` and `createRevision`. 0 means unbounded. */
export interface RevisionFilter {
  readonly minModRevision: Revision;
  readonly maxModRevision: Revision;
  readonly minCreateRevision: Revision;
  readonly maxCreateRevision: Revision;
}

export type QueryResult = ReadResult | TxnReply | { readonly type: 'failure'; readonly failure: Failure };
export type ReadResult = GetResult | ScanResult | PastResult;

export interface GetResult {
  readonly type: 'get';
  readonly records: readonly (KvRecord | null)[];
}

export interface ScanResult {
  readonly type: 'scan';
  readonly records: readonly KvRecord[];
  /** The number of records in this page; for a `countOnly` scan, the number of keys in the whole range. */
  readonly count: number;
  /** True if the range has more keys after this page, in the direction of the scan. */
  readonly more: boolean;
}

/**
 * The result of a read at an earlier revision. For each page, a scan examines a limited number of keys and skips those
 * that did not exist at that revision. So more pages may follow an empty page, and a count may cover only part of the
 * range.
 */
export interface PastResult {
  readonly type: 'past';
  readonly result: GetResult | ScanResult;
  /**
   * The last key that the scan examined, which need not be in the result. The next page starts beyond this key, in the
   * direction of the scan. Null if there is no next page.
   */
  readonly resume: Bytes | null;
}
