/**
 * Executes transactions. First all comparisons are evaluated, including those of nested transactions; they determine
 * which steps run. Then the steps run in order, and each step sees the changes of the earlier steps. If a step fails,
 * all changes are undone from history, and the store returns to its previous revision.
 */
import { accessesOf, rangeOf } from '../../ops/access.ts';
import { isRead } from '../../ops/index.ts';
import { recordsIn } from '../../ops/replies.ts';
import type { Access } from '../../ops/spec.ts';
import { AnswerSize, tooLarge } from '../records/answer-size.ts';
import { answerRead } from '../records/answer.ts';
import { InvariantError } from '../contract/assert.ts';
import { compareHolds } from '../records/compare.ts';
import { inRange, keyText, textRange } from '../tables/key-text.ts';
import type {
  Failure,
  FailureReply,
  QueryResult,
  Read,
  ReadTxn,
  StepFailure,
  StepResult,
  TxnOperation,
  TxnReply,
  WriteOperation,
  WriteReply,
} from '../contract/operation.ts';
import type { Past } from '../records/past.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { PageLimits } from '../contract/request.ts';
import type { State } from '../state/state.ts';
import { numbered } from './ticket.ts';
import type { Steps } from '../entry/unfinished-entry.ts';

/**
 * Page limits for scans in a transaction. They are fixed, because a replicated result must not depend on a node's
 * settings.
 */
export const TXN_PAGE: PageLimits = { pageRecordsMax: 1_000, pageBytesMax: 1 << 20 };

/** A transaction pauses after this many single-key comparisons or operations, so that the node can do other work. */
const ITEMS_PER_STEP = 4;

/** The steps of the branch that a transaction's comparisons selected. A nested transaction appears as its own plan. */
interface Plan {
  readonly branch: 'do' | 'otherwise';
  readonly steps: readonly (Simple | Plan)[];
}

type Simple = WriteOperation | Read;
type Done = StepResult | { readonly type: 'failure'; readonly failure: Failure };
type Outcome = TxnReply | Extract<Failure, { code: 'TXN_FAILED' }>;

export function* performTxn(
  state: State,
  txn: TxnOperation,
  write: (operation: WriteOperation) => Steps<WriteReply | FailureReply>,
): Generator<unknown, TxnReply | FailureReply> {
  const start = state.savepoint();
  const changes = new Changes(state.tables.records, start.next);
  const outcome = yield* run(yield* planOf(state.tables.records, txn), '', {
    revision: () => state.revision,
    takeRest: () => state.takeRest(),
    perform: (planned) => {
      if (isRead(planned)) return answerRead(state.view(state.wanted), planned, TXN_PAGE);
      const step = numbered(state, planned);
      return changes.twice(step) ? { type: 'failure', failure: { code: 'DUPLICATE_KEY' } } : write(step);
    },
    size: new AnswerSize(),
  });
  if ('type' in outcome) return outcome;
  const rest = state.takeRest();
  if (rest !== null) yield* rest;
  yield* state.takeBack(start);
  return { type: 'failure', revision: state.revision, failure: outcome };
}

/** Answers a transaction that only reads, outside of the log. */
export function* answerTxn(state: Past, txn: ReadTxn): Generator<unknown, QueryResult> {
  const outcome = yield* run(yield* planOf(state.records, txn), '', {
    revision: () => state.revision,
    takeRest: () => null,
    perform: (step) => {
      if (isRead(step)) return answerRead(state, step, TXN_PAGE);
      throw new InvariantError('a transaction that reads has no other steps');
    },
    size: new AnswerSize(),
  });
  return 'type' in outcome ? outcome : { type: 'failure', failure: outcome };
}

function* planOf(records: RecordTable, txn: TxnOperation): Generator<unknown, Plan> {
  let branch: Plan['branch'] = 'do';
  for (const [number, compare] of txn.when.entries()) {
    if (number % ITEMS_PER_STEP === ITEMS_PER_STEP - 1) yield;
    const holds = compareHolds(records, compare);
    if (typeof holds === 'boolean' ? holds : yield* holds) continue;
    branch = 'otherwise';
    break;
  }
  const steps: (Simple | Plan)[] = [];
  for (const step of txn[branch]) steps.push(step.type === 'txn' ? yield* planOf(records, step) : step);
  return { branch, steps };
}

