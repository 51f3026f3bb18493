/**
 * Executes transactions. First all comparisons are evaluated, including those of nested transactions; they
 * determine which steps run. Then the steps run in order, and each step sees the changes of the earlier
 * steps. If a step fails, all changes are undone from history, and the store returns to its previous
 * revision.
 */

import { InvariantError } from '../../base/assert.ts';
import { isRead } from '../../ops/index.ts';
import type { KeyAccess } from '../../ops/spec.ts';
import { declaredKeyAccessesOf, hasDynamicKeys, touchedRangeOf } from '../../ops/touched-keys.ts';
import type {
  Compare,
  Failure,
  FailureResponse,
  QueryResult,
  Read,
  ReadTxn,
  StepFailure,
  StepResult,
  TxnOperation,
  TxnResponse,
  WriteOperation,
  WriteResponse,
} from '../contract/operation-and-query-types.ts';
import type { PageLimits } from '../contract/request.ts';
import type { Rules } from '../contract/rules.ts';
import { COST_US, type WorkCounters } from '../cost/meter.ts';
import { ResponseBudget } from '../cost/response-budget.ts';
import type { Resumable } from '../entry/partially-applied-entry.ts';
import type { KeyHistory } from '../history/history.ts';
import { evaluateCompare } from '../records/compare.ts';
import type { ReadView } from '../records/historical-reads.ts';
import { runRead } from '../records/reads.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { KvState } from '../state/state.ts';
import { keyToLatin1, type TextRange, toLatin1Range } from '../tables/key-text.ts';
import { OrderedKeys } from '../tables/ordered-keys.ts';
import { withSequentialSuffix } from './sequential-key.ts';

/**
 * Page limits for scans in a transaction. They are fixed, because a replicated result must not depend on a
 * node's settings.
 */
export const TXN_PAGE_LIMITS: PageLimits = { maxPageRecords: 1_000, maxPageBytes: 1 << 20 };

/**
 * The steps of the branch that a transaction's comparisons selected. A nested transaction appears as its own
 * plan.
 */
interface TxnPlan {
  readonly branch: 'do' | 'otherwise';
  readonly steps: readonly (NonTxnStep | TxnPlan)[];
}

type NonTxnStep = WriteOperation | Read;
type TxnStepOutcome = StepResult | { readonly type: 'failure'; readonly failure: Failure };
type TxnFailure = Extract<Failure, { code: 'TXN_FAILED' }>;
type TxnOutcome = TxnResponse | TxnFailure;

const DUPLICATE_KEY: TxnStepOutcome = { type: 'failure', failure: { code: 'DUPLICATE_KEY' } };

export function* performTxn(
  state: KvState,
  txn: TxnOperation,
  write: (operation: WriteOperation) => Resumable<WriteResponse | FailureResponse>,
): Generator<unknown, TxnResponse | FailureResponse> {
  const start = state.savepoint();
  const changes = new DuplicateKeyDetector(state, start.next);
  const outcome = yield* runTxn(state.readView(), txn, {
    limitsExaminedKeys: state.rules.limitsExaminedKeys,
    revision: () => state.revision,
    takeRest: () => state.takeDeferredWork(),
    perform: (planned) => {
      if (isRead(planned)) return runRead(state.readView(state.valueMode), planned, TXN_PAGE_LIMITS);
      const step = withSequentialSuffix(state, planned);
      if (hasDynamicKeys(step)) return changes.checkAfter(() => write(step));
      return changes.isDuplicate(step) ? DUPLICATE_KEY : write(step);
    },
  });
  if ('type' in outcome) return outcome;
  yield* state.rollBack(start);
  return { type: 'failure', revision: state.revision, failure: outcome };
}

/** Handles a transaction that only reads, outside of the log. */
export function* runReadTxn(state: ReadView, txn: ReadTxn): Generator<unknown, QueryResult> {
  const outcome = yield* runTxn(state, txn, {
    limitsExaminedKeys: true,
    revision: () => state.revision,
    takeRest: () => null,
    perform: (step) => {
      if (isRead(step)) return runRead(state, step, TXN_PAGE_LIMITS);
      throw new InvariantError('a read-only transaction must not contain a write');
    },
  });
  return 'type' in outcome ? outcome : { type: 'failure', failure: outcome };
}

/** How the steps of a transaction are executed: in the log, or as a query. */
interface StepExecutor extends Pick<Rules, 'limitsExaminedKeys'> {
  readonly revision: () => number;
  readonly perform: (step: NonTxnStep) => Resumable<TxnStepOutcome>;
  /**
   * Returns the work that the previous operation deferred, such as the deletions of a range; null for none.
   */
  readonly takeRest: () => Iterable<unknown> | null;
}

