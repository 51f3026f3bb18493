/**
 * Reads at an earlier revision. Deleted keys are kept in a separate list, so that they do not slow down reads
 * of the current state. A historical scan merges the current keys with the deleted keys.
 */
import type {
  Bytes,
  Failure,
  HistoricalQuery,
  HistoricalResult,
  KvRecord,
  Revision,
  RevisionFilter,
  ScanQuery,
} from '../contract/operation-and-query-types.ts';
import type { PageLimits } from '../contract/request.ts';
import type { StateLimits } from '../cost/limits.ts';
import type { WorkMeter } from '../cost/meter.ts';
import { ResponseBudget } from '../cost/response-budget.ts';
import type { Resumable } from '../entry/partially-applied-entry.ts';
import type { EventNumber } from '../history/event-ring.ts';
import type { KeyHistory } from '../history/history.ts';
import type { ValueReadMode } from '../rows/value-blocks.ts';
import type { DeadlineClocks } from '../tables/deadline-clocks.ts';
import {
  inRange,
  keyAfter,
  keyToLatin1,
  latin1ToBytes,
  type TextRange,
  toLatin1Range,
} from '../tables/key-text.ts';
import type { RecordTable } from './record-table.ts';

/**
 * A scan at a past revision examines at most `KEYS_EXAMINED_PER_RECORD * maxPageRecords` keys per page. It
 * must examine more keys than it returns, because it skips keys that did not exist at that revision.
 */
const KEYS_EXAMINED_PER_RECORD = 4;

/** In a query, revision 0 means the current revision. */
const CURRENT_REVISION: Revision = 0;

interface ReadFailureResult {
  readonly type: 'failure';
  readonly failure: Failure;
}

export interface ReadView {
  readonly records: RecordTable;
  readonly history: KeyHistory;
  readonly clocks: DeadlineClocks;
  readonly meter: WorkMeter;
  readonly limits: StateLimits;
  /** The store's current revision. */
  readonly revision: Revision;
  /** Whether the response needs the bytes of record values, only their lengths, or neither. */
  readonly wanted: ValueReadMode;
  /** The cluster time from which the remaining time of records is measured, also that of earlier records. */
  readonly nowMs: number;
}

/**
 * Handles a read at an earlier revision. The read can be slow, so it runs in small steps: a scan examines
 * many keys, and finding the old record of one frequently changed key can take a few hundred hops through
 * history.
 */
export function runHistoricalQuery(
  view: ReadView,
  query: HistoricalQuery,
  limits: PageLimits,
): Resumable<HistoricalResult | ReadFailureResult> {
  const { read, filter, revision } = query;
  const failure = revision === CURRENT_REVISION ? null : checkRevisionReadable(view, revision);
  if (failure !== null) return { type: 'failure', failure };
  const { events } = view.history;
  const boundary = revision === CURRENT_REVISION ? events.next : events.firstEventAfterRevision(revision);
  const wanted = read.type === 'scan' && (read.keysOnly || read.countOnly) ? 'nothing' : view.wanted;
  const find: RecordLookup = (text) => {
    const key = latin1ToBytes(text);
    if (filter !== undefined) {
      // Check the filter without reading the value, because the value may be on disk.
      const record = view.records.readBeforeEvent(boundary, text, key, 'nothing');
      if (record === null || !matchesFilter(filter, record)) return null;
    }
    const found = view.records.readBeforeEvent(boundary, text, key, wanted);
    return found && view.clocks.withRemainingMs(found, view.nowMs);
  };
  if (read.type === 'scan') return scanAtRevision(view, { find, boundary }, read, limits);
  return getAtRevision(find, read.keys, new ResponseBudget(view.limits));
}

function* getAtRevision(
  find: RecordLookup,
  keys: readonly Bytes[],
  budget: ResponseBudget,
): Generator<unknown, HistoricalResult | ReadFailureResult> {
  const records: (KvRecord | null)[] = [];
  for (const key of keys) {
    const record = find(keyToLatin1(key));
    const failure = budget.add(record);
    if (failure !== null) return { type: 'failure', failure };
    records.push(record);
    yield;
  }
  return { type: 'historical', result: { type: 'get', records }, resume: null };
}