/** The callbacks and the reply size counter that `run` uses to execute the steps of a transaction. */
interface Means {
  readonly revision: () => number;
  readonly perform: (step: Simple) => Steps<Done>;
  /** Returns the work that the previous operation deferred, such as the deletions of a range; null for none. */
  readonly takeRest: () => Iterable<unknown> | null;
  /** Counts the total size of the transaction's results, to enforce the limit for one reply. */
  readonly size: AnswerSize;
}

/**
 * Executes the steps of a transaction's chosen branch in order. Yields after each record that is read, because one log
 * entry may read a very large number of records.
 */
function* run(plan: Plan, place: string, means: Means): Generator<unknown, Outcome> {
  const results: StepResult[] = [];
  for (const [number, step] of plan.steps.entries()) {
    if (number % ITEMS_PER_STEP === ITEMS_PER_STEP - 1) yield;
    const at = `${place}${plan.branch}[${number}]`;
    if ('branch' in step) {
      const outcome = yield* run(step, `${at}.`, means);
      if ('code' in outcome) return outcome;
      results.push(outcome);
      continue;
    }
    const rest = means.takeRest();
    if (rest !== null) yield* rest;
    const work = means.perform(step);
    const done = 'next' in work ? yield* work : work;
    if (done.type === 'failure') return { code: 'TXN_FAILED', at, cause: stepFailure(done.failure) };
    for (const record of recordsIn(done)) {
      if (!means.size.takes(record)) return { code: 'TXN_FAILED', at, cause: tooLarge() };
      if (record !== null) yield;
    }
    results.push(done);
  }
  return { type: 'txn', revision: means.revision(), succeeded: plan.branch === 'do', results };
}

function stepFailure(failure: Failure): StepFailure {
  switch (failure.code) {
    case 'TXN_FAILED':
    case 'LEASE_EXISTS':
    case 'TOO_MANY_LEASES':
    case 'TOO_MANY_FENCES':
    case 'TOO_MANY_SESSIONS':
    case 'SESSION_EXPIRED':
    case 'SESSION_NOT_OWNED':
    case 'SEQUENCE_ACKNOWLEDGED':
    case 'RESOLVED_NEVER':
    case 'TOO_MANY_UNACKNOWLEDGED':
      throw new InvariantError('a step is no transaction, no request, and grants nothing');
    case 'CONFLICT':
    case 'FENCED':
    case 'NOT_A_COUNTER':
    case 'COUNTER_OVERFLOW':
    case 'COMPACTED':
    case 'FUTURE_REVISION':
    case 'DUPLICATE_KEY':
    case 'LEASE_NOT_FOUND':
    case 'RESULT_TOO_LARGE':
      return failure;
  }
}

/**
 * Ensures that a transaction changes each key at most once, so that a revision has at most one change per key. A put is
 * refused if the transaction has already put or deleted the key. A delete is refused if the transaction has already put
 * the key. Deleting a key twice is allowed.
 */
class Changes {
  readonly #records: RecordTable;
  /** The number of the first history event that this transaction creates. */
  readonly #start: number;
  readonly #put: string[] = [];

  constructor(records: RecordTable, start: number) {
    this.#records = records;
    this.#start = start;
  }

  /**
   * Returns true if the step would change a key that the transaction has already changed. Otherwise returns false, and
   * remembers the keys that the step writes.
   */
  twice(step: WriteOperation): boolean {
    return accessesOf(step).some((access) => this.#changesAgain(access));
  }

  #changesAgain(access: Access): boolean {
    if (access.does === 'read') return false;
    if (access.does === 'delete') {
      const range = textRange(rangeOf(access));
      return this.#put.some((text) => inRange(text, range));
    }
    const text = keyText(access.key);
    if (this.#put.includes(text) || this.#records.lastEvent(text) >= this.#start) return true;
    this.#put.push(text);
    return false;
  }
}
