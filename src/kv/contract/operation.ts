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

/** Operations that change records or leases, history and fences. */
export type DataOperation =
  | WriteOperation
  | TxnOperation
  | CompactOperation
  | LeaseOperation
  | FenceOperation;

export type WriteOperation = PutOperation | DeleteOperation | IncrementOperation;

/**
 * Conditions of a write, which must all hold when it is applied. `revision` and `version` never hold for an absent key,
 * not even with 0; use `absent`.
 */
export type Condition =
  | { readonly type: 'absent' }
  | { readonly type: 'present' }
  | { readonly type: 'revision'; readonly modRevision: Revision }
  | { readonly type: 'version'; readonly version: number };

/** An optional fence: the write then takes effect only while the fence's token is the current lock holder's token. */
interface Fenced {
  readonly fence?: Fence;
}

export interface PutOperation extends Fenced {
  readonly type: 'put';
  readonly key: Bytes;
  /**
   * Appends the new revision to the key as 16 digits, like the sequential nodes of ZooKeeper. Conditions are refused,
   * since the key is always new.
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

/** Adds to a counter. An absent key counts as 0 and is created, also by adding 0. The key keeps its lease. */
export interface IncrementOperation extends Fenced {
  readonly type: 'increment';
  readonly key: Bytes;
  /** The amount to add, a signed 64-bit integer. */
  readonly by: bigint;
}

/**
 * Discards the history below `revision`, which becomes the oldest readable revision (the floor). Creates no revision
 * itself. Refused if `revision` is at or below the current floor, as in etcd, or above the next revision. Compacting to
 * the next revision discards all history, so that only the current state can be read.
 */
export interface CompactOperation {
  readonly type: 'compact';
  readonly revision: Revision;
}

/**
 * Compares, and then executes one of two lists of steps, all or nothing, as one revision. All comparisons are made
 * first, also those of nested transactions. Each step sees the effects of those before it. If a step fails, all are
 * undone. A key may change only once (`txn-check.ts` in `wire`).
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
 * Compares a key, or every key of a range. For an absent key the numbers are 0, and no comparison of its value holds,
 * not even `!=`, as in etcd. Values are compared byte by byte.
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
  /** Whether the comparisons held. */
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

/** The caller has reached its quota of sessions, leases or fences (caller-shares.ts). */
export type QuotaFailure = TooMany<'TOO_MANY_SESSIONS' | 'TOO_MANY_LEASES' | 'TOO_MANY_FENCES'>;

type TooMany<Code extends string> = Code extends string
  ? {
      readonly code: Code;
      readonly caller: Caller;
      /** How many rows of the table the caller has. */
      readonly own: number;
      readonly free: number;
      /** The maximum number of rows in the table, for all callers together. */
      readonly limit: number;
    }
  : never;

export type StepFailure =
  /** A condition did not hold. `current` is the present record. */
  | { readonly code: 'CONFLICT'; readonly current: KvRecord | null }
  /** The write's fencing token is missing or stale. `current` is the lock holder's token; null without a holder. */
  | { readonly code: 'FENCED'; readonly current: Revision | null }
  | { readonly code: 'NOT_A_COUNTER' }
  | { readonly code: 'COUNTER_OVERFLOW'; readonly value: bigint }
  /** The revision is no longer in the history. `floor` is the oldest that can be read. */
  | { readonly code: 'COMPACTED'; readonly floor: Revision }
  /** The revision does not exist yet. `revision` is the present one. */
  | { readonly code: 'FUTURE_REVISION'; readonly revision: Revision }
  /** The lease does not exist. */
  | { readonly code: 'LEASE_NOT_FOUND'; readonly lease: bigint }
  /** A step changes a key that an earlier step has changed. */
  | { readonly code: 'DUPLICATE_KEY' }
  /** The records do not fit in one answer of `limit` bytes. */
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
  /** Returns only the number of keys. */
  readonly countOnly: boolean;
}

/**
 * Reads at an earlier revision; 0 for the current revision. A paginated scan sees one consistent state if every later
 * page asks for the revision of the first page.
 */
export interface PastQuery {
  readonly type: 'past';
  readonly revision: Revision;
  readonly read: GetQuery | ScanQuery;
  /** Records whose revisions are outside of the filter's bounds count as absent. */
  readonly filter?: RevisionFilter | undefined;
}

/** Inclusive bounds for the revisions of a record; 0 for no bound. */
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
  /** With `countOnly`, the number of keys in the range; otherwise the number of records in this page. */
  readonly count: number;
  /** True if the range continues after (reverse: before) the last key of this page. */
  readonly more: boolean;
}

/**
 * The answer to a read at an earlier revision. A page examines a limited number of keys, many of which may not have
 * existed then. So a page may be empty without being the last, and a count may cover a part of the range.
 */
export interface PastResult {
  readonly type: 'past';
  readonly result: GetResult | ScanResult;
  /** The scan continues after (reverse: before) this key, which may be absent; null at the end of the range. */
  readonly resume: Bytes | null;
}
