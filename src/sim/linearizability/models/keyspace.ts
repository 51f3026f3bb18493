/**
 * A sequential model of a group of the store's keys, for the linearizability search. Keys are in one group if an
 * operation such as a scan, a getMany or a range delete uses them together (partition.ts).
 *
 * keyspace-state.ts defines the model's state. record.ts explains how the model learns revisions from answers.
 */
import type { Model } from './model.ts';
import { counterOf, fitsCounter } from './counter-text.ts';
import { answeredFence, barring, passing, unheardFence } from './keyspace-fences.ts';
import type { FencedInput } from './keyspace-fences.ts';
import type { KeyspaceInput, KeyspaceOutput } from './keyspace-forms.ts';
import { answeredLease, unheardLease } from './keyspace-leases.ts';
import {
  canHangOn,
  describeState,
  emptied,
  identityOf,
  initialState,
  keyAt,
  presentIn,
  replaced,
  thatHasNo,
} from './keyspace-state.ts';
import type { KeyspaceState, KnownLease } from './keyspace-state.ts';
import { answeredTxn, unheardTxn } from './keyspace-txn.ts';
import type { Steps } from './keyspace-txn.ts';
import { NO_LEASE } from '../history/history.ts';
import { ABSENT, afterPut, leaseOf, recognise, surelyMeets, thatMeets } from './record.ts';
import type { KeyState, Shown } from './record.ts';
import { UNSTATED } from '../history/history.ts';

type PutInput = Extract<KeyspaceInput, { type: 'put' }>;
type DeleteInput = Extract<KeyspaceInput, { type: 'delete' }>;
type IncrementInput = Extract<KeyspaceInput, { type: 'increment' }>;
type ScanInput = Extract<KeyspaceInput, { type: 'scan' }>;
type PageOutput = Extract<KeyspaceOutput, { type: 'page' }>;

/** Returns the model for the given sorted keys. `leases` must list every lease that the checked operations mention. */
export function keyspaceModel(
  keys: readonly string[],
  leases: readonly KnownLease[] = [],
): Model<KeyspaceInput, KeyspaceOutput, KeyspaceState> {
  return {
    initial: initialState(keys.length, leases),
    answered: (state, input, output) => answered(keys, state, input, output),
    unheard: (state, input) => unheard(keys, state, input),
    identity: identityOf,
    describe: (state) => describeState(keys, state),
  };
}

function answered(
  keys: readonly string[],
  state: KeyspaceState,
  input: KeyspaceInput,
  output: KeyspaceOutput,
): KeyspaceState | null {
  switch (input.type) {
    case 'put':
    case 'delete':
    case 'increment':
      return answeredWrite(keys, state, input, output);
    case 'fenceSet':
    case 'fenceRemove':
      return answeredFence(state, input, output);
    case 'get':
      return output.type === 'records' ? recogniseAll(state, input.keys, output.records) : null;
    case 'scan':
      return output.type === 'page' ? answeredScan(keys, state, input, output) : null;
    case 'past':
      return output.type === 'past' || output.type === 'unreadable' ? state : null;
    case 'txn':
      return answeredTxn(state, input, output, stepsOn(keys));
    case 'leaseGrant':
    case 'leaseRenew':
    case 'leaseRevoke':
      return answeredLease(state, input, output);
  }
}

function answeredWrite(
  keys: readonly string[],
  state: KeyspaceState,
  input: FencedInput,
  output: KeyspaceOutput,
): KeyspaceState | null {
  if (output.type === 'fenced') return barring(keys, state, input, output.current);
  const passed = passing(keys, state, input);
  if (passed === null) return null;
  if (input.type === 'put') return answeredPut(passed, input, output);
  if (input.type === 'delete') return answeredDelete(keys, passed, input, output);
  return answeredIncrement(passed, input, output);
}

function answeredPut(state: KeyspaceState, input: PutInput, output: KeyspaceOutput): KeyspaceState | null {
  const { key, value, conditions, returnPrevious } = input;
  const before = keyAt(state, key);
  if (output.type === 'conflict') return refused(state, key, conditions, output.current);
  const met = thatMeets(before, conditions);
  if (met === null) return null;
  if (output.type === 'leaseNotFound') {
    const isAsked = input.lease !== NO_LEASE && input.lease === output.lease;
    return isAsked ? thatHasNo(replaced(state, key, met), output.lease) : null;
  }
  const lease = leaseWanted(input, before);
  if (output.type !== 'put' || !canHangOn(state, lease)) return null;
  const told = returnPrevious || output.previous !== null ? recognise(met, output.previous) : met;
  return told === null ? null : replaced(state, key, afterPut(told, value, output.revision, lease));
}

/** Returns the lease that the key has after the put. A put without a lease detaches the key from its former lease. */
function leaseWanted({ lease }: PutInput, before: KeyState): bigint {
  return lease === 'keep' ? leaseOf(before) : lease;
}

/**
 * Checks a CONFLICT answer. The record in the answer (`current`) must match the key's state, and the write's conditions
 * must be able to fail. Returns the state, updated with the record's revisions, or null if the answer is impossible.
 */
function refused(
  state: KeyspaceState,
  key: number,
  conditions: PutInput['conditions'],
  current: Shown | null,
): KeyspaceState | null {
  const told = recognise(keyAt(state, key), current);
  return told === null || surelyMeets(told, conditions) ? null : replaced(state, key, told);
}

