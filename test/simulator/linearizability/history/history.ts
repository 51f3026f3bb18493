/**
 * A history is the list of operations that clients performed, and the input of the linearizability checkers.
 * Each operation has a call time, taken before sending, and a return time, taken after the response. All
 * times come from one clock. The simulator, the container tests or any other program can record a history.
 *
 * - The store must be empty at the start, which the checkers cannot verify.
 * - Session operations cannot be part of a history; `auditSessions` tests them instead.
 * - For each kind of lease operation, record either all calls or none. The search treats an expiry as a
 *   revocation with an unknown outcome.
 */
import type {
  Operation,
  OperationResponse,
  Query,
  QueryResult,
  Revision,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedBatch } from '../../../../src/kv/contract/request.ts';
import type { ReadLevel } from '../../../../src/wire/messages/client-protocol.ts';

export type History = readonly ClientOperation[];

export type ClientOperation = RecordedWriteOperation | RecordedReadOperation;

export interface Interval {
  /**
   * The name of the logical client. A logical client has at most one operation in progress, so a program with
   * several concurrent operations is recorded as several clients.
   */
  readonly client: string;
  /** The id of the operation, unique in the history. */
  readonly callId: number;
  readonly callMs: number;
  /**
   * When the response arrived; Infinity if and only if the outcome is unknown. If another operation starts at
   * exactly this time, the two count as concurrent.
   */
  readonly returnMs: number;
}

export interface RecordedWriteOperation extends Interval {
  readonly type: 'write';
  readonly operation: Operation;
  /**
   * The result of the write. A rejection by the state machine (CONFLICT, NOT_A_COUNTER, …) is recorded as the
   * outcome `ok` with a `failure` response.
   */
  readonly outcome: RecordedOutcome<OperationResponse>;
}

export interface RecordedReadOperation extends Interval {
  readonly type: 'read';
  readonly query: Query;
  /** The consistency level that the client requested. */
  readonly level: ReadLevel;
  /** The lowest revision that the client accepts in the response; 0 for no minimum. */
  readonly minRevision: Revision;
  readonly outcome: RecordedOutcome<RecordedReadResponse>;
}

export type RecordedOutcome<Output> =
  | { readonly type: 'ok'; readonly output: Output }
  /**
   * The operation was certainly not applied: it never reached the log, or its error guarantees that it had no
   * effect.
   */
  | { readonly type: 'failed' }
  /**
   * The operation timed out, was disconnected, or failed with an error that does not say whether it was
   * applied. It may still take effect.
   */
  | { readonly type: 'unknown' };

export interface RecordedReadResponse {
  /** The revision of the state that was read. */
  readonly revision: Revision;
  /** The consistency level at which the node says that it served the read. */
  readonly level: ReadLevel;
  readonly result: QueryResult;
}

/**
 * The placeholder for a revision or version that was not recorded. The checkers do not compare such a value.
 * Real values are never 0: an empty store is at revision 1, and a new record is at version 1.
 */
export const NOT_RECORDED = 0;

/**
 * A committed log entry with its decoded requests. A `CommittedLog` may omit entries that have no requests.
 */
export interface CommittedEntry extends CommittedBatch {
  readonly index: number;
  readonly term: number;
}

export type CommittedLog = readonly CommittedEntry[];
