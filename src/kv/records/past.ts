/**
 * Reads at an earlier revision. Deleted keys are kept in a separate list, so that they do not slow down reads of the
 * current state. A scan of the past merges the current keys with the deleted keys.
 */
import { getEach } from './answer-size.ts';
import type { History } from '../history/history.ts';
import { keyText, textBytes, textRange } from '../tables/key-text.ts';
import type {
  Bytes,
  Failure,
  KvRecord,
  PastQuery,
  PastResult,
  Revision,
  RevisionFilter,
  ScanQuery,
} from '../contract/operation.ts';
import type { RecordTable } from './record-table.ts';
import type { PageLimits } from '../contract/request.ts';
import type { Steps } from '../entry/unfinished-entry.ts';
import type { ValueWanted } from '../rows/value-blocks.ts';

/** A scan examines up to this many keys per record of the page limit, as many may be absent at the revision read. */
const LOOKS_PER_RECORD = 4;

/** The revision that stands for the present in a query. */
const PRESENT: Revision = 0;

interface UnreadableResult {
  readonly type: 'failure';
  readonly failure: Failure;
}

export interface Past {
  readonly records: RecordTable;
  readonly history: History;
  /** The present revision. */
  readonly revision: Revision;
  /** How much of each value the reply needs: the bytes, only the length, or nothing. */
  readonly wanted: ValueWanted;
}

/**
 * Answers a read at an earlier revision. Runs in steps, because a scan examines many keys, and finding the old record
 * of a key that changed a million times takes a few hundred hops.
 */
export function answerPast(
  past: Past,
  query: PastQuery,
  limits: PageLimits,
): Steps<PastResult | UnreadableResult> {
  const { read, filter, revision } = query;
  const failure = revision === PRESENT ? null : unreadable(past, revision);
  if (failure !== null) return { type: 'failure', failure };
  const { events } = past.history;
  const boundary = revision === PRESENT ? events.next : events.firstAfter(revision);
  const wanted = read.type === 'scan' && (read.keysOnly || read.countOnly) ? 'nothing' : past.wanted;
  const find: Find = (text) => {
    const key = textBytes(text);
    if (filter !== undefined) {
      // The value may be outside of memory, so it is only read for records that pass the filter.
      const record = past.records.readBefore(boundary, text, key, 'nothing');
      if (record === null || !lets(filter, record)) return null;
    }
    return past.records.readBefore(boundary, text, key, wanted);
  };
  if (read.type === 'scan') return scan(past, find, read, limits);
  return get(find, read.keys);
}

function* get(find: Find, keys: readonly Bytes[]): Generator<unknown, PastResult | UnreadableResult> {
  const result = yield* getEach(keys, (key) => find(keyText(key)));
  return result.type === 'failure' ? result : { type: 'past', result, resume: null };
}

/** Returns the record of a key if it passes the filter, with its value unless only keys are wanted. */
type Find = (text: string) => KvRecord | null;

function lets(filter: RevisionFilter, { modRevision, createRevision }: KvRecord): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = filter;
  return (
    isWithin(modRevision, minModRevision, maxModRevision) &&
    isWithin(createRevision, minCreateRevision, maxCreateRevision)
  );
}

function isWithin(revision: Revision, min: Revision, max: Revision): boolean {
  return revision >= min && (max === 0 || revision <= max);
}

/** Returns why the revision cannot be read; null if it can. */
export function unreadable({ history, revision }: Past, wanted: Revision): Failure | null {
  if (wanted > revision) return { code: 'FUTURE_REVISION', revision };
  return wanted < Math.min(history.floor, revision) ? { code: 'COMPACTED', floor: history.floor } : null;
}

function looksMax({ pageRecordsMax }: PageLimits): number {
  return pageRecordsMax * LOOKS_PER_RECORD;
}

function* scan(past: Past, find: Find, query: ScanQuery, limits: PageLimits): Generator<unknown, PastResult> {
  const texts = yield* keysOf(past, query, looksMax(limits) + 1);
  const { limit, countOnly } = query;
  const recordsMax = limit === 0 ? limits.pageRecordsMax : Math.min(limit, limits.pageRecordsMax);
  const found: KvRecord[] = [];
  let count = 0;
  let bytes = 0;
  let looks = 0;
  for (const text of texts) {
    if (looks === looksMax(limits)) break;
    const record = find(text);
    if (record !== null && !countOnly) {
      bytes += text.length + record.value.length;
      if (count === recordsMax || (count > 0 && bytes > limits.pageBytesMax)) break;
      found.push(record);
    }
    if (record !== null) count += 1;
    looks += 1;
    yield;
  }
  const more = looks < texts.length;
  const resume = more ? textBytes(texts[looks - 1] ?? '') : null;
  return { type: 'past', result: { type: 'scan', records: found, count, more }, resume };
}

/** Returns the first `max` keys of the range (reverse: the last ones), deleted ones included. */
function* keysOf(
  { records, history }: Past,
  { range, reverse }: ScanQuery,
  max: number,
): Generator<unknown, string[]> {
  const within = textRange(range);
  const present = records.keys(within, reverse, max);
  const gone = yield* history.goneKeys(within, reverse, max);
  if (gone.length === 0) return present;
  const all = [...present, ...gone].toSorted(reverse ? descending : ascending);
  return all.slice(0, max);
}

function ascending(left: string, right: string): number {
  return left < right ? -1 : 1;
}

function descending(left: string, right: string): number {
  return left < right ? 1 : -1;
}
