/**
 * Implements a scan as an async iterable. The next page is fetched while the application reads the current
 * page. All pages are read at the revision of the first page, so the scan sees a consistent snapshot.
 */
import type { Bytes, KeyRange, Query, ScanQuery } from '../../wire/messages/client-protocol.ts';
import type { CheckedReadOptions, CheckedScanOptions } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import { type BoundedRange, isInAnyRange, isInRange, visibleSubranges } from '../arguments/internal-keys.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import { rangeAfter } from '../arguments/ranges.ts';
import type { CancellableCall } from './driver.ts';
import type { RecordPage } from './read-queries-and-pages.ts';
import { pageFromResponse, queryAtRevision } from './read-queries-and-pages.ts';
import { checkNotAborted, unwrapReadResponse } from './responses.ts';
import { mergeScanResults, splitStep } from './split-steps.ts';

export interface ScanPlan {
  readonly range: KeyRange;
  /** The parts of the range to leave out. */
  readonly hidden: readonly BoundedRange[];
  readonly terms: CheckedReadOptions & CheckedScanOptions;
  /** Starts the request for one page. */
  readonly fetch: (query: Query, minRevision: number) => CancellableCall;
}

interface PageFetch {
  readonly call: CancellableCall;
  readonly at: number | null;
}

/** Yields the entries of a scan. `plan` is null if there is nothing to scan. */
export async function* iterateScanEntries<Out>(
  plan: ScanPlan | null,
  view: KeyspaceView<never, Out>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Entry<Out>, void, undefined> {
  if (plan === null) return;
  for await (const { records } of fetchPages(plan)) {
    for (const record of records) {
      checkNotAborted(signal);
      yield view.entry(record, plan.terms);
    }
  }
}

/**
 * Yields the pages of a scan, always at least one. Each page is prefetched while the caller reads the
 * previous one.
 */
export async function* fetchPages({
  range,
  hidden,
  terms,
  fetch,
}: ScanPlan): AsyncGenerator<RecordPage, void, undefined> {
  const { limit, minRevision, atRevision } = terms;
  let left = limit === 0 ? Infinity : limit;
  let next: PageFetch | null = {
    call: fetch(pageQuery(range, terms, left, atRevision), minRevision),
    at: atRevision,
  };
  try {
    while (next !== null) {
      const page: RecordPage = pageFromResponse(await next.call.response, next.at);
      const records = page.records.filter(({ key }) => !isInAnyRange(key, hidden));
      const rest = page.resume && remainingVisibleRange({ range, hidden }, page.resume, terms.reverse);
      left -= records.length;
      next = null;
      if (rest !== null && left > 0) {
        const query = pageQuery(rest, terms, left, page.revision);
        // Pass the scan's revision as `minRevision`, so that a lagging node waits until it has applied that
        // revision.
        next = { call: fetch(query, Math.max(minRevision, page.revision)), at: page.revision };
        // Avoid an unhandled rejection of the prefetch. The loop throws the error when it reaches that page.
        next.call.response.catch(() => {});
      }
      yield { ...page, records, resume: rest && page.resume };
    }
  } finally {
    next?.call.cancel('the scan is closed');
  }
}

/**
 * Counts the keys in a range. This can take several requests, because a node examines only a limited number
 * of keys per request if the query has a filter or an earlier revision.
 */
export async function countKeysInRange({ range, hidden, terms, fetch }: ScanPlan): Promise<number> {
  const { minRevision, atRevision } = terms;
  const parts = visibleSubranges(range, hidden);
  if (parts.length > 1 && atRevision === null && terms.filter === undefined) {
    const { response } = fetch(splitStep(parts, countQuery), minRevision);
    return mergeScanResults(unwrapReadResponse('txn', await response).result).count;
  }
  let at = atRevision;
  let count = 0;
  for (const part of parts) {
    let rest: KeyRange | null = part;
    while (rest !== null) {
      const query = queryAtRevision(at, countQuery(rest), terms.filter);
      const page = pageFromResponse(await fetch(query, Math.max(minRevision, at ?? 0)).response, at);
      count += page.count;
      at = page.revision;
      rest = page.resume === null ? null : rangeAfter(rest, page.resume, false);
    }
  }
  return count;
}

export function countQuery(range: KeyRange): ScanQuery {
  return { type: 'scan', range, limit: 0, reverse: false, keysOnly: true, countOnly: true };
}

function pageQuery(
  range: KeyRange,
  { reverse, keysOnly, filter }: CheckedScanOptions,
  left: number,
  atRevision: number | null,
): Query {
  const limit = Number.isFinite(left) ? left : 0;
  return queryAtRevision(
    atRevision,
    { type: 'scan', range, limit, reverse, keysOnly, countOnly: false },
    filter,
  );
}

/** Like `rangeAfter`, but jumps over the hidden range that `key` is in. Returns null if nothing remains. */
function remainingVisibleRange(
  { range, hidden }: Pick<ScanPlan, 'range' | 'hidden'>,
  key: Bytes,
  reverse: boolean,
): KeyRange | null {
  const skipped = hidden.find((each) => isInRange(key, each));
  if (skipped === undefined) return rangeAfter(range, key, reverse);
  if (reverse) return rangeAfter(range, skipped.start, reverse);
  return isInRange(skipped.end, range) ? { start: skipped.end, end: range.end } : null;
}
