/**
 * What clients saw: each operation with the time before it was sent and the time after its answer, all by one clock.
 * The checkers judge this, whether it was recorded in the simulator, in containers or by another program (README.md
 * describes the JSON lines).
 *
 * A new kind of operation is a new variant of the union. The compiler then shows where the checkers must handle it.
 */
import type { Operation, Query, QueryResult, Reply, Revision } from '../../../kv/contract/operation.ts';
import type { ReadLevel } from '../../../wire/messages/client-protocol.ts';
import type { Request } from '../../../kv/contract/request.ts';

/** The lease id that means "none": in a record, the key has no lease; in a grant, the cluster chooses the id. */
export const NO_LEASE = 0n;

export type History = readonly ClientOperation[];

export type ClientOperation = WriteOperation | ReadOperation;

export interface Interval {
  /**
   * The name of the logical client, which has one open operation at a time. A program with several concurrent
   * operations is recorded as several clients.
   */
  readonly client: string;
  /** The id of the operation, unique in the history. */
  readonly callId: number;
  readonly callMs: number;
  /**
   * When the answer arrived; Infinity if and only if the outcome is unknown. Intervals include their ends, so two
   * intervals that touch count as concurrent.
   */
  readonly returnMs: number;
}

export interface WriteOperation extends Interval {
  readonly type: 'write';
  readonly operation: Operation;
  /**
   * If the state machine refuses an operation (CONFLICT, NOT_A_COUNTER, …), the outcome is `ok` with a `failure` reply.
   */
  readonly outcome: Outcome<Reply>;
}

export interface ReadOperation extends Interval {
  readonly type: 'read';
  readonly query: Query;
  /** The consistency level that the client requested. */
  readonly level: ReadLevel;
  /** The lowest revision that the client accepts in the answer; 0 for no minimum. */
  readonly minRevision: Revision;
  readonly outcome: Outcome<Answer>;
}

export type Outcome<Output> =
  | { readonly type: 'ok'; readonly output: Output }
  /** The operation was certainly not applied: it was refused before the log, or its error guarantees that. */
  | { readonly type: 'failed' }
  /**
   * The operation timed out, was disconnected, or failed with an error that does not say whether it was applied. It may
   * still take effect.
   */
  | { readonly type: 'unknown' };

export interface Answer {
  /** The revision of the state that was read. */
  readonly revision: Revision;
  /** The consistency level at which the node says that it served the read. */
  readonly level: ReadLevel;
  readonly result: QueryResult;
}

/**
 * Stands for a revision or version that was not recorded, and that the checkers ignore. Real ones are never 0 (an empty
 * store is at revision 1, a new record at version 1).
 */
export const UNSTATED = 0;

/** A committed command entry, as wire/envelope decodes it. Entries without requests may be left out. */
export interface CommittedEntry {
  readonly index: number;
  readonly term: number;
  readonly clusterTimeMs: number;
  readonly requests: readonly Request[];
}

export type CommittedLog = readonly CommittedEntry[];
