/**
 * Transactions in the reference model. All comparisons, also those of nested transactions, see the state
 * before the first step. Each step sees the effects of the earlier steps. If a step fails, the new state is
 * dropped.
 */
import type {
  Failure,
  Operation,
  StepFailure,
  StepResult,
  TxnOperation,
  TxnResponse,
  TxnStep,
  WriteOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import { withSequentialKey, writeTargetOf } from './fences.ts';
import type { StepContext, StepOutcome } from './operation-model.ts';
import { evaluateCompare, read, readHistorical } from './reads.ts';
import type { ModelState } from './state.ts';
import { spanContainsKey, toKeySpan } from './state.ts';

type ApplyWrite = (
  state: ModelState,
  write: WriteOperation,
  context: StepContext,
) => StepOutcome<StepResult> | StepFailure;
type TxnFailure = Extract<Failure, { readonly code: 'TXN_FAILED' }>;

interface TxnRun {
  /** The state before the first step. */
  readonly start: ModelState;
  readonly context: StepContext;
  readonly write: ApplyWrite;
  /** The keys that steps other than deletes have written so far, even without a change. */
  readonly written: Set<string>;
}

/** Runs the transaction. `write` applies one of its writes. */
export function runTxn(
  start: ModelState,
  txn: TxnOperation,
  context: StepContext,
  write: ApplyWrite,
): StepOutcome<TxnResponse> | TxnFailure {
  const run = { start, context, write, written: new Set<string>() };
  const done = runBranch(run, { ...start, txnRevision: start.revision + 1 }, txn, '');
  return 'code' in done ? done : { state: { ...done.state, txnRevision: null }, response: done.response };
}

function runBranch(
  run: TxnRun,
  before: ModelState,
  txn: TxnOperation,
  path: string,
): StepOutcome<TxnResponse> | TxnFailure {
  const succeeded = txn.when.every((compare) => evaluateCompare(run.start, compare, run.context));
  const branch = succeeded ? 'do' : 'otherwise';
  const results: StepResult[] = [];
  let state = before;
  for (const [number, step] of txn[branch].entries()) {
    const at = `${path}${branch}[${number}]`;
    const done = step.type === 'txn' ? runBranch(run, state, step, `${at}.`) : runStep(run, state, step);
    if ('code' in done) return done.code === 'TXN_FAILED' ? done : { code: 'TXN_FAILED', at, cause: done };
    results.push(done.response);
    ({ state } = done);
  }
  return { state, response: { type: 'txn', revision: state.revision, succeeded, results } };
}

function runStep(
  run: TxnRun,
  state: ModelState,
  step: Exclude<TxnStep, TxnOperation>,
): StepOutcome<StepResult> | StepFailure {
  if (step.type === 'get' || step.type === 'scan') return { state, response: read(state.records, step) };
  if (step.type === 'historical') {
    const response = run.context.oracle?.historical(step) ?? readHistorical(state, step);
    return 'code' in response ? response : { state, response };
  }
  if (step.type === 'queuePush') return runPush(run, state, step);
  const write = withSequentialKey(state, step);
  const span = toKeySpan(writeTargetOf(write));
  if (write.type === 'delete') {
    if ([...run.written].some((key) => spanContainsKey(span, key))) return { code: 'DUPLICATE_KEY' };
  } else {
    const key = span.start;
    const wasDeleted = run.start.records.has(key) && !state.records.has(key);
    if (wasDeleted || run.written.has(key)) return { code: 'DUPLICATE_KEY' };
    run.written.add(key);
  }
  return run.write(state, write, run.context);
}

/** The keys of a push are known only afterwards. */
function runPush(
  run: TxnRun,
  state: ModelState,
  push: WriteOperation,
): StepOutcome<StepResult> | StepFailure {
  const done = run.write(state, push, run.context);
  if ('code' in done) return done;
  let change = done.state.lastChange;
  for (; change !== null && change !== state.lastChange; change = change.earlier) {
    const { key, before, after } = change;
    if (run.written.has(key) || (before === null && run.start.records.has(key))) {
      return { code: 'DUPLICATE_KEY' };
    }
    if (after !== null) run.written.add(key);
  }
  return done;
}

/** Returns the operation and, if it is a transaction, the steps of both branches at every depth. */
export function flattenTxn(operation: Operation | TxnStep): readonly (Operation | TxnStep)[] {
  if (operation.type !== 'txn') return [operation];
  return [operation, ...[...operation.do, ...operation.otherwise].flatMap(flattenTxn)];
}
