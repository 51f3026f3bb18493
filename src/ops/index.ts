/** The table of all operations, and the types that are derived from it. */
import { accessChange, loginRenew } from './access.ts';
import { compact } from './compact.ts';
import { remove } from './delete.ts';
import { eventLogWrite } from './event-log.ts';
import { keyExpire } from './expiry.ts';
import type { FailureResponse } from './failures.ts';
import { fenceRemove, fenceSet } from './fences.ts';
import { importAbort, importBatch, importBegin, importFinish } from './imports.ts';
import { increment } from './increment.ts';
import { leaseExpire, leaseGrant, leaseLimitSet, leaseRenew, leaseRevoke } from './leases.ts';
import { put } from './put.ts';
import { queuePause, queuePush, queueRetry, queueTake } from './queues.ts';
import type { Read, ReadResult } from './reads.ts';
import type { Revision } from './records.ts';
import { resolve, sessionClose, sessionExpire, sessionOpen, sessionRenew } from './sessions.ts';
import type { BasicRequestFieldTypes, NonRecursiveResponseTypes, OpFieldValues, OpSpec } from './spec.ts';
import { type Txn, txn } from './txn.ts';

/** Every operation under its `type`, in the order of the tags. */
export const OPS = {
  put,
  delete: remove,
  increment,
  compact,
  txn,
  sessionOpen,
  sessionRenew,
  sessionClose,
  sessionExpire,
  resolve,
  leaseGrant,
  leaseRenew,
  leaseRevoke,
  leaseExpire,
  fenceSet,
  fenceRemove,
  accessChange,
  eventLogWrite,
  importBegin,
  importBatch,
  importFinish,
  importAbort,
  keyExpire,
  leaseLimitSet,
  queuePush,
  queueTake,
  queueRetry,
  loginRenew,
  queuePause,
};

type Ops = typeof OPS;
export type OpName = keyof Ops;
/** The names of the operations that `defineWrite` describes. */
export type WriteName = { [N in OpName]: Ops[N] extends { touches: unknown } ? N : never }[OpName];

export interface FieldTypes extends BasicRequestFieldTypes {
  steps: readonly TxnStep[];
}

export interface ResponseFieldTypes extends NonRecursiveResponseTypes {
  results: readonly StepResult[];
  resolution: WriteResolution;
}

/** Merges an intersection into one object type, which is easier to read in the compiler's messages. */
type Simplify<T> = { [K in keyof T]: T[K] };

type OperationsByName = {
  [N in OpName]: N extends 'txn'
    ? TxnOperation
    : Simplify<{ readonly type: N } & OpFieldValues<Ops[N]['request'], FieldTypes>>;
};
type ResponsesByName = {
  [N in OpName]: Simplify<
    { readonly type: N; readonly revision: Revision } & OpFieldValues<Ops[N]['response'], ResponseFieldTypes>
  >;
};

export type OperationOf<N extends OpName> = OperationsByName[N];
export type ResponseOf<N extends OpName> = ResponsesByName[N];

export type Operation = OperationOf<OpName>;
/**
 * The response to an applied operation. `revision` is the revision of the change, or the current one if
 * nothing changed.
 */
export type OperationResponse = ResponseOf<OpName> | FailureResponse;

export type WriteOperation = OperationOf<WriteName>;
export type WriteResponse = ResponseOf<WriteName>;
export type PutOperation = OperationOf<'put'>;
export type DeleteOperation = OperationOf<'delete'>;
export type IncrementOperation = OperationOf<'increment'>;
export type CompactOperation = OperationOf<'compact'>;

export type LeaseName = Extract<OpName, `lease${string}`>;
export type FenceName = Extract<OpName, `fence${string}`>;
export type ImportName = Extract<OpName, `import${string}`>;
export type QueueName = Extract<OpName, `queue${string}`>;
export type SessionName = Extract<OpName, `session${string}` | 'resolve'>;
export type LeaseOperation = OperationOf<LeaseName>;
export type FenceOperation = OperationOf<FenceName>;
export type ImportOperation = OperationOf<ImportName>;
export type SessionOperation = OperationOf<SessionName>;
/** All operations except those on sessions: they change records, history, or one of the other tables. */
export type DataOperation = Exclude<Operation, SessionOperation>;

export type TxnOperation = Txn<TxnStep>;
export type TxnStep = WriteOperation | Read | TxnOperation;
export type TxnResponse = ResponseOf<'txn'>;
export type StepResult = WriteResponse | ReadResult | TxnResponse;

/** A transaction that only reads is a query and does not enter the log. */
export type ReadTxn = Txn<ReadStep>;
export type ReadStep = Read | ReadTxn;

export type WriteResolution =
  { readonly type: 'applied'; readonly response: OperationResponse } | { readonly type: 'never' };

/** What a handler returns: the response, or a generator that works in steps and then returns the response. */
export type HandlerResult<N extends OpName> =
  ResponseOf<N> | FailureResponse | Generator<unknown, ResponseOf<N> | FailureResponse>;

/**
 * A table with a function for each of the operations `Names`. A missing or wrongly typed row does not
 * compile.
 */
export type OperationHandlers<State, Names extends OpName> = {
  readonly [N in Names]: (state: State, operation: OperationOf<N>) => HandlerResult<N>;
};

/** The same table for code that treats all operations alike. */
export const SPECS: Readonly<Record<OpName, OpSpec>> = OPS;

export function isRead(step: Operation | TxnStep): step is Read {
  return step.type === 'get' || step.type === 'scan' || step.type === 'historical';
}

export function isWrite(step: Operation | TxnStep): step is WriteOperation {
  return !isRead(step) && 'touches' in OPS[step.type];
}

export function isImport(operation: Operation): operation is ImportOperation {
  return operation.type.startsWith('import');
}

/** Returns the feature level that a cluster needs for the operation. Both branches of a transaction count. */
export function featureLevelOf(step: Operation | TxnStep): number {
  if (isRead(step)) return 0;
  const { since } = OPS[step.type];
  return step.type === 'txn'
    ? Math.max(since, ...step.do.map(featureLevelOf), ...step.otherwise.map(featureLevelOf))
    : since;
}
