import { invariant } from '../contract/assert.ts';
import type { Core } from '../state/core.ts';
import type { Entry } from '../contract/entry.ts';
import type { Fetch } from '../contract/io.ts';

/**
 * Size of one storage read of entries to apply, as a multiple of `appendBytesMax`. With smaller reads, a restart with a
 * million keys took 10 % longer.
 */
const APPENDS_AT_ONCE = 8;

/**
 * Returns the next committed entries for the state machine, in order and each only once. An entry is returned only
 * after it is durable on this node, so that a restart never finds an applied entry missing from the log.
 */
export function takeApply(core: Core, fetches: Fetch[]): readonly Entry[] {
  const ready = handOut(core);
  if (core.handedOut === readyThrough(core)) return ready;
  orderApply(core, fetches);
  return ready;
}

function readyThrough(core: Core): number {
  return Math.min(core.committed, core.writes.durable.index);
}

/** Returns the next entries to apply: first those that were read from storage, then those that follow in memory. */
function handOut(core: Core): readonly Entry[] {
  const fetched = core.fetches.applyEntries;
  core.fetches.applyEntries = [];
  core.handedOut += fetched.length;
  const from = core.handedOut + 1;
  const through = readyThrough(core);
  if (from < core.log.tailFirst || from > through) return fetched;
  core.handedOut = through;
  const inMemory = core.log.slice(from, through, Infinity);
  return fetched.length === 0 ? inMemory : [...fetched, ...inMemory];
}

/**
 * Requests the next range of entries to apply from storage, but only after the previous range is applied. So replaying
 * a long log needs little memory.
 */
function orderApply(core: Core, fetches: Fetch[]): void {
  const from = core.handedOut + 1;
  if (from >= core.log.tailFirst || core.fetches.applyFetch !== null || core.applied < core.handedOut) return;
  core.fetches.lastId += 1;
  core.fetches.applyFetch = core.fetches.lastId;
  fetches.push({
    fetch: core.fetches.lastId,
    purpose: 'apply',
    from,
    to: Math.min(readyThrough(core), core.log.tailFirst - 1),
    bytesMax: APPENDS_AT_ONCE * core.options.appendBytesMax,
  });
}

/** Receives entries that storage read for applying. They cannot be stale, because committed entries never change. */
export function onApplyFetched(core: Core, entries: readonly Entry[]): void {
  core.fetches.applyFetch = null;
  core.fetches.applyEntries = entries;
  const last = entries[entries.length - 1];
  if (last === undefined) return;
  invariant(entries[0]?.index === core.handedOut + 1, 'storage returns entries from the requested index on');
  invariant(last.index === core.handedOut + entries.length, 'storage returns entries without a gap');
  invariant(last.index <= readyThrough(core), 'storage returns only requested entries');
}