interface TxnContext {
  readonly view: ReadView;
  readonly executor: StepExecutor;
  readonly budget: ResponseBudget;
  /** The meter's counters when the transaction began. */
  readonly before: Readonly<WorkCounters>;
}

function* runTxn(view: ReadView, txn: TxnOperation, executor: StepExecutor): Generator<unknown, TxnOutcome> {
  const budget = new ResponseBudget(view.limits);
  const context = { view, executor, budget, before: { ...view.meter.tally } };
  const plan = yield* selectTxnBranches(txn, '', context);
  return 'code' in plan ? plan : yield* runTxnSteps(plan, '', context);
}

/**
 * Returns a failure if the transaction has read too much to read more. All other writes wait for it, and
 * thousands of comparisons of one large range would take hours.
 *
 * The byte limit allows millions of small keys, so keys are limited too if the next read `mayVisitMany`
 * without returning them. The size of the response limits those that are returned.
 *
 * Only visited keys count, not the size of a range, because etcd clients test whether a prefix is empty with
 * a comparison that its first key decides.
 */
function checkReadLimits(
  { view: { meter, limits }, executor, before }: TxnContext,
  mayVisitMany = false,
): StepFailure | null {
  const code = 'TOO_MANY_OPERATIONS';
  const { maxTxnReadKeys, maxTxnReadBytes } = limits;
  const examinedKeys = meter.tally.readKeys - before.readKeys;
  if (mayVisitMany && executor.limitsExaminedKeys && examinedKeys >= maxTxnReadKeys) {
    return { code, limit: maxTxnReadKeys, unit: 'keys' };
  }
  return meter.tally.readBytes - before.readBytes > maxTxnReadBytes ? { code, limit: maxTxnReadBytes } : null;
}

/** Returns whether the comparison holds, or a failure if it reaches a read limit before that is known. */
function* compareWithinLimits(
  compare: Compare,
  context: TxnContext,
): Generator<unknown, boolean | StepFailure> {
  const { records, meter } = context.view;
  const work = evaluateCompare(records, compare);
  if (typeof work === 'boolean') return work;
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
    const failure = context.executor.limitsExaminedKeys ? checkReadLimits(context, true) : null;
    if (failure !== null) return failure;
    if (meter.isStepFull) yield;
  }
}

function* selectTxnBranches(
  txn: TxnOperation,
  path: string,
  context: TxnContext,
): Generator<unknown, TxnPlan | TxnFailure> {
  const { meter } = context.view;
  let branch: TxnPlan['branch'] = 'do';
  for (const [number, compare] of txn.when.entries()) {
    if (number > 0 && meter.isStepFull) yield;
    meter.charge(COST_US.row);
    const outcome = checkReadLimits(context) ?? (yield* compareWithinLimits(compare, context));
    if (typeof outcome !== 'boolean') {
      return { code: 'TXN_FAILED', at: `${path}when[${number}]`, cause: outcome };
    }
    if (outcome) continue;
    branch = 'otherwise';
    break;
  }
  const steps: (NonTxnStep | TxnPlan)[] = [];
  for (const [number, step] of txn[branch].entries()) {
    if (step.type === 'txn' && meter.isStepFull) yield;
    const planned =
      step.type === 'txn' ? yield* selectTxnBranches(step, `${path}${branch}[${number}].`, context) : step;
    if ('code' in planned) return planned;
    steps.push(planned);
  }
  return { branch, steps };
}

/** Executes the steps of a transaction's chosen branch in order. */
function* runTxnSteps(plan: TxnPlan, path: string, context: TxnContext): Generator<unknown, TxnOutcome> {
  const {
    view: { meter },
    executor,
    budget,
  } = context;
  const results: StepResult[] = [];
  for (const [number, step] of plan.steps.entries()) {
    if (number > 0 && meter.isStepFull) yield;
    meter.charge(COST_US.row);
    const at = `${path}${plan.branch}[${number}]`;
    if ('branch' in step) {
      const outcome = yield* runTxnSteps(step, `${at}.`, context);
      if ('code' in outcome) return outcome;
      results.push(outcome);
      continue;
    }
    const rest = executor.takeRest();
    if (rest !== null) yield* rest;
    const tooMuch = isRead(step) ? checkReadLimits(context, step.type === 'historical') : null;
    if (tooMuch !== null) return { code: 'TXN_FAILED', at, cause: tooMuch };
    const work = executor.perform(step);
    const done = 'next' in work ? yield* work : work;
    if (done.type === 'failure') return { code: 'TXN_FAILED', at, cause: asStepFailure(done.failure) };
    const tooLarge = budget.add(done);
    if (tooLarge !== null) return { code: 'TXN_FAILED', at, cause: tooLarge };
    results.push(done);
  }
  return { type: 'txn', revision: executor.revision(), succeeded: plan.branch === 'do', results };
}

