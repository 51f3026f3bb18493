/**
 * The state of one key in the linearizability search. The search does not rely on the order of revisions; it treats a
 * revision only as the label of a change. It learns a write's revision from the answer to that write. If the write got
 * no answer, it learns the revision from the first read of the key. All later answers must report the same revision.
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
  /** The key's create revision; `UNSTATED` (unknown) until an answer reports it. */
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
 * Checks a record in an answer against the key's state. Returns null on a mismatch. Otherwise returns the state, with
 * any unknown revisions filled in from the record.
 */
export function recognise(state: KeyState, answer: Shown | null, withValue = true): KeyState | null {
  if (answer === null || state.type === 'absent')
    return answer === null && state.type === 'absent' ? state : null;
  if ((withValue && answer.value !== state.value) || answer.lease !== state.lease) return null;
  if (unify(state.version, answer.version) === null) return null;
  return named(state, answer.created, answer.modified);
}

/**
 * Checks that all conditions of a write can hold for the key. Returns null if they cannot. Otherwise returns the key's
 * state, with an unknown revision filled in if a condition names it.
 */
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
      // A condition on revision 0 never holds, because no record has that revision. Reject it here, because the
      // function `named` would treat 0 as an unknown revision and accept the condition.
      if (state.type === 'absent' || condition.modRevision === 0) return null;
      return named(state, UNSTATED, condition.modRevision);
  }
}

/** Returns the key's state with its create revision set to `revision`; null if that contradicts the state. */
export function createdAt(state: KeyState, revision: Revision): KeyState | null {
  return state.type === 'absent' ? null : named(state, revision, UNSTATED);
}

/** Whether all conditions certainly hold. Returns false if a condition depends on a revision that is still unknown. */
export function surelyMeets(state: KeyState, conditions: readonly Condition[]): boolean {
  return thatMeets(state, conditions) === state;
}

/**
 * Merges reported create and mod revisions into a key's state. Returns null if they contradict the state. A key at
 * version 1 has equal create and mod revisions, so knowing one of them determines the other.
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
 * Merges two revisions or versions, each of which may be unknown (`UNSTATED`). Returns the known value, `UNSTATED` if
 * both are unknown, or null if both are known and differ.
 */
function unify(known: number, told: number): number | null {
  if (told === UNSTATED) return known;
  return known === UNSTATED || known === told ? told : null;
}
