/**
 * The black-box linearizability checker, which uses only the operations that clients recorded. It runs Wing
 * and Gong's search on each independent group of keys. It uses neither the log nor the order of revisions, so
 * a server that reports wrong revisions cannot mislead it.
 *
 * This checker skips operations that were certainly not applied. It also skips `local` and bounded-staleness
 * reads, reads of earlier revisions, compactions, and groups with a key that has a time to live, because it
 * does not know the cluster time. The replay checker (replay/) covers those.
 */
import type { OperationResponse } from '../../../src/kv/contract/operation-and-query-types.ts';
import { isLinearizable } from '../../../src/wire/messages/read-level.ts';
import { flattenTxn } from '../model/txn.ts';
import { describeOperation, formatHistoryTime } from './history/describe.ts';
import type { ClientOperation, History } from './history/history.ts';
import { NOT_RECORDED } from './history/history.ts';
import { validateHistory } from './history/validate.ts';
import { leaseGrantedBy, syntheticLeaseRevokes } from './lease-ends.ts';
import { storeCall, storeModel } from './models/store.ts';
import type { Partition } from './partition.ts';
import { partition } from './partition.ts';
import type { DeadEnd, SearchBudget } from './search.ts';
import { searchLinearization } from './search.ts';

export type BlackBoxVerdict =
  | { readonly type: 'legal' }
  /**
   * The search gave up, usually at its step limit. The caller must treat this as a failure: nothing was
   * proved.
   */
  | { readonly type: 'unknown'; readonly keys: readonly string[]; readonly operationCount: number }
  | { readonly type: 'illegal'; readonly refutation: Refutation };

/** The evidence that the operations on some keys are not linearizable. */
export interface Refutation {
  readonly keys: readonly string[];
  /**
   * The end time of the shortest non-linearizable prefix of the history. That prefix consists of all
   * operations called up to this time.
   */
  readonly untilMs: number;
  /** The operation whose result does not fit any valid order of the operations. */
  readonly blocked: ClientOperation;
  /**
   * The operations that had started by the time `untilMs` but are not part of the longest valid order that
   * the search found. Includes `blocked`. Sorted by start time.
   */
  readonly open: History;
  /** The last few operations of the longest valid order that the search found. */
  readonly lastPlaced: History;
  /** The total number of operations in the longest valid order that the search found. */
  readonly placedCount: number;
  /** A human-readable explanation of why the operations are not linearizable. */
  readonly report: string;
}

export interface BlackBoxOptions {
  /**
   * The most steps that the search may take before it gives up. One step tries one call or backtracks once.
   */
  readonly maxSteps?: number;
  /**
   * Returns the expected position of an operation in the linearization order, for example its revision. The
   * search tries operations with lower positions first. The hint affects only the speed, not whether a
   * history counts as legal.
   */
  readonly hint?: (operation: ClientOperation) => number;
  /**
   * The lease expirations that the committed log shows. Each is given as a made-up `leaseRevoke` operation,
   * so that the search can order it among the client operations (see lease-ends.ts).
   * @default any lease may have expired at any time
   */
  readonly leaseEnds?: History;
  /**
   * The responses that the committed log shows for writes with an unknown outcome, by call id.
   * @default such a write may have had any response
   */
  readonly replayed?: ReadonlyMap<number, OperationResponse>;
}

/**
 * The default step limit of the linearizability search. This many steps take about ten seconds of CPU time.
 */
export const MAX_STEPS = 20_000_000;

export function checkBlackBox(history: History, options: BlackBoxOptions = {}): BlackBoxVerdict {
  validateHistory(history);
  const budget: SearchBudget = { steps: options.maxSteps ?? MAX_STEPS };
  let verdict: BlackBoxVerdict = { type: 'legal' };
  const checkable = history.filter(isBlackBoxCheckable);
  const lost = checkable.filter((call) => hasUnknownKey(call, options));
  if (lost.length > 0) return { type: 'unknown', keys: [], operationCount: lost.length };
  for (const part of partition([...checkable, ...(options.leaseEnds ?? syntheticLeaseRevokes(checkable))])) {
    if (part.operations.some(setsTimeToLive)) continue;
    const found = checkPartition(part, budget, options);
    if (found.type === 'illegal') return found;
    if (found.type === 'unknown') verdict = found;
  }
  return verdict;
}