/**
 * Returns a key's record at the requested revision; null if the key did not exist or the query's filter
 * rejects the record. The value is left empty if the query asks only for keys or a count.
 */
type RecordLookup = (text: string) => KvRecord | null;

function matchesFilter(filter: RevisionFilter, { modRevision, createRevision }: KvRecord): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = filter;
  return (
    isRevisionInBounds(modRevision, minModRevision, maxModRevision) &&
    isRevisionInBounds(createRevision, minCreateRevision, maxCreateRevision)
  );
}

function isRevisionInBounds(revision: Revision, min: Revision, max: Revision): boolean {
  return revision >= min && (max === 0 || revision <= max);
}

/** Returns a failure if the revision `wanted` is compacted or in the future; null if it can be read. */
export function checkRevisionReadable({ history, revision }: ReadView, wanted: Revision): Failure | null {
  if (wanted > revision) return { code: 'FUTURE_REVISION', revision };
  return wanted < Math.min(history.compactRevision, revision)
    ? { code: 'COMPACTED', compactRevision: history.compactRevision }
    : null;
}

function maxKeysExamined({ maxPageRecords }: PageLimits): number {
  return maxPageRecords * KEYS_EXAMINED_PER_RECORD;
}

function* scanAtRevision(
  view: ReadView,
  { find, boundary }: { readonly find: RecordLookup; readonly boundary: EventNumber },
  query: ScanQuery,
  limits: PageLimits,
): Generator<unknown, HistoricalResult> {
  const range = toLatin1Range(query.range);
  const listing = {
    reverse: query.reverse,
    recent: yield* view.history.recentlyDeletedKeys(range, boundary),
  };
  const texts = yield* listCurrentAndDeletedKeys(view, range, listing, 2);
  const { limit, countOnly } = query;
  const maxRecords = limit === 0 ? limits.maxPageRecords : Math.min(limit, limits.maxPageRecords);
  const found: KvRecord[] = [];
  let count = 0;
  let bytes = 0;
  let examined = 0;
  let diskWaitUs = 0;
  for (const text of texts) {
    if (examined === maxKeysExamined(limits)) break;
    if (diskWaitUs >= (limits.maxPageDiskWaitUs ?? Infinity)) break;
    // Other reads run between the steps, and their waits must not count.
    const waitBeforeUs = view.meter.diskWaitUs;
    const record = find(text);
    diskWaitUs += view.meter.diskWaitUs - waitBeforeUs;
    if (record !== null && !countOnly) {
      bytes += text.length + record.value.length;
      if (count === maxRecords || (count > 0 && bytes > limits.maxPageBytes)) break;
      found.push(record);
    }
    if (record !== null) count += 1;
    examined += 1;
    yield;
    if (examined < texts.length) continue;
    // Double the list, so that listing keys costs no more than examining them, which is counted.
    const rest = query.reverse
      ? { start: range.start, end: text }
      : { start: keyAfter(text), end: range.end };
    for (const next of yield* listCurrentAndDeletedKeys(view, rest, listing, examined)) texts.push(next);
  }
  const more = examined < texts.length;
  const resume = more ? latin1ToBytes(texts[examined - 1] ?? '') : null;
  return { type: 'historical', result: { type: 'scan', records: found, count, more }, resume };
}

/**
 * Returns the first `max` keys of the range in the direction of the scan, including deleted keys that history
 * still has. If `recent` is not null, it has all deleted keys that the scan needs.
 */
function* listCurrentAndDeletedKeys(
  { records, history }: ReadView,
  within: TextRange,
  { reverse, recent }: { readonly reverse: boolean; readonly recent: readonly string[] | null },
  max: number,
): Generator<unknown, string[]> {
  const present = records.keys(within, reverse, max);
  const deleted =
    recent?.filter((text) => inRange(text, within)) ?? (yield* history.deletedKeys(within, reverse, max));
  if (deleted.length === 0) return present;
  const all = [...present, ...deleted].toSorted();
  return (reverse ? all.toReversed() : all).slice(0, max);
}
