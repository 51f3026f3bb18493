/**
 * Invariant: a watch reports exactly the committed changes. The check replays the committed log and derives
 * the expected events by comparing the state at each revision with the previous state. It uses none of the
 * code that serves watches. In the example, numbers are revisions, and "through 3" is a progress
 * notification.
 *
 *   committed   2: a=1   3: b=1   4: a deleted     (the watch covers key a, from revision 2)
 *   reported    2: put a │ through 3 │ 4: delete a
 *   reported    2: put a │ through 4                          <- broken: 4 was not reported yet
 *   reported    2: put a │ 2: put a                           <- broken: 2 is repeated
 *   reported    4: delete a                                   <- broken: 2 is missing
 */

import type { KeyRange, KvRecord, Revision } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { StateLimits, StateMachine } from '../../../../src/kv/index.ts';
import { createStateMachine } from '../../../../src/kv/index.ts';
import { inRange, keyToLatin1, toLatin1Range } from '../../../../src/kv/tables/key-text.ts';
import type { WatchFilter } from '../../../../src/wire/messages/client-protocol.ts';
import type { WireWatchEvent } from '../../../../src/wire/messages/watch-events.ts';
import { withClientDeadlines } from '../../model/clocks.ts';
import { NO_CLOCKS } from '../../model/state.ts';
import { InvariantViolation } from '../model/invariant.ts';
import type { TimedEntry } from './lease-expiry.ts';
import { ONE_PAGE, SCAN } from './records.ts';
import { applyEmptyEntriesBefore } from './replicas.ts';

/**
 * One notification that a watch has received. A 'batch' holds the events of one revision, formatted by
 * `formatEvents`.
 */
export type WatchNotification =
  /** The watch begins at this revision. */
  | { readonly type: 'from'; readonly revision: Revision }
  | { readonly type: 'batch'; readonly revision: Revision; readonly events: string }
  /** All changes up to this revision were reported. */
  | { readonly type: 'through'; readonly revision: Revision };

export interface WatchHistory {
  readonly watcher: string;
  readonly range: KeyRange;
  readonly filter: WatchFilter;
  readonly previous: boolean;
  readonly notifications: readonly WatchNotification[];
}

/** All changes that one revision made, before any watch's key range or filter is applied. */
export interface RevisionEvents {
  readonly revision: Revision;
  readonly atMs: number;
  /** Their deadlines are the stored ones, from which no outage is subtracted. */
  readonly events: readonly WireWatchEvent[];
  /** Each total of outages from this revision on. A node subtracts the one that it has when it sends the events. */
  readonly outagesMs?: () => readonly number[];
}

// Guarantees: SAFETY-6, WATCH-1
const INVARIANT = 'watches report each revision once and in order';

/**
 * Checks that each watch received exactly the committed changes. Changes committed after the time `dueMs` may
 * still be missing. @throws InvariantViolation
 */
export function checkWatches(
  log: readonly TimedEntry[],
  histories: readonly WatchHistory[],
  { nowMs, dueMs, stateLimits }: { nowMs: number; dueMs: number; stateLimits: StateLimits },
): void {
  if (histories.length === 0) return;
  const made = replayRevisions(log, stateLimits);
  for (const history of histories) {
    const mismatch = findWatchMismatch(history, made, dueMs);
    if (mismatch !== null) {
      throw new InvariantViolation(INVARIANT, null, nowMs, `${history.watcher} ${mismatch}`);
    }
  }
}

/**
 * Describes the first difference between what a watch received and the committed changes; null if there is
 * none.
 */
export function findWatchMismatch(
  history: WatchHistory,
  made: readonly RevisionEvents[],
  dueMs: number,
): string | null {
  const due = made.flatMap((change) => {
    const events = change.events.filter((event) => matchesWatch(history, event));
    return events.length === 0 ? [] : [{ ...change, events }];
  });
  let next = 0;
  for (const sight of history.notifications) {
    const expected = due[next];
    if (sight.type === 'from') {
      next = due.findIndex(({ revision }) => revision >= sight.revision);
      if (next < 0) next = due.length;
    } else if (sight.type === 'through') {
      if (expected !== undefined && expected.revision <= sight.revision) {
        return `was notified of progress up to ${sight.revision} before it received ${expected.revision}`;
      }
    } else if (expected?.revision !== sight.revision) {
      return `received ${sight.revision} (${sight.events}), but expected ${expected?.revision ?? 'nothing'}`;
    } else {
      const textAfter = (outageMs: number): string =>
        formatEvents(withClientDeadlines({ ...NO_CLOCKS, outageMs }, expected.events), history.previous);
      const outagesMs = expected.outagesMs?.() ?? [0];
      if (!outagesMs.some((outageMs) => textAfter(outageMs) === sight.events)) {
        return `received ${sight.events} for ${sight.revision}, but expected ${textAfter(outagesMs[0] ?? 0)}`;
      }
      next += 1;
    }
  }
  const missed = due[next];
  if (missed === undefined || missed.atMs > dueMs) return null;
  return `did not receive ${missed.revision}, committed at ${missed.atMs.toFixed(1)} ms`;
}

