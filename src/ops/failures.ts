/** The reasons for which the state machine rejects an operation or a read. */
import type { KvRecord, Revision } from './records.ts';

/**
 * The identity of the client that sent a request. Quotas and ownership are tracked per identity. The string
 * is the same on every node and is compared exactly.
 *
 *   user:app            the name in the client's certificate, or the user of its token or password
 *   address:10.0.0.7    the IP address of a client without a login
 *
 * `wire/names/principals.ts` creates and validates these strings.
 */
export type ClientPrincipal = `user:${string}` | `address:${string}`;

/**
 * The sender of a request: a client's identity, or `node` for a node's own request, such as a lease expiry.
 */
export type Principal = ClientPrincipal | 'node';

export interface FailureResponse {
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
  /** At the write's place in the log, its sender has no valid credential. */
  | { readonly code: 'UNAUTHENTICATED' }
  /** `reason` is a `ChangeRejectionReason` of kv/access/changes.ts. */
  | { readonly code: 'ACCESS_CHANGE_REJECTED'; readonly reason: string; readonly subject: string }
  /** An import is running (imports.ts). */
  | { readonly code: 'IMPORTING' }
  | { readonly code: 'IMPORT_REJECTED'; readonly reason: string }
  /**
   * A step of a transaction failed, so no step took effect. `at` is the step's path, such as
   * `do[1].otherwise[0]`.
   */
  | { readonly code: 'TXN_FAILED'; readonly at: string; readonly cause: StepFailure };

/** The client has used up its quota of sessions, leases or fenced prefixes (principal-quotas.ts). */
export type QuotaFailure = QuotaExceeded<'TOO_MANY_SESSIONS' | 'TOO_MANY_LEASES' | 'TOO_MANY_FENCES'>;

type QuotaExceeded<Code extends string> = Code extends string
  ? {
      readonly code: Code;
      readonly principal: Principal;
      /** How many sessions, leases or fenced prefixes (depending on `code`) this client already has. */
      readonly own: number;
      readonly free: number;
      /**
       * The maximum number of sessions, leases or fenced prefixes (depending on `code`) for all clients
       * together.
       */
      readonly limit: number;
    }
  : never;

export type StepFailure =
  /**
   * At the write's place in the log, its sender lacks a permission to its keys, or to the keys of its lease.
   */
  | { readonly code: 'PERMISSION_DENIED' }
  /**
   * A condition of the write was false, or the key of a sequential put exists. `current` is the key's current
   * record; null if the key does not exist, or the sender may not read it.
   */
  | { readonly code: 'CONFLICT'; readonly current: KvRecord | null }
  /**
   * The write's fencing token is missing or stale. `current` is the lock holder's token; null without a
   * holder.
   */
  | { readonly code: 'FENCED'; readonly current: Revision | null }
  | { readonly code: 'NOT_A_COUNTER' }
  | { readonly code: 'COUNTER_OVERFLOW'; readonly value: bigint }
  /**
   * The requested revision was removed by compaction. `compactRevision` is the oldest revision that can still
   * be read.
   */
  | { readonly code: 'COMPACTED'; readonly compactRevision: Revision }
  /** The requested revision does not exist yet. `revision` is the store's current revision. */
  | { readonly code: 'FUTURE_REVISION'; readonly revision: Revision }
  | { readonly code: 'LEASE_NOT_FOUND'; readonly lease: bigint }
  /** A step of a transaction changes a key that an earlier step has already changed. */
  | { readonly code: 'DUPLICATE_KEY' }
  /** The transaction reads more stored data than `limit`, which is in bytes unless `unit` is present. */
  | { readonly code: 'TOO_MANY_OPERATIONS'; readonly limit: number; readonly unit?: 'keys' }
  /** The result exceeds `limit` bytes: the size limit for one response, or the room that its session has. */
  | { readonly code: 'RESULT_TOO_LARGE'; readonly limit: number };

/**
 * Why the session table rejected a request. After `OUT_OF_ORDER` and `TOO_MANY_UNACKNOWLEDGED` the client
 * may retry with the same sequence number.
 */
export type SessionFailure =
  /** The session was opened by another client identity, `owner`. */
  | { readonly code: 'SESSION_NOT_OWNED'; readonly owner: Principal }
  /** The session does not exist: it expired or was closed. */
  | { readonly code: 'SESSION_EXPIRED' }
  /**
   * The client has already acknowledged the response to this request, so the session no longer stores the
   * response.
   */
  | { readonly code: 'SEQUENCE_ACKNOWLEDGED'; readonly acknowledgedThrough: number }
  /** A `resolve` or a later write has canceled this request, so it is never executed. */
  | { readonly code: 'WRITE_CANCELED' }
  /** A predecessor of this request has not been executed, or its response is already acknowledged. */
  | { readonly code: 'OUT_OF_ORDER' }
  /** The session stores too many or too large responses. The client must acknowledge some and then retry. */
  | { readonly code: 'TOO_MANY_UNACKNOWLEDGED'; readonly acknowledgedThrough: number };
