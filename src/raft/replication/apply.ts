import { invariant } from '../../base/assert.ts';
import type { Entry } from '../contract/entry.ts';
import { EMPTY_LIST } from '../contract/io.ts';
import { requestFetch } from '../state/fetches.ts';
import type { RaftState } from '../state/raft-state.ts';

/**
 * Size of one storage read of entries to apply, as a multiple of `maxAppendBytes`. With smaller reads, a
 * restart with a million keys takes 10 % longer.
 */
const APPLY_FETCH_SIZE_FACTOR = 8;

/**
 * Returns the next committed entries for the state machine, in order and each only once. An entry is returned
 * only after it is durable on this node, so that a restart never finds an applied entry missing from the log.
 */
export function takeEntriesToApply(core: RaftState): readonly Entry[] {
  if (!canTakeEntriesToApply(core)) return EMPTY_LIST;
  const mayFetch = mayReadAhead(core);
  const ready = takeAvailableEntries(core);
  if (mayFetch && hasEntriesToApply(core)) fetchEntriesToApply(core);
  return ready;
}

/** Whether `takeEntriesToApply` would return entries, or request them from storage. */
export function canTakeEntriesToApply(core: RaftState): boolean {
  if (!hasEntriesToApply(core)) return false;
  const { applying, fetches, log } = core;
  const isAvailable = fetches.applyEntries.length > 0 || applying + 1 >= log.tailFirst;
  return isAvailable || (mayReadAhead(core) && fetches.applyFetch === null);
}

/**
 * Storage reads the next range while the state machine applies this one, but only if all earlier ranges are
 * applied. That limits the read-ahead, so replaying a long log needs little memory.
 */
function mayReadAhead({ lastApplied, applying }: RaftState): boolean {
  return lastApplied >= applying;
}

/** Whether some committed and durable entries have not been passed to the state machine yet. */
function hasEntriesToApply(core: RaftState): boolean {
  return core.applying < lastApplicableIndex(core);
}

function lastApplicableIndex(core: RaftState): number {
  return Math.min(core.commitIndex, core.writes.durable.index);
}

/**
 * Returns the next entries to apply: first those that were read from storage, then those that follow in
 * memory.
 */
function takeAvailableEntries(core: RaftState): readonly Entry[] {
  const fetched = core.fetches.applyEntries;
  core.fetches.applyEntries = EMPTY_LIST;
  core.applying += fetched.length;
  const from = core.applying + 1;
  const through = lastApplicableIndex(core);
  if (from < core.log.tailFirst || from > through) return fetched;
  core.applying = through;
  const inMemory = core.log.slice(from, through, Infinity);
  return fetched.length === 0 ? inMemory : [...fetched, ...inMemory];
}

/** Requests the next range of entries to apply from storage. */
function fetchEntriesToApply(core: RaftState): void {
  const from = core.applying + 1;
  if (from >= core.log.tailFirst || core.fetches.applyFetch !== null) return;
  core.fetches.applyFetch = requestFetch(core, {
    from,
    to: Math.min(lastApplicableIndex(core), core.log.tailFirst - 1),
    maxBytes: APPLY_FETCH_SIZE_FACTOR * core.options.maxAppendBytes,
  });
}

/**
 * Receives entries that storage read for applying. They cannot be stale, because committed entries never
 * change.
 */
export function onEntriesFetchedForApply(core: RaftState, entries: readonly Entry[]): void {
  core.fetches.applyFetch = null;
  core.fetches.applyEntries = entries;
  const last = entries[entries.length - 1];
  if (last === undefined) return;
  invariant(
    entries[0]?.index === core.applying + 1,
    'storage must return entries starting at the requested index',
  );
  invariant(last.index === core.applying + entries.length, 'storage must return contiguous entries');
  invariant(last.index <= lastApplicableIndex(core), 'storage must return only the requested entries');
}

/**
 * Evicts applied entries, which are also durable, from memory, down to a quarter of `maxTailBytes`. A leader
 * keeps up to all of it while a peer lacks the entries, and a leader without peers keeps none. Older entries
 * are read from disk.
 */
export function evictAppliedEntries({ log, lastApplied, options, role }: RaftState): void {
  let replicated = lastApplied;
  if (role.kind === 'leader') {
    log.evictCachedEntries(lastApplied, role.peers.size === 0 ? 0 : options.maxTailBytes);
    for (const peer of role.peers.values()) replicated = Math.min(replicated, peer.matchIndex);
  }
  log.evictCachedEntries(replicated, options.maxTailBytes / 4);
}