function matchesWatch({ range, filter }: WatchHistory, event: WireWatchEvent): boolean {
  if (filter === (event.type === 'put' ? 'deletes' : 'puts')) return false;
  return inRange(keyToLatin1(event.type === 'put' ? event.record.key : event.key), toLatin1Range(range));
}

/**
 * Returns the events of one revision as text for comparison. They are sorted, because their order within a
 * revision is not defined. If `previous` is true, the text includes each key's previous record.
 */
export function formatEvents(events: readonly WireWatchEvent[], previous: boolean): string {
  const words = events.map((event) => {
    const before = previous ? `, before ${recordText(event.previous)}` : '';
    const what =
      event.type === 'put'
        ? `put ${recordText(event.record)}`
        : `delete ${keyToLatin1(event.key)}@${event.revision}`;
    return what + before;
  });
  return words.toSorted().join('; ');
}

function recordText(record: KvRecord | null): string {
  if (record === null) return 'nothing';
  const { key, value, createRevision, modRevision, version, lease, deadlineMs } = record;
  const until = deadlineMs === undefined ? '' : ` until ${deadlineMs}`;
  return `${keyToLatin1(key)}=${keyToLatin1(value)}@${createRevision}-${modRevision}.${version}/${lease}${until}`;
}

/** Returns the changes of a whole log by executing it again. */
export function replayRevisions(
  log: readonly TimedEntry[],
  stateLimits: StateLimits,
): readonly RevisionEvents[] {
  const machine = createStateMachine(stateLimits);
  const made: RevisionEvents[] = [];
  let before: ReadonlyMap<string, KvRecord> = new Map();
  const outagesMs: number[] = [];
  for (const entry of log) {
    applyEmptyEntriesBefore(machine, entry.index);
    const last = machine.revision;
    machine.applyBatch(entry, entry);
    if (outagesMs.at(-1) !== machine.clocks.outageMs) outagesMs.push(machine.clocks.outageMs);
    const current = outagesMs.length - 1;
    for (let revision = last + 1; revision <= machine.revision; revision += 1) {
      const after = stateAt(machine, before, revision) ?? applyRevisionChanges(machine, before, revision);
      const events = diffStates(before, after, revision);
      made.push({ revision, atMs: entry.atMs, events, outagesMs: () => outagesMs.slice(current) });
      before = after;
    }
  }
  return made;
}

/**
 * Returns the state at `revision` by applying that revision's changes to `before`. This is the fallback for a
 * revision that can no longer be read, because the same log entry created and compacted it. Only here does
 * the watch check trust the state machine's own list of changes.
 */
function applyRevisionChanges(
  { changes }: StateMachine,
  before: ReadonlyMap<string, KvRecord>,
  revision: Revision,
): ReadonlyMap<string, KvRecord> {
  const after = new Map(before);
  const { positions, next } = changes.find(
    changes.positionOf(revision),
    Number.POSITIVE_INFINITY,
    () => true,
  );
  for (const change of changes.read(positions, next)) {
    if (change.revision > revision) break;
    const record = change.after();
    if (record === null) after.delete(change.text);
    else after.set(change.text, record);
  }
  return after;
}

/** Reads the state at a revision of the last entry, with the deadlines as they are stored. */
function stateAt(
  machine: StateMachine,
  before: ReadonlyMap<string, KvRecord>,
  revision: Revision,
): ReadonlyMap<string, KvRecord> | null {
  const query =
    revision === machine.revision ? SCAN : ({ type: 'historical', revision, read: SCAN } as const);
  const response = machine.query(query, ONE_PAGE);
  const result = response.type === 'historical' ? response.result : response;
  if (result.type !== 'scan') return null;
  return new Map(
    result.records.map((record) => {
      const text = keyToLatin1(record.key);
      if (record.deadlineMs === undefined) return [text, record];
      const earlier = before.get(text);
      // A deadline that an outage has moved below 0 is read as 0. Only a kept deadline can be that early.
      const deadlineMs =
        record.deadlineMs === 0 ? (earlier?.deadlineMs ?? 0) : record.deadlineMs + machine.clocks.outageMs;
      return [text, { ...record, deadlineMs }];
    }),
  );
}

function diffStates(
  before: ReadonlyMap<string, KvRecord>,
  after: ReadonlyMap<string, KvRecord>,
  revision: Revision,
): readonly WireWatchEvent[] {
  const events: WireWatchEvent[] = [];
  for (const [text, record] of after) {
    if (record.modRevision === revision) {
      events.push({ type: 'put', record, previous: before.get(text) ?? null });
    }
  }
  for (const [text, previous] of before) {
    if (!after.has(text)) events.push({ type: 'delete', key: previous.key, revision, previous });
  }
  return events;
}