function asStepFailure(failure: Failure): StepFailure {
  switch (failure.code) {
    case 'TXN_FAILED':
    case 'LEASE_EXISTS':
    case 'TOO_MANY_LEASES':
    case 'TOO_MANY_FENCES':
    case 'TOO_MANY_SESSIONS':
    case 'SESSION_EXPIRED':
    case 'SESSION_NOT_OWNED':
    case 'SEQUENCE_ACKNOWLEDGED':
    case 'WRITE_CANCELED':
    case 'OUT_OF_ORDER':
    case 'TOO_MANY_UNACKNOWLEDGED':
    case 'UNAUTHENTICATED':
    case 'ACCESS_CHANGE_REJECTED':
    case 'IMPORTING':
    case 'IMPORT_REJECTED':
      throw new InvariantError(
        'a transaction operation must not fail with a session, quota, grant or login error',
      );
    case 'PERMISSION_DENIED':
    case 'CONFLICT':
    case 'FENCED':
    case 'NOT_A_COUNTER':
    case 'COUNTER_OVERFLOW':
    case 'COMPACTED':
    case 'FUTURE_REVISION':
    case 'DUPLICATE_KEY':
    case 'LEASE_NOT_FOUND':
    case 'RESULT_TOO_LARGE':
    case 'TOO_MANY_OPERATIONS':
      return failure;
  }
}

/**
 * Ensures that a transaction changes each key at most once, so that a revision has at most one change per
 * key. A put is rejected if the transaction has already put or deleted the key. A delete is rejected if the
 * transaction has already put the key. Deleting a key twice is allowed.
 */
class DuplicateKeyDetector {
  readonly #records: RecordTable;
  readonly #history: KeyHistory;
  /** The number of the first history event that this transaction creates. */
  readonly #start: number;
  /**
   * The keys of writes that may have left no event, as an increment by 0 does. All other keys are found in
   * history, because a put either changes its key or fails the transaction.
   */
  readonly #perhapsUnchanged = new Set<string>();
  /** Only a delete needs the written keys in order. They wait in `#unordered` until there is one. */
  readonly #ordered: OrderedKeys;
  readonly #unordered: string[] = [];

  constructor({ meter, tables: { records, history } }: KvState, start: number) {
    this.#ordered = new OrderedKeys(meter);
    this.#records = records;
    this.#history = history;
    this.#start = start;
  }

  /**
   * Returns true if the step would change a key that the transaction has already changed. Otherwise returns
   * false, and remembers the keys that the step writes.
   */
  isDuplicate(step: WriteOperation): boolean {
    return declaredKeyAccessesOf(step).some((access) => this.#isDuplicateAccess(step, access));
  }

  /** Executes a step that chooses its own keys, and finds them in history. */
  *checkAfter(write: () => Resumable<TxnStepOutcome>): Generator<unknown, TxnStepOutcome> {
    const { events } = this.#history;
    const first = events.next;
    const work = write();
    const outcome = 'next' in work ? yield* work : work;
    for (let event = first; event < events.next; event += 1) {
      const text = events.keyTextOf(event);
      if (events.previous(event) >= this.#start || this.#perhapsUnchanged.has(text)) return DUPLICATE_KEY;
      if (this.#records.find(text) !== undefined) this.#unordered.push(text);
    }
    return outcome;
  }

  #isDuplicateAccess(step: WriteOperation, access: KeyAccess): boolean {
    if (access.does === 'read') return false;
    if (access.does === 'delete') return this.#hasPut(toLatin1Range(touchedRangeOf(access)));
    const text = keyToLatin1(access.key);
    if (this.#records.lastEvent(text) >= this.#start) return true;
    // A lookup hashes the key even if the set is empty.
    if (this.#perhapsUnchanged.size > 0 && this.#perhapsUnchanged.has(text)) return true;
    if (step.type !== 'put') this.#perhapsUnchanged.add(text);
    this.#unordered.push(text);
    return false;
  }

  #hasPut(range: TextRange): boolean {
    for (const key of this.#unordered.splice(0)) this.#ordered.insert(key);
    return this.#ordered.keys(range, 1).length > 0;
  }
}
