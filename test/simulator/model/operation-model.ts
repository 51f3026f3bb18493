/** The form of a row in the table of operations (operations.ts), and the inputs of its functions. */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type {
  Bytes,
  Compare,
  Condition,
  Failure,
  HistoricalQuery,
  HistoricalResult,
  KeyRange,
  KvRecord,
  OperationResponse,
  StepFailure,
  WriteOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../../src/kv/contract/principal.ts';
import type { OperationOf, OpName, ResponseOf, WriteName } from '../../../src/ops/index.ts';
import type { ModelSession, ModelState } from './state.ts';

type FailureByOperation = { [N in OpName]: N extends WriteName ? StepFailure : Failure };

export interface StepOutcome<R = OperationResponse> {
  readonly state: ModelState;
  readonly response: R;
}

/** The new state and the response, or a failure. A failure has no state, because it changes nothing. */
export type OperationModelResult<N extends OpName> = StepOutcome<ResponseOf<N>> | FailureByOperation[N];

export type OperationModels<Names extends OpName> = { readonly [N in Names]: OperationModel<N> };

interface OperationModel<N extends OpName> {
  /** Applies the operation. If it is a write, the caller has already checked its fencing token. */
  readonly step: (
    state: ModelState,
    operation: OperationOf<N>,
    context: StepContext,
  ) => OperationModelResult<N>;
  /**
   * How the clients with a mixed workload draw this operation. Empty if other code in `simulator/workload`
   * sends it.
   */
  readonly workload: N extends WriteName ? readonly WriteGenerator[] : readonly [];
}

/** One way to draw a random write. */
export interface WriteGenerator {
  /**
   * Where the write is used: by itself on the registers, the counters or the members of the set (see
   * workload/requests/operations.ts), or as a step of a random transaction.
   */
  readonly on: 'registers' | 'counters' | 'set' | 'txn';
  /**
   * The relative frequency. The weights of a request add up to about 100, and so do those of a transaction's
   * step.
   */
  readonly weight: number;
  readonly draw: (source: RandomWriteInputs) => WriteOperation;
}

/**
 * The random parts from which a generator builds a write. Clients share a few keys, so that they conflict.
 */
export interface RandomWriteInputs {
  readonly random: RandomStream;
  /** Draws a key that holds text, a key that holds a number, a member of the set, or any of these. */
  key(kind: 'register' | 'counter' | 'member' | 'text' | 'any'): Bytes;
  /** The range of all members of the set. */
  readonly set: KeyRange;
  range(): KeyRange;
  /** Returns a value that is unique within the run, so that a read identifies the write that it observed. */
  value(): Bytes;
  /** Draws a condition that probably holds, based on what the client has read. */
  condition(key: Bytes): Condition;
}

/** What the result of an operation depends on, besides the state. */
export interface StepContext {
  /** The log entry that contains the request, and the request's position in that entry. */
  readonly index: number;
  readonly term: number;
  readonly ordinal: number;
  readonly principal: Principal;
  readonly limits: ModelSessionLimits;
  /** Present only in the linearizability search, whose states are incomplete. */
  readonly oracle?: Oracle | undefined;
}

export interface ModelSessionLimits {
  readonly maxSessions: number;
  /**
   * Whether the session may store one more response. That depends on the encoded size of responses, which the
   * model does not know. `purpose` tells the response to a write from the cancellation by a `resolve`.
   */
  canStoreResponse(request: ResponseToStore, state: ModelState, context: StepContext): boolean;
  /** Returns the failure of a request that reads or returns too many bytes; otherwise null. */
  sizeFailure?(context: StepContext): Failure | null;
}

export interface ResponseToStore {
  readonly session: ModelSession;
  readonly sequence: number;
  readonly purpose: 'write' | 'resolve';
}

export const DEFAULT_CONTEXT: StepContext = {
  index: 0,
  term: 0,
  ordinal: 0,
  principal: 'node',
  oracle: undefined,
  limits: { maxSessions: 10_000, canStoreResponse: () => true },
};

/** Stands for a revision or a time to live that the linearizability search does not know. */
export const UNKNOWN = -1;

export type RevisionField = 'createRevision' | 'modRevision';

/** Answers the questions that an incomplete state cannot respond. */
export interface Oracle {
  /** Decides a comparison of a record's revision that is `UNKNOWN`. */
  compare(record: KvRecord, field: RevisionField, operator: Compare['operator'], number: number): boolean;
  /** Answers a transaction's read of an earlier revision. */
  historical(query: HistoricalQuery): HistoricalResult | StepFailure;
}

/**
 * Returns the id that the cluster gives to a lease or session, which is derived from the request's log
 * position.
 */
export function idFromLogPosition({ index, ordinal }: StepContext): bigint {
  return (BigInt(index) << 20n) + BigInt(ordinal);
}