function answeredDelete(
  keys: readonly string[],
  state: KeyspaceState,
  input: DeleteInput,
  output: KeyspaceOutput,
): KeyspaceState | null {
  const { from, to, single, conditions, returnPrevious } = input;
  if (output.type === 'conflict') {
    // Conditions apply only to single keys, so a range delete returns CONFLICT if and only if it has conditions.
    if (!single) return conditions.length > 0 ? state : null;
    return refused(state, from, conditions, output.current);
  }
  if (output.type !== 'delete' || (!single && conditions.length > 0)) return null;
  const met = single ? thatMeets(keyAt(state, from), conditions) : ABSENT;
  if (met === null) return null;
  const before = single ? replaced(state, from, met) : state;
  const there = presentIn(before, from, to);
  if (output.deleted !== there.length) return null;
  const previous = returnPrevious || output.previous.length > 0;
  if (previous && recogniseRecords(keys, before, there, output.previous, true) === null) return null;
  return emptied(before, from, to);
}

function answeredIncrement(
  state: KeyspaceState,
  { key, by }: IncrementInput,
  output: KeyspaceOutput,
): KeyspaceState | null {
  const before = keyAt(state, key);
  const number = before.type === 'absent' ? 0n : counterOf(before.value);
  if (number === null) return output.type === 'notACounter' ? state : null;
  const sum = number + by;
  if (!fitsCounter(sum)) return output.type === 'overflow' && output.value === number ? state : null;
  if (output.type !== 'increment' || output.value !== sum) return null;
  if (before.type === 'present' && by === 0n) return state;
  return replaced(state, key, afterPut(before, sum.toString(), output.revision, leaseOf(before)));
}

/**
 * Checks one page of a scan result. The page must begin at the start of the range, have no gap and respect the client's
 * limit. A node may cut a page short at its own size limit. Such a page must have at least one record and set `more`.
 */
function answeredScan(
  keys: readonly string[],
  state: KeyspaceState,
  { from, to, limit, reverse, keysOnly, countOnly }: ScanInput,
  { records, count, more }: PageOutput,
): KeyspaceState | null {
  const there = presentIn(state, from, to);
  if (countOnly) return count === there.length && records.length === 0 && !more ? state : null;
  if (count !== records.length || (limit !== 0 && count > limit) || (count === 0 && there.length > 0))
    return null;
  if (more !== count < there.length) return null;
  const page = (reverse ? there.toReversed() : there).slice(0, count);
  return recogniseRecords(keys, state, page, records, !keysOnly);
}

/** Applies an operation whose outcome is unknown. Returns the new state, or null if the operation changes nothing. */
function unheard(keys: readonly string[], state: KeyspaceState, input: KeyspaceInput): KeyspaceState | null {
  switch (input.type) {
    case 'put':
    case 'delete':
    case 'increment': {
      const passed = passing(keys, state, input);
      return passed === null ? null : unheardWrite(passed, input);
    }
    case 'fenceSet':
    case 'fenceRemove':
      return unheardFence(state, input);
    case 'get':
    case 'scan':
    case 'past':
      return null;
    case 'txn':
      return unheardTxn(state, input, stepsOn(keys));
    case 'leaseGrant':
    case 'leaseRenew':
    case 'leaseRevoke':
      return unheardLease(state, input);
  }
}

function unheardWrite(state: KeyspaceState, input: FencedInput): KeyspaceState | null {
  if (input.type === 'delete') return unheardDelete(state, input);
  if (input.type === 'increment') return unheardIncrement(state, input);
  const met = thatMeets(keyAt(state, input.key), input.conditions);
  const lease = leaseWanted(input, keyAt(state, input.key));
  if (met === null || !canHangOn(state, lease)) return null;
  return replaced(state, input.key, afterPut(met, input.value, UNSTATED, lease));
}

function stepsOn(keys: readonly string[]): Steps {
  return {
    answered: (state, input, output) => answered(keys, state, input, output),
    unheard: (state, input) => unheard(keys, state, input),
    isBarred: (state, input) => 'fence' in input && passing(keys, state, input) === null,
  };
}

function unheardDelete(state: KeyspaceState, input: DeleteInput): KeyspaceState | null {
  const { from, to, single, conditions } = input;
  const met = single ? thatMeets(keyAt(state, from), conditions) !== null : conditions.length === 0;
  return met && presentIn(state, from, to).length > 0 ? emptied(state, from, to) : null;
}

function unheardIncrement(state: KeyspaceState, { key, by }: IncrementInput): KeyspaceState | null {
  const before = keyAt(state, key);
  const number = before.type === 'absent' ? 0n : counterOf(before.value);
  if (number === null || !fitsCounter(number + by)) return null;
  if (before.type === 'present' && by === 0n) return null;
  return replaced(state, key, afterPut(before, (number + by).toString(), UNSTATED, leaseOf(before)));
}

/**
 * Checks the records that a get returned, one for each requested key, against the state. Returns the state, updated
 * with the records' revisions, or null on a mismatch.
 */
function recogniseAll(
  state: KeyspaceState,
  asked: readonly number[],
  answers: readonly (Shown | null)[],
): KeyspaceState | null {
  if (asked.length !== answers.length) return null;
  let after: KeyspaceState | null = state;
  for (const [slot, key] of asked.entries()) {
    if (after === null) return null;
    const told = recognise(keyAt(after, key), answers[slot] ?? null);
    after = told === null ? null : replaced(after, key, told);
  }
  return after;
}

/**
 * Checks that `records` match the keys with the indexes `places`, in that order. Returns the state, updated with the
 * records' revisions, or null on a mismatch.
 */
function recogniseRecords(
  keys: readonly string[],
  state: KeyspaceState,
  places: readonly number[],
  records: readonly Shown[],
  withValue: boolean,
): KeyspaceState | null {
  if (places.length !== records.length) return null;
  let after = state;
  for (const [slot, place] of places.entries()) {
    const record = records[slot];
    if (record === undefined || record.key !== keys[place]) return null;
    const told = recognise(keyAt(after, place), record, withValue);
    if (told === null) return null;
    after = replaced(after, place, told);
  }
  return after;
}
