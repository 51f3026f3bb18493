/**
 * Models transactions for the linearizability checker.
 *
 * The model does not always know a key's revision, so it cannot always evaluate a condition on that revision. If the
 * client got an answer, the model takes the branch that the answer names. Without an answer, the model assumes that the
 * condition held. The opposite case is covered too, because the search also tries leaving the transaction out. That has
 * the same effect as a failed condition, provided that the `otherwise` branch does not write.
 */
import type { Compare, Revision } from '../../../kv/contract/operation.ts';
import { UNSTATED } from '../history/history.ts';
import type { CompareInput, KeyspaceInput, KeyspaceOutput } from './keyspace-forms.ts';
import { thatHasNo } from './keyspace-state.ts';
import type { KeyspaceState } from './keyspace-state.ts';
import { NO_LEASE } from '../history/history.ts';
import { ABSENT, thatMeets } from './record.ts';
import type { KeyState } from './record.ts';

export type TxnInput = Extract<KeyspaceInput, { type: 'txn' }>;
type TxnOutput = Extract<KeyspaceOutput, { type: 'txn' }>;
type FailedOutput = Extract<KeyspaceOutput, { type: 'txnFailed' }>;

/** The functions with which the transaction model evaluates each single step of a transaction. */
export interface Steps {
  answered(state: KeyspaceState, input: KeyspaceInput, output: KeyspaceOutput): KeyspaceState | null;
  unheard(state: KeyspaceState, input: KeyspaceInput): KeyspaceState | null;
  /** Whether the write fails its fencing-token check, which makes the whole transaction fail. */
  isBarred(state: KeyspaceState, input: KeyspaceInput): boolean;
}

export function answeredTxn(
  state: KeyspaceState,
  input: TxnInput,
  output: KeyspaceOutput,
  steps: Steps,
): KeyspaceState | null {
  if (output.type === 'txnFailed') return refusedTxn(state, input, output, steps);
  if (output.type !== 'txn') return null;
  const chosen = choose(state, input, output);
  return chosen === null ? null : perform(chosen, input, output, output.revision, steps);
}

/**
 * Checks that the transaction and its nested transactions can have taken the branches that the answer names. All
 * conditions see the state before the first step. Returns that state, updated with any revisions that the conditions
 * imply, or null if a branch is impossible.
 */
function choose(state: KeyspaceState, input: TxnInput, output: TxnOutput): KeyspaceState | null {
  let after = held(state, input.when, output.succeeded);
  const branch = output.succeeded ? input.do : input.otherwise;
  if (branch.length !== output.results.length) return null;
  for (const [place, step] of branch.entries()) {
    const result = output.results[place];
    if (after === null) return null;
    if (step.type === 'txn') after = result?.type === 'txn' ? choose(after, step, result) : null;
  }
  return after;
}

function held(state: KeyspaceState, when: readonly CompareInput[], succeeded: boolean): KeyspaceState | null {
  if (!succeeded) return when.every((compare) => holds(state, compare) === true) ? null : state;
  if (when.some((compare) => holds(state, compare) === false)) return null;
  return when.reduce(learn, state);
}

function perform(
  state: KeyspaceState,
  input: TxnInput,
  output: TxnOutput,
  revision: Revision,
  steps: Steps,
): KeyspaceState | null {
  let after: KeyspaceState | null = state;
  const branch = output.succeeded ? input.do : input.otherwise;
  for (const [place, step] of branch.entries()) {
    const result = output.results[place];
    if (after === null || result === undefined) return null;
    if (step.type === 'txn') {
      after = result.type === 'txn' ? perform(after, step, result, revision, steps) : null;
    } else {
      const before: KeyspaceState = after;
      after = steps.answered(before, step, result);
      if (after !== before && !bears(result, revision)) return null;
    }
  }
  return after;
}

/** Whether a step's result reports the transaction's revision, as every change in a transaction must. */
function bears(output: KeyspaceOutput, revision: Revision): boolean {
  if (output.type !== 'put' && output.type !== 'increment') return true;
  return output.revision === UNSTATED || revision === UNSTATED || output.revision === revision;
}

/**
 * Checks a TXN_FAILED answer, which names the failed step (`at`) and its error (`cause`). The model runs the earlier
 * steps and checks that the named step can then fail with that error. Returns the state without the transaction's
 * changes, or null if the failure is impossible.
 */
