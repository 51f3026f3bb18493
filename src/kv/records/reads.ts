/**
 * Handles gets and scans. A read of the current state runs in one go, and the size limits bound its duration.
 * A read of a past revision can take longer, so it runs in small steps.
 */

import { invariant } from '../../base/assert.ts';
import { withRemainingMs } from '../../ops/expiry.ts';
import type {
  Bytes,
  KvRecord,
  QueryResult,
  Read,
  ScanQuery,
  ScanResult,
  TxnResponse,
} from '../contract/operation-and-query-types.ts';
import type { PageLimits } from '../contract/request.ts';
import { ResponseBudget } from '../cost/response-budget.ts';
import type { Resumable } from '../entry/partially-applied-entry.ts';
import { keyToLatin1, latin1ToBytes, toLatin1Range } from '../tables/key-text.ts';
import { type ReadView, runHistoricalQuery } from './historical-reads.ts';

/** Handles a get or a scan, of the current state or a past revision. Reads within transactions use it too. */
export function runRead(
  state: ReadView,
  query: Read,
  limits: PageLimits,
): Resumable<Exclude<QueryResult, TxnResponse>> {
  const { records } = state;
  if (query.type === 'historical') return runHistoricalQuery(state, query, limits);
  if (query.type === 'get') return getCurrentRecords(state, query.keys);
  if (!query.countOnly) return scanPage(state, query, limits);
  return { type: 'scan', records: [], count: records.count(toLatin1Range(query.range)), more: false };
}

/**
 * Returns the record of every key, or a failure if the records do not fit in one response. It never returns a
 * partial result, because the client would take an omitted record to mean that the key does not exist.
 */
function getCurrentRecords(view: ReadView, keys: readonly Bytes[]): Exclude<QueryResult, TxnResponse> {
  const budget = new ResponseBudget(view.limits);
  const records: (KvRecord | null)[] = [];
  for (const key of keys) {
    const record = getCurrentRecord(view, key);
    const failure = budget.add(record);
    if (failure !== null) return { type: 'failure', failure };
    records.push(record);
  }
  return { type: 'get', records };
}

function getCurrentRecord({ records, wanted, nowMs }: ReadView, key: Bytes): KvRecord | null {
  const row = records.find(keyToLatin1(key));
  return row === undefined ? null : withRemainingMs(records.get(row, key, wanted), nowMs);
}

/** Returns one page of a scan: as many records as the limits allow, but at least one if the range has any. */
function scanPage(view: ReadView, query: ScanQuery, limits: PageLimits): ScanResult {
  const { records, meter, wanted, nowMs } = view;
  invariant(limits.maxPageRecords >= 1, 'maxPageRecords must be at least 1');
  const { maxPageRecords, maxPageBytes, maxPageDiskWaitUs = Infinity } = limits;
  const maxDiskWaitUs = meter.diskWaitUs + maxPageDiskWaitUs;
  const maxRecords = query.limit === 0 ? maxPageRecords : Math.min(query.limit, maxPageRecords);
  // Fetch one key more than the page holds, to find out whether the range continues.
  const texts = records.keys(toLatin1Range(query.range), query.reverse, maxRecords + 1);
  const found: KvRecord[] = [];
  let bytes = 0;
  for (const text of texts) {
    const row = records.rowOf(text);
    bytes += text.length + (query.keysOnly ? 0 : records.valueBytes(row));
    if (found.length === maxRecords || (found.length > 0 && bytes > maxPageBytes)) break;
    const key = latin1ToBytes(text);
    found.push(withRemainingMs(records.read(row, key, query.keysOnly ? 'nothing' : wanted), nowMs));
    if (meter.diskWaitUs >= maxDiskWaitUs) break;
  }
  return { type: 'scan', records: found, count: found.length, more: found.length < texts.length };
}
