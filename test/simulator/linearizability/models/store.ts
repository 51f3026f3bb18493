/**
 * Lets the linearizability search use the reference model of the store (simulator/model). The search sees
 * only one group of keys and does not rely on the order of revisions, so its states are incomplete:
 *
 * - **The store's revision** is taken from each response, and serves only as the label of a change.
 * - **A write without a response** gives its records the revision `UNKNOWN`. The search guesses the result of
 *   a comparison with it. It learns the number from the first response that shows it, and later ones must
 *   agree.
 * - **Earlier revisions** are missing, so a transaction's read of one may have any result.
 * - **A lease without keys** ends when a response first reports that it is gone. Its end changes no key, so
 *   the search does not treat it as an operation.
 *
 *   put answered with revision 7   modified 7, created 7, version 1
 *   put without a response         modified ?, created 7, version 2
 *   get returns modRevision 9      modified 9: all later responses must agree
 */
import type {
  Compare,
  Failure,
  HistoricalResult,
  KvRecord,
  Operation,
  OperationResponse,
  QueryResult,
  Revision,
  StepFailure,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import { isBytes } from '../../../../src/wire/bytes/is-bytes.ts';
import { recordsByLease, withLease, withoutLease } from '../../model/leases.ts';
import type { Oracle, RevisionField } from '../../model/operation-model.ts';
import { DEFAULT_CONTEXT, UNKNOWN } from '../../model/operation-model.ts';
import { step } from '../../model/operations.ts';
import type { ModelState } from '../../model/state.ts';
import { bytesToText, EMPTY_STATE, NO_LEASE } from '../../model/state.ts';
import type { OnUnknownFieldLearned } from '../history/compare.ts';
import { ANY_HISTORICAL_RESULT, asQueryResult, readMatches, responsesMatch } from '../history/compare.ts';
import type { ClientOperation } from '../history/history.ts';
import { NOT_RECORDED } from '../history/history.ts';
import type { Model, TimedCall } from './model.ts';

export interface StoreInput {
  readonly call: ClientOperation;
  /**
   * For a write with an unknown outcome: the response that it got according to the log, if there is a log.
   */
  readonly replayed: OperationResponse | undefined;
}

/** The response is part of the input's `call`. */
export type StoreModel = Model<StoreInput, null, ModelState>;

export function storeCall(call: ClientOperation, replayed?: OperationResponse): TimedCall<StoreInput, null> {
  const { callMs, returnMs, outcome } = call;
  return {
    callMs,
    returnMs,
    input: { call, replayed },
    response: outcome.type === 'ok' ? HAS_RESPONSE : null,
  };
}

const HAS_RESPONSE = { output: null };

export interface StoreScope {
  /** The keys and leases that a report describes. */
  readonly keys: readonly string[];
  readonly leases: readonly bigint[];
  /** The leases whose grant is in the history. All others exist from the start. */
  readonly granted: ReadonlySet<bigint | null>;
}

export function storeModel(scope: StoreScope): StoreModel {
  const older = scope.leases.filter((id) => !scope.granted.has(id));
  return {
    initial: older.reduce((state, id) => withLease(state, id, UNKNOWN), EMPTY_STATE),
    step: (state, { call }) => stepCompleted(state, call),
    stepUnknown(state, { call, replayed }) {
      if (call.type === 'read') return null;
      return replayed === undefined
        ? stepUnknown(state, call.operation)
        : stepWrite(state, call.operation, replayed);
    },
    identity: createStateKeyFunction(),
    describe: (state) => describeState(scope, state),
  };
}

function stepCompleted(state: ModelState, call: ClientOperation): ModelState | null {
  if (call.outcome.type !== 'ok') return null;
  if (call.type === 'write') return stepWrite(state, call.operation, call.outcome.output);
  const { revision, result } = call.outcome.output;
  if (call.query.type === 'txn') {
    return findMatchingState(state, call.query, result, revision === NOT_RECORDED ? UNKNOWN : revision);
  }
  const guesses = new GuessingOracle(null);
  return readMatches(state, call.query, result, guesses.learn) ? guesses.appliedTo(state) : null;
}

/** Returns the state after a write that got the response `received`; null if that response is impossible. */
function stepWrite(before: ModelState, requested: Operation, received: OperationResponse): ModelState | null {
  const failure = failureIn(received);
  // The model has no quota of leases.
  if (requested.type === 'leaseGrant' && failure?.code === 'TOO_MANY_LEASES') return before;
  const state = missingLeases(requested, received).reduce(withoutUnusedLease, before);
  const operation = withKnownFields(requested, received);
  if (received.revision === NOT_RECORDED) return findMatchingState(state, operation, received, UNKNOWN - 1);
  // The response has either a new revision or, if nothing changed, the store's current one.
  const changed =
    failure === null ? findMatchingState(state, operation, received, received.revision - 1) : null;
  return changed ?? findMatchingState(state, operation, received, received.revision);
}

/**
 * Runs the operation at `revision` with all guesses. Returns the first state whose response agrees with
 * `received`.
 */
function findMatchingState(
  state: ModelState,
  operation: Operation,
  received: OperationResponse | QueryResult,
  revision: Revision,
): ModelState | null {
  const guesses = new GuessingOracle(failureIn(received));
  do {
    const done = step({ ...state, revision }, operation, { ...DEFAULT_CONTEXT, oracle: guesses });
    const expected = 'revision' in received ? done.response : asQueryResult(done.response);
    const after = responsesMatch(expected, received, guesses.learn) ? guesses.appliedTo(done.state) : null;
    if (after !== null) return after;
  } while (guesses.next());
  return null;
}

/**
 * Applies a write whose outcome is unknown, with the first guesses that let it change something. Returns null
 * if there are none. The search also tries to leave the write out, which covers the guesses with which it
 * fails.
 */
function stepUnknown(state: ModelState, requested: Operation): ModelState | null {
  if (requested.type === 'leaseGrant' && requested.id === NO_LEASE) return null;
  const operation = withKnownFields(requested, null);
  const guesses = new GuessingOracle(null);
  do {
    const context = { ...DEFAULT_CONTEXT, oracle: guesses };
    const { state: after } = step({ ...state, revision: UNKNOWN - 1 }, operation, context);
    const isChanged =
      after.records !== state.records ||
      after.leases.size > state.leases.size ||
      fencesText(after) !== fencesText(state);
    if (isChanged) return guesses.appliedTo(after);
  } while (guesses.next());
  return null;
}

/** Completes a grant with the id that the cluster chose, and marks a time to live that was not recorded. */
function withKnownFields(operation: Operation, received: OperationResponse | null): Operation {
  if (operation.type !== 'leaseGrant') return operation;
  const id = operation.id === NO_LEASE && received?.type === 'leaseGrant' ? received.lease : operation.id;
  return { ...operation, id, ttlMs: operation.ttlMs === NOT_RECORDED ? UNKNOWN : operation.ttlMs };
}

/** Returns the leases that, according to the response, did not exist before the operation. */
function missingLeases(operation: Operation, received: OperationResponse): readonly bigint[] {
  if (received.type === 'leaseGrant') return [received.lease];
  if (operation.type === 'leaseRenew' && received.type === 'leaseRenew') {
    return operation.ids.filter((_, at) => received.ttlsMs[at] === 0);
  }
  const failure = failureIn(received);
  return failure?.code === 'LEASE_NOT_FOUND' ? [failure.lease] : [];
}

function withoutUnusedLease(state: ModelState, id: bigint): ModelState {
  return recordsByLease(state, id).length === 0 ? withoutLease(state, id) : state;
}

/** Returns the failure of a response; for a transaction, the failure of its step. */
function failureIn(received: OperationResponse | QueryResult): Failure | null {
  if (received.type !== 'failure') return null;
  return received.failure.code === 'TXN_FAILED' ? received.failure.cause : received.failure;
}

/** An unknown revision of a record, and the number that it must be. */
interface RevealedRevision {
  readonly record: Pick<KvRecord, 'key' | 'version'>;
  readonly field: RevisionField;
  readonly revision: Revision;
}

/**
 * Guesses the answers to the model's questions during one operation. The first run answers every question
 * with yes, and `next` steps through all other sequences of answers. With a log, revisions are known and
 * there are few questions.
 */
class GuessingOracle implements Oracle {
  readonly #failure: Failure | null;
  readonly #guesses: boolean[] = [];
  #usedGuesses = 0;
  #facts: RevealedRevision[] = [];

  /** `failure` is the failure that the client received, if any. */
  constructor(failure: Failure | null) {
    this.#failure = failure;
  }

  compare(record: KvRecord, field: RevisionField, operator: Compare['operator'], revision: number): boolean {
    const holds = this.#guess();
    if (operator === (holds ? '=' : '!=')) this.#facts.push({ record, field, revision });
    return holds;
  }

  historical(): HistoricalResult | StepFailure {
    const failure = this.#failure;
    if (failure?.code !== 'COMPACTED' && failure?.code !== 'FUTURE_REVISION') return ANY_HISTORICAL_RESULT;
    return this.#guess() ? failure : ANY_HISTORICAL_RESULT;
  }

  readonly learn: OnUnknownFieldLearned = ({ key, version }, field, revision) => {
    if (!isBytes(key) || typeof version !== 'number') return;
    if (field !== 'createRevision' && field !== 'modRevision') return;
    this.#facts.push({ record: { key, version }, field, revision });
  };

  /** Prepares the next run. Returns false if all sequences of answers were tried. */
  next(): boolean {
    const lastYes = this.#guesses.lastIndexOf(true);
    if (lastYes < 0) return false;
    this.#guesses.splice(lastYes, Infinity, false);
    this.#usedGuesses = 0;
    this.#facts = [];
    return true;
  }

  /** Fills in the revisions that this run has revealed. Returns null if they contradict each other. */
  appliedTo(state: ModelState): ModelState | null {
    if (this.#facts.length === 0) return state;
    let { records } = state;
    for (const { record, field, revision } of this.#facts) {
      const key = bytesToText(record.key);
      // At version 1 both revisions are equal, so each determines the other.
      for (const name of record.version === 1 ? BOTH_FIELDS : [field]) {
        const current = records.get(key);
        // The operation itself may have deleted or replaced the record.
        if (current === undefined || (name === 'modRevision' && current.version !== record.version)) continue;
        if (current[name] !== UNKNOWN && current[name] !== revision) return null;
        records = records.with(key, { ...current, [name]: revision });
      }
    }
    return { ...state, records };
  }

  #guess(): boolean {
    if (this.#usedGuesses === this.#guesses.length) this.#guesses.push(true);
    this.#usedGuesses += 1;
    return this.#guesses[this.#usedGuesses - 1] === true;
  }
}

const BOTH_FIELDS: readonly RevisionField[] = ['createRevision', 'modRevision'];

interface EncodedState {
  readonly state: ModelState;
  readonly records: readonly KvRecord[];
  readonly numbers: readonly number[];
  readonly text: string;
}

/**
 * Returns a function that gives each state a text, which is equal exactly for states with equal records,
 * leases and fences. The text lists a number for each record, so that its length does not depend on the
 * values.
 */
function createStateKeyFunction(): (state: ModelState) => string {
  const byContent = new Map<string, number>();
  const numberOf = ({ key, value, createRevision, modRevision, version, lease }: KvRecord): number => {
    const content = `${modRevision} ${createRevision} ${version} ${lease} ${key.length} ${bytesToText(key)}${bytesToText(value)}`;
    const known = byContent.get(content);
    if (known !== undefined) return known;
    byContent.set(content, byContent.size);
    return byContent.size - 1;
  };
  // A call changes few records or none, so the text and the numbers of the previous state are reused.
  let last: EncodedState = { state: EMPTY_STATE, records: [], numbers: [], text: '||' };
  return (state) => {
    const { state: before } = last;
    if (
      state.records === before.records &&
      state.leases === before.leases &&
      state.fences === before.fences
    ) {
      return last.text;
    }
    const records = state.records.values();
    const shift = last.records.length - records.length;
    const numbers = records.map((record, at) => {
      const old = last.records[at] === record ? at : Math.max(0, at + shift);
      return (last.records[old] === record ? last.numbers[old] : undefined) ?? numberOf(record);
    });
    const leases = state.leases.values().map(({ id, ttlMs }) => `${id}:${ttlMs}`);
    last = { state, records, numbers, text: `${numbers.join(' ')}|${leases.join(' ')}|${fencesText(state)}` };
    return last.text;
  };
}

function fencesText({ fences }: ModelState): string {
  return fences.size === 0 ? '' : JSON.stringify([...fences].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

function describeState({ keys, leases }: StoreScope, state: ModelState): string {
  const all = new Set([...keys, ...state.records.values().map(({ key }) => bytesToText(key))]);
  return [
    ...[...all].toSorted().map((key) => `${key} ${describeRecord(state.records.get(key))}`),
    ...leases.filter((id) => !state.leases.has(id)).map((id) => `there is no lease ${id}`),
    ...[...state.fences].map(([prefix, waitQueue]) => `${prefix} is fenced with ${waitQueue}`),
  ].join(', ');
}

function describeRecord(record: KvRecord | undefined): string {
  if (record === undefined) return 'is absent';
  const revision = record.modRevision === UNKNOWN ? 'an unknown revision' : `revision ${record.modRevision}`;
  const lease = record.lease === NO_LEASE ? '' : `, lease ${record.lease}`;
  return `= ${JSON.stringify(bytesToText(record.value))} (version ${record.version}, ${revision}${lease})`;
}
