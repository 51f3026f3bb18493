/**
 * The state of the keyspace model: a group of keys, their leases, and the prefixes that require a fencing token. A
 * state is immutable; each operation creates a new state.
 *
 * If a lease has no keys, its expiry changes no key, so the search does not treat that expiry as an operation. Instead,
 * the model marks such a lease as gone when an answer first reports that it is gone.
 */
import { NO_FENCES } from '../history/fenced-lines.ts';
import type { Fences } from '../history/fenced-lines.ts';
import { UNSTATED } from '../history/history.ts';
import { NO_LEASE } from '../history/history.ts';
import { ABSENT, leaseOf } from './record.ts';
import type { KeyState } from './record.ts';

export interface KeyspaceState {
  /** The state of each key in the model, sorted by key. */
  readonly keys: readonly KeyState[];
  readonly leases: Leases;
  readonly fences: Fences;
}

/**
 * Tracks which leases exist. `bits` assigns one bit to each lease id. In the mask `gone`, that bit is set if the lease
 * does not exist. A mask is used because the search compares states as strings, and equal sets give equal masks.
 */
interface Leases {
  readonly bits: ReadonlyMap<bigint, bigint>;
  readonly gone: bigint;
}

/**
 * A lease id that occurs in the history. If `granted` is true, the history contains the grant, so the lease does not
 * exist initially. Otherwise the lease exists from the start.
 */
export interface KnownLease {
  readonly id: bigint;
  readonly granted: boolean;
}

export function initialState(keyCount: number, leases: readonly KnownLease[]): KeyspaceState {
  const bits = new Map(leases.map(({ id }, place) => [id, 1n << BigInt(place)]));
  const gone = leases.reduce((all, { id, granted }) => (granted ? all | (bits.get(id) ?? 0n) : all), 0n);
  return { keys: Array.from({ length: keyCount }, () => ABSENT), leases: { bits, gone }, fences: NO_FENCES };
}

export function keyAt({ keys }: KeyspaceState, place: number): KeyState {
  return keys[place] ?? ABSENT;
}

export function presentIn(state: KeyspaceState, from: number, to: number): number[] {
  const places: number[] = [];
  for (let place = from; place < to; place += 1) {
    if (keyAt(state, place).type === 'present') places.push(place);
  }
  return places;
}

export function replaced(state: KeyspaceState, place: number, key: KeyState): KeyspaceState {
  return state.keys[place] === key ? state : { ...state, keys: state.keys.with(place, key) };
}

export function emptied(state: KeyspaceState, from: number, to: number): KeyspaceState {
  const keys = state.keys.map((key, place) => (place >= from && place < to ? ABSENT : key));
  return { ...state, keys };
}

export function isThere({ leases }: KeyspaceState, lease: bigint): boolean {
  return lease !== NO_LEASE && (leases.gone & bitOf(leases, lease)) === 0n;
}

/** Whether a key can be put with this lease: the lease exists, or is NO_LEASE. */
export function canHangOn(state: KeyspaceState, lease: bigint): boolean {
  return lease === NO_LEASE || isThere(state, lease);
}

export function hangingOn({ keys }: KeyspaceState, lease: bigint): number {
  return keys.reduce((count, key) => (leaseOf(key) === lease ? count + 1 : count), 0);
}

/** Returns the state after the lease has ended and its keys were deleted. */
export function withEnded({ keys, leases, fences }: KeyspaceState, lease: bigint): KeyspaceState {
  return {
    fences,
    keys: keys.map((key) => (leaseOf(key) === lease ? ABSENT : key)),
    leases: { ...leases, gone: leases.gone | bitOf(leases, lease) },
  };
}

export function withGranted(state: KeyspaceState, lease: bigint): KeyspaceState {
  const { leases } = state;
  return { ...state, leases: { ...leases, gone: leases.gone & ~bitOf(leases, lease) } };
}

/**
 * Applies an answer that says that the lease does not exist. Returns the state with the lease marked as gone, or null
 * (a contradiction) if keys are still attached to the lease.
 */
export function thatHasNo(state: KeyspaceState, lease: bigint): KeyspaceState | null {
  if (!isThere(state, lease)) return state;
  return hangingOn(state, lease) > 0 ? null : withEnded(state, lease);
}

export function identityOf({ keys, leases, fences }: KeyspaceState): string {
  const records = keys.length === 1 ? keyIdentity(keys[0] ?? ABSENT) : keys.map(keyIdentity).join(';');
  const text =
    fences.size === 0
      ? records
      : `${JSON.stringify([...fences].toSorted(([left], [right]) => (left < right ? -1 : 1)))}${records}`;
  return leases.bits.size === 0 ? text : `${leases.gone.toString(36)}|${text}`;
}

export function describeState(names: readonly string[], state: KeyspaceState): string {
  const keys = names.map((key, at) => `${key} ${describeKey(keyAt(state, at))}`);
  const gone = [...state.leases.bits.keys()].filter((lease) => !isThere(state, lease));
  const fences = [...state.fences].map(([prefix, line]) => `${prefix} is fenced with ${line}`);
  return [...keys, ...gone.map((lease) => `there is no lease ${lease}`), ...fences].join(', ');
}

function keyIdentity(key: KeyState): string {
  return key.identity;
}

function describeKey(key: KeyState): string {
  if (key.type === 'absent') return 'is absent';
  const revision = key.modified === UNSTATED ? 'an unknown revision' : `revision ${key.modified}`;
  const lease = key.lease === NO_LEASE ? '' : `, lease ${key.lease}`;
  return `= ${JSON.stringify(key.value)} (version ${key.version}, ${revision}${lease})`;
}

function bitOf({ bits }: Leases, lease: bigint): bigint {
  const bit = bits.get(lease);
  if (bit === undefined) throw new RangeError(`no lease ${lease} among those judged`);
  return bit;
}