function isBlackBoxCheckable(operation: ClientOperation): boolean {
  if (operation.outcome.type === 'failed') return false;
  if (operation.type === 'write') return operation.operation.type !== 'compact';
  if (operation.query.type === 'historical') return false;
  return operation.outcome.type === 'ok' && isLinearizable(operation.outcome.output.level);
}

function setsTimeToLive(call: ClientOperation): boolean {
  if (call.type === 'read') return false;
  return flattenTxn(call.operation).some(
    (part) => (part.type === 'put' || part.type === 'increment') && part.ttlMs !== undefined,
  );
}

/**
 * Whether the call is a sequential put, whose key ends with the call's revision, and that revision is not
 * known.
 */
function hasUnknownKey(call: ClientOperation, { replayed }: BlackBoxOptions): boolean {
  if (call.type === 'read' || replayed?.has(call.callId) === true) return false;
  if (call.outcome.type === 'ok' && call.outcome.output.revision !== NOT_RECORDED) return false;
  return flattenTxn(call.operation).some((part) => part.type === 'put' && part.sequential !== undefined);
}

function checkPartition(
  part: Partition,
  budget: SearchBudget,
  { hint, replayed }: BlackBoxOptions,
): BlackBoxVerdict {
  const { keys, leases, operations } = part;
  const model = storeModel({ keys, leases, granted: new Set(operations.map(leaseGrantedBy)) });
  const calls = operations.map((operation) => storeCall(operation, replayed?.get(operation.callId)));
  const hints = hint === undefined ? null : Float64Array.from(operations, hint);
  const options = hints === null ? {} : { hint: (call: number): number => hints[call] ?? Infinity };
  const result = searchLinearization(model, calls, budget, options);
  if (result.type === 'legal') return result;
  if (result.type === 'unknown') return { type: 'unknown', keys, operationCount: operations.length };
  return {
    type: 'illegal',
    refutation: buildRefutation(part, result.deadEnd, model.describe(result.deadEnd.state)),
  };
}

function buildRefutation<State>(
  { keys, operations }: Partition,
  deadEnd: DeadEnd<State>,
  state: string,
): Refutation {
  const blocked = operationAt(operations, deadEnd.blocked);
  const facts = {
    keys,
    untilMs: blocked.returnMs,
    blocked,
    open: deadEnd.open.map((call) => operationAt(operations, call)),
    lastPlaced: deadEnd.lastPlaced.map((call) => operationAt(operations, call)),
    placedCount: deadEnd.placedCount,
  };
  return { ...facts, report: formatReport(facts, state) };
}

function formatReport(facts: Omit<Refutation, 'report'>, state: string): string {
  const { keys, untilMs, blocked, open, lastPlaced, placedCount } = facts;
  const earlier = placedCount - lastPlaced.length;
  return [
    `Not linearizable: ${keys.length === 1 ? 'key' : 'keys'} ${keys.map((key) => JSON.stringify(key)).join(', ')}.`,
    `The shortest prefix that is illegal ends at ${formatHistoryTime(untilMs)} ms. The longest valid order:`,
    ...(earlier > 0 ? [`    … ${earlier} earlier`] : []),
    ...lastPlaced.map((operation) => `    ${describeOperation(operation)}`),
    `  Then: ${state}.`,
    '  This response fits nowhere in the order:',
    `    ${describeOperation(blocked)}`,
    ...formatOpenCalls(open.filter((operation) => operation !== blocked)),
  ].join('\n');
}

function formatOpenCalls(others: History): string[] {
  if (others.length === 0) return [];
  return ['  Also open at that time:', ...others.map((operation) => `    ${describeOperation(operation)}`)];
}

function operationAt(operations: History, call: number): ClientOperation {
  const operation = operations[call];
  if (operation === undefined) throw new RangeError(`no operation ${call}`);
  return operation;
}