function refusedTxn(
  state: KeyspaceState,
  input: TxnInput,
  { at, cause }: FailedOutput,
  steps: Steps,
): KeyspaceState | null {
  // Always accept a DUPLICATE_KEY error (the transaction wrote a key twice). The replay checker verifies that error.
  if (cause.type === 'duplicate') return state;
  const path = [...at.matchAll(/(do|otherwise)\[(\d+)\]/gu)];
  let met: KeyspaceState = state;
  let txn: TxnInput = input;
  for (const [depth, [, branch, number]] of path.entries()) {
    if (held(state, txn.when, branch === 'do') === null) return null;
    const list = branch === 'do' ? txn.do : txn.otherwise;
    const place = Number(number);
    for (const step of list.slice(0, place)) met = steps.unheard(met, step) ?? met;
    const failing = list[place];
    if (failing === undefined) return null;
    if (depth === path.length - 1) {
      if (steps.answered(met, failing, cause) === null) return null;
      return cause.type === 'leaseNotFound' ? thatHasNo(state, cause.lease) : state;
    }
    if (failing.type !== 'txn') return null;
    txn = failing;
  }
  return null;
}

export function unheardTxn(state: KeyspaceState, input: TxnInput, steps: Steps): KeyspaceState | null {
  const changes: KeyspaceInput[] = [];
  const known = plan(state, input, changes);
  let after = known;
  for (const change of changes) {
    const next = steps.unheard(after, change);
    // `next` is null if the step fails or changes nothing. A successful put always changes the state, so null means
    // that the put failed. A failed put or a failed fencing-token check aborts the whole transaction.
    if (next === null && (change.type === 'put' || steps.isBarred(after, change))) return null;
    after = next ?? after;
  }
  return after === known ? null : after;
}

/**
 * Selects the branches of a transaction that got no answer, and appends their steps to `changes` in order. A condition
 * on a revision that the model does not know is assumed to hold. Returns the state with such revisions filled in.
 */
function plan(state: KeyspaceState, input: TxnInput, changes: KeyspaceInput[]): KeyspaceState {
  const succeeded = input.when.every((compare) => holds(state, compare) !== false);
  let after = succeeded ? input.when.reduce(learn, state) : state;
  for (const step of succeeded ? input.do : input.otherwise) {
    if (step.type === 'txn') after = plan(after, step, changes);
    else changes.push(step);
  }
  return after;
}

/** Evaluates a comparison. Returns null if the result depends on a revision that the model does not know. */
function holds(state: KeyspaceState, { from, to, operator, operand }: CompareInput): boolean | null {
  const there = state.keys.slice(from, to).filter((key) => key.type === 'present');
  if (there.length === 0) return holdsOfNone(operator, operand);
  const verdicts = there.map((key) => holdsOf(key, operator, operand));
  if (verdicts.includes(false)) return false;
  return verdicts.includes(null) ? null : true;
}

function holdsOfNone(operator: Compare['operator'], operand: CompareInput['operand']): boolean {
  if (operand.type === 'value') return false;
  return operand.type === 'lease'
    ? accepts(operator, NO_LEASE, operand.lease)
    : accepts(operator, 0, operand.number);
}

function holdsOf(
  key: Extract<KeyState, { type: 'present' }>,
  operator: Compare['operator'],
  operand: CompareInput['operand'],
): boolean | null {
  switch (operand.type) {
    case 'value':
      return accepts(operator, key.value, operand.value);
    case 'version':
      return accepts(operator, key.version, operand.number);
    case 'lease':
      return accepts(operator, key.lease, operand.lease);
    case 'createRevision':
      return key.created === UNSTATED ? null : accepts(operator, key.created, operand.number);
    case 'modRevision':
      return key.modified === UNSTATED ? null : accepts(operator, key.modified, operand.number);
  }
}

function accepts<T extends string | number | bigint>(
  operator: Compare['operator'],
  left: T,
  right: T,
): boolean {
  switch (operator) {
    case '=':
      return left === right;
    case '!=':
      return left !== right;
    case '<':
      return left < right;
    case '>':
      return left > right;
  }
}

/**
 * Updates the state with a comparison that is known to be true. Only `modRevision = n` adds information: it fills in
 * the revision of keys whose revision was unknown.
 */
function learn(state: KeyspaceState, { from, to, operator, operand }: CompareInput): KeyspaceState {
  if (operator !== '=' || operand.type !== 'modRevision') return state;
  const keys = state.keys.map((key, place) => {
    if (place < from || place >= to || key.type === ABSENT.type || key.modified !== UNSTATED) return key;
    return thatMeets(key, [{ type: 'revision', modRevision: operand.number }]) ?? key;
  });
  return { ...state, keys };
}
