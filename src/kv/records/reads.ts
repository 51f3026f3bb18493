/**
 * Handles gets and scans. A read of the current state needs only one step, unless it has to wait for many
 * values on disk. A read of a past revision can take long even in memory, so it always runs in small steps.
 */

import { invariant } from '../../base/assert.ts';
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
import { type Resumable, runToCompletion } from '../entry/partially-applied-entry.ts';
import { keyToLatin1, latin1ToBytes, toLatin1Range } from '../tables/key-text.ts';
import { type ReadView, runHistoricalQuery } from './historical-reads.ts';

/**
 * A read of the current state yields after this much work, so that the node keeps sending heartbeats. A full
 * page from memory or the page cache needs less, so it does not have to wait in the queue of long reads.
 */
const MAX_READ_STEP_US = 32_000;

type ReadResult = Exclude<QueryResult, TxnResponse>;

/** Handles a get or a scan, of the current state or a past revision. Reads within transactions use it too. */
export function runRead(state: ReadView, query: Read, limits: PageLimits): Resumable<ReadResult> {
  const { records } = state;
  if (query.type === 'historical') return runHistoricalQuery(state, query, limits);
  if (query.type === 'get') {
    const work = getCurrentRecords(state, query.keys);
    return query.keys.length > 1 ? work : runToCompletion(work);
  }
  if (query.countOnly) {
    return { type: 'scan', records: [], count: records.count(toLatin1Range(query.range)), more: false };
  }
  const work = scanPage(state, query, limits);
  // A page that ends early on a slow disk is always short.
  return limits.maxPageDiskWaitUs === undefined ? work : runToCompletion(work);
}

/**
 * Returns the record of every key, or a failure if the records do not fit in one response. It never returns a
 * partial result, because the client would take an omitted record to mean that the key does not exist.
 */
function* getCurrentRecords(view: ReadView, keys: readonly Bytes[]): Generator<unknown, ReadResult> {
  const budget = new ResponseBudget(view.limits);
  const records: (KvRecord | null)[] = [];
  for (const key of keys) {
    if (view.meter.stepUs >= MAX_READ_STEP_US) yield;
    const record = getCurrentRecord(view, key);
    const failure = budget.add(record);
    if (failure !== null) return { type: 'failure', failure };
    records.push(record);
  }
  return { type: 'get', records };
}

function getCurrentRecord({ records, clocks, wanted, nowMs }: ReadView, key: Bytes): KvRecord | null {
  const row = records.find(keyToLatin1(key));
  return row === undefined ? null : clocks.withRemainingMs(records.get(row, key, wanted), nowMs);
}

/** Returns one page of a scan: as many records as the limits allow, but at least one if the range has any. */
function* scanPage(view: ReadView, query: ScanQuery, limits: PageLimits): Generator<unknown, ScanResult> {
  const { records, clocks, meter, wanted, nowMs } = view;
  invariant(limits.maxPageRecords >= 1, 'maxPageRecords must be at least 1');
  const { maxPageRecords, maxPageBytes, maxPageDiskWaitUs = Infinity } = limits;
  const maxDiskWaitUs = meter.diskWaitUs + maxPageDiskWaitUs;
  const maxRecords = query.limit === 0 ? maxPageRecords : Math.min(query.limit, maxPageRecords);
  // Fetch one key more than the page holds, to find out whether the range continues.
  const texts = records.keys(toLatin1Range(query.range), query.reverse, maxRecords + 1);
  const found: KvRecord[] = [];
  let bytes = 0;
  for (const text of texts) {
    if (meter.stepUs >= MAX_READ_STEP_US) yield;
    const row = records.rowOf(text);
    bytes += text.length + (query.keysOnly ? 0 : records.valueBytes(row));
    if (found.length === maxRecords || (found.length > 0 && bytes > maxPageBytes)) break;
    const key = latin1ToBytes(text);
    found.push(clocks.withRemainingMs(records.read(row, key, query.keysOnly ? 'nothing' : wanted), nowMs));
    if (meter.diskWaitUs >= maxDiskWaitUs) break;
  }
  return { type: 'scan', records: found, count: found.length, more: found.length < texts.length };
}
