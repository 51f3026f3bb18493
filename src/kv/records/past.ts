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

/**
 * A scan at a past revision examines at most `LOOKS_PER_RECORD * pageRecordsMax` keys per page. It must examine more
 * keys than it returns, because it skips keys that did not exist at that revision.
 */
const LOOKS_PER_RECORD = 4;

/** In a query, revision 0 means the current revision. */
const PRESENT: Revision = 0;

interface UnreadableResult {
  readonly type: 'failure';
  readonly failure: Failure;
}

export interface Past {
  readonly records: RecordTable;
  readonly history: History;
  /** The store's current revision. */
  readonly revision: Revision;
  /** Whether the reply needs the bytes of record values, only their lengths, or neither. */
  readonly wanted: ValueWanted;
}

/**
 * Answers a read at an earlier revision. The read can be slow, so it runs in small steps: a scan examines many keys,
 * and finding the old record of one frequently changed key can take a few hundred hops through history.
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
      // Check the filter without reading the value, because the value may be on disk.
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

/**
 * Returns a key's record at the requested revision; null if the key did not exist or the query's filter rejects the
 * record. The value is left empty if the query asks only for keys or a count.
 */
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

/** Returns a failure if the revision `wanted` is compacted or in the future; null if it can be read. */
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

/**
 * Returns the first `max` keys of the range in the direction of the scan, including deleted keys that history still
 * has.
 */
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
