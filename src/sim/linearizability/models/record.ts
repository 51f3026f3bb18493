/**
 * What the search knows about one key. The search does not rely on the order of revisions; it treats a revision only as
 * the label of a change. A revision becomes known from the answer of the write or from the first read, and must be the
 * same in all later answers.
 *
 *   put answered with revision 7   modified 7, created 7, version 1
 *   put without an answer          modified ?, created 7, version 2
 *   get returns modRevision 9      modified 9: all later answers must agree
 */
import { NO_LEASE } from '../history/history.ts';
import type { Condition, KvRecord, Revision } from '../../../kv/contract/operation.ts';
import { UNSTATED } from '../history/history.ts';
import { bytesText } from '../history/text.ts';

export type KeyState = Absent | Present;

export interface Absent {
  readonly type: 'absent';
  readonly identity: '';
}

export interface Present {
  readonly type: 'present';
  readonly value: string;
  /** The number of puts since the key was created. Always known, because the store was empty at the start. */
  readonly version: number;
  /** The key's create revision; UNSTATED until an answer reveals it. */
  readonly created: Revision;
  readonly modified: Revision;
  /** The lease that the key is attached to; NO_LEASE if it has none. */
  readonly lease: bigint;
  readonly identity: string;
}

/** A record as it appears in an answer, with key and value as text. */
export interface Shown {
  readonly key: string;
  readonly value: string;
  readonly version: number;
  readonly created: Revision;
  readonly modified: Revision;
  readonly lease: bigint;
}

export const ABSENT: Absent = { type: 'absent', identity: '' };

export function present(facts: Omit<Present, 'type' | 'identity'>): Present {
  const { value, version, created, modified, lease } = facts;
  // The value is prefixed with its length, so that concatenated identities of several keys are unambiguous.
  const identity = `${modified}.${created}.${version}.${lease}.${value.length}.${value}`;
  return { type: 'present', value, version, created, modified, lease, identity };
}

export function shown(record: KvRecord): Shown {
  const { version, createRevision: created, modRevision: modified, lease } = record;
  return { key: bytesText(record.key), value: bytesText(record.value), version, created, modified, lease };
}

/** Returns the lease that the key is attached to; NO_LEASE if the key is absent or has no lease. */
export function leaseOf(key: KeyState): bigint {
  return key.type === 'absent' ? NO_LEASE : key.lease;
}

export function afterPut(before: KeyState, value: string, modified: Revision, lease: bigint): Present {
  if (before.type === 'absent') return present({ value, version: 1, created: modified, modified, lease });
  return present({ value, version: before.version + 1, created: before.created, modified, lease });
}

/**
 * Matches a record in an answer with the key's state. Returns the state with any revisions learnt; null on a mismatch.
 */
export function recognise(state: KeyState, answer: Shown | null, withValue = true): KeyState | null {
  if (answer === null || state.type === 'absent')
    return answer === null && state.type === 'absent' ? state : null;
  if ((withValue && answer.value !== state.value) || answer.lease !== state.lease) return null;
  if (unify(state.version, answer.version) === null) return null;
  return named(state, answer.created, answer.modified);
}

/** Assumes that all conditions held. Returns the key's state with any revision learnt, or null if one cannot hold. */
export function thatMeets(state: KeyState, conditions: readonly Condition[]): KeyState | null {
  let met: KeyState | null = state;
  for (const condition of conditions) {
    if (met !== null) met = meets(met, condition);
  }
  return met;
}

function meets(state: KeyState, condition: Condition): KeyState | null {
  switch (condition.type) {
    case 'absent':
      return state.type === 'absent' ? state : null;
    case 'present':
      return state.type === 'present' ? state : null;
    case 'version':
      return state.type === 'present' && state.version === condition.version ? state : null;
    case 'revision':
      // A condition on revision 0 never holds: no record has it. Checked here because `named` reads 0 as UNSTATED.
      if (state.type === 'absent' || condition.modRevision === 0) return null;
      return named(state, UNSTATED, condition.modRevision);
  }
}

/** Assumes that the key was created at this revision. Returns its state with that fact, or null if it is impossible. */
export function createdAt(state: KeyState, revision: Revision): KeyState | null {
  return state.type === 'absent' ? null : named(state, revision, UNSTATED);
}

/** Whether all conditions certainly hold. A condition on a revision that is still unknown is not certain. */
export function surelyMeets(state: KeyState, conditions: readonly Condition[]): boolean {
  return thatMeets(state, conditions) === state;
}

/**
 * Merges reported create and mod revisions into a key's state; returns null on a contradiction. At version 1 the two
 * revisions must be equal, so either reveals the other.
 */
function named(state: Present, createdNow: Revision, modifiedNow: Revision): Present | null {
  let created = unify(state.created, createdNow);
  let modified = unify(state.modified, modifiedNow);
  if (created === null || modified === null) return null;
  if (state.version === 1) {
    const both = unify(created, modified);
    if (both === null) return null;
    created = both;
    modified = both;
  }
  if (created === state.created && modified === state.modified) return state;
  return present({ ...state, created, modified });
}

/**
 * Merges two numbers that may be UNSTATED. Returns the known one, UNSTATED if neither is known, or null if they differ.
 */
function unify(known: number, told: number): number | null {
  if (told === UNSTATED) return known;
  return known === UNSTATED || known === told ? told : null;
}
