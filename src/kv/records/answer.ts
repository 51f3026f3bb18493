/**
 * Answers gets and scans. A read of the current state runs in one go, and the size limits bound its duration. A read of
 * a past revision can take longer, so it runs in small steps.
 */
import { getAll } from './answer-size.ts';
import { invariant } from '../contract/assert.ts';
import { keyText, textBytes, textRange } from '../tables/key-text.ts';
import type {
  Bytes,
  KvRecord,
  QueryResult,
  Read,
  ScanQuery,
  ScanResult,
  TxnReply,
} from '../contract/operation.ts';
import { answerPast, type Past } from './past.ts';
import type { PageLimits } from '../contract/request.ts';
import type { Steps } from '../entry/unfinished-entry.ts';

/** Answers a get or a scan, of the current state or a past revision. Reads within transactions use it too. */
export function answerRead(
  state: Past,
  query: Read,
  limits: PageLimits,
): Steps<Exclude<QueryResult, TxnReply>> {
  const { records } = state;
  if (query.type === 'past') return answerPast(state, query, limits);
  if (query.type === 'get') return getAll(query.keys, (key) => get(state, key));
  if (!query.countOnly) return page(state, query, limits);
  return { type: 'scan', records: [], count: records.count(textRange(query.range)), more: false };
}

function get({ records, wanted }: Past, key: Bytes): KvRecord | null {
  const row = records.find(keyText(key));
  return row === undefined ? null : records.get(row, key, wanted);
}

/** Returns one page of a scan: as many records as the limits allow, but at least one if the range has any. */
function page({ records, wanted }: Past, query: ScanQuery, limits: PageLimits): ScanResult {
  invariant(limits.pageRecordsMax >= 1, 'a page holds a record, so that paging comes to an end');
  const { pageRecordsMax, pageBytesMax } = limits;
  const recordsMax = query.limit === 0 ? pageRecordsMax : Math.min(query.limit, pageRecordsMax);
  // Fetch one key more than the page holds, to find out whether the range continues.
  const texts = records.keys(textRange(query.range), query.reverse, recordsMax + 1);
  const found: KvRecord[] = [];
  let bytes = 0;
  for (const text of texts) {
    const row = records.rowOf(text);
    bytes += text.length + (query.keysOnly ? 0 : records.valueBytes(row));
    if (found.length === recordsMax || (found.length > 0 && bytes > pageBytesMax)) break;
    const key = textBytes(text);
    found.push(records.read(row, key, query.keysOnly ? 'nothing' : wanted));
  }
  return { type: 'scan', records: found, count: found.length, more: found.length < texts.length };
}
