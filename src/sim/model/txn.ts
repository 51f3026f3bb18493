/**
 * Transactions in the reference model. All comparisons, also those of nested transactions, see the state before the
 * first step. Each step sees the effects of the earlier steps. If a step fails, the new state is dropped.
 */
import type {
  Failure,
  Operation,
  StepFailure,
  StepResult,
  TxnOperation,
  TxnReply,
  TxnStep,
  WriteOperation,
} from '../../kv/contract/operation.ts';
import { targetOf, withSequentialKey } from './fences.ts';
import { holds, read, readPast } from './reads.ts';
import type { Context, Outcome } from './row.ts';
import { contains, spanOf } from './state.ts';
import type { State } from './state.ts';

type Write = (state: State, write: WriteOperation, context: Context) => Outcome<StepResult> | StepFailure;
type TxnFailure = Extract<Failure, { readonly code: 'TXN_FAILED' }>;

interface Run {
  /** The state before the first step. */
  readonly start: State;
  readonly context: Context;
  readonly write: Write;
  /** The keys that steps other than deletes have written so far, even without a change. */
  readonly written: Set<string>;
}

/** Runs the transaction. `write` applies one of its writes. */
export function runTxn(
  start: State,
  txn: TxnOperation,
  context: Context,
  write: Write,
): Outcome<TxnReply> | TxnFailure {
  const run = { start, context, write, written: new Set<string>() };
  const done = runBranch(run, { ...start, txnRevision: start.revision + 1 }, txn, '');
  return 'code' in done ? done : { state: { ...done.state, txnRevision: null }, reply: done.reply };
}

function runBranch(run: Run, before: State, txn: TxnOperation, path: string): Outcome<TxnReply> | TxnFailure {
  const succeeded = txn.when.every((compare) => holds(run.start, compare, run.context));
  const branch = succeeded ? 'do' : 'otherwise';
  const results: StepResult[] = [];
  let state = before;
  for (const [number, step] of txn[branch].entries()) {
    const at = `${path}${branch}[${number}]`;
    const done = step.type === 'txn' ? runBranch(run, state, step, `${at}.`) : runStep(run, state, step);
    if ('code' in done) return done.code === 'TXN_FAILED' ? done : { code: 'TXN_FAILED', at, cause: done };
    results.push(done.reply);
    ({ state } = done);
  }
  return { state, reply: { type: 'txn', revision: state.revision, succeeded, results } };
}

function runStep(
  run: Run,
  state: State,
  step: Exclude<TxnStep, TxnOperation>,
): Outcome<StepResult> | StepFailure {
  if (step.type === 'get' || step.type === 'scan') return { state, reply: read(state.records, step) };
  if (step.type === 'past') {
    const reply = run.context.oracle?.past(step) ?? readPast(state, step);
    return 'code' in reply ? reply : { state, reply };
  }
  const write = withSequentialKey(state, step);
  const span = spanOf(targetOf(write));
  if (write.type === 'delete') {
    if ([...run.written].some((key) => contains(span, key))) return { code: 'DUPLICATE_KEY' };
  } else {
    const key = span.start;
    const wasDeleted = run.start.records.has(key) && !state.records.has(key);
    if (wasDeleted || run.written.has(key)) return { code: 'DUPLICATE_KEY' };
    run.written.add(key);
  }
  return run.write(state, write, run.context);
}

/** Returns the operation and, if it is a transaction, the steps of both branches at every depth. */
export function partsOf(operation: Operation | TxnStep): readonly (Operation | TxnStep)[] {
  if (operation.type !== 'txn') return [operation];
  return [operation, ...[...operation.do, ...operation.otherwise].flatMap(partsOf)];
}
