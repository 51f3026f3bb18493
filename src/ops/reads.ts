/** The reads of records, and their results. A read is a query of its own, or a step of a transaction. */
import type { Bytes, KeyRange, KvRecord, Revision } from './records.ts';

export type Read = GetQuery | ScanQuery | HistoricalQuery;

/**
 * Reads several keys at one revision. The result has a record or null for each key, in the order of `keys`.
 */
export interface GetQuery {
  readonly type: 'get';
  readonly keys: readonly Bytes[];
}

export interface ScanQuery {
  readonly type: 'scan';
  readonly range: KeyRange;
  /** Maximum number of records to return; 0 for as many as a page holds. */
  readonly limit: number;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  /** If true, the scan returns only the number of keys in the range, and no records. */
  readonly countOnly: boolean;
}

/**
 * A get or scan at an earlier revision. Revision 0 means the current revision. For a consistent paginated
 * scan, request every page at the revision of the first page.
 */
export interface HistoricalQuery {
  readonly type: 'historical';
  readonly revision: Revision;
  readonly read: GetQuery | ScanQuery;
  /**
   * If set, the read treats a record as absent unless its create and modification revisions are within these
   * bounds.
   */
  readonly filter?: RevisionFilter | undefined;
}

/** Inclusive bounds for a record's `modRevision` and `createRevision`. 0 means unbounded. */
export interface RevisionFilter {
  readonly minModRevision: Revision;
  readonly maxModRevision: Revision;
  readonly minCreateRevision: Revision;
  readonly maxCreateRevision: Revision;
}

export type ReadResult = GetResult | ScanResult | HistoricalResult;

export interface GetResult {
  readonly type: 'get';
  readonly records: readonly (KvRecord | null)[];
}

export interface ScanResult {
  readonly type: 'scan';
  readonly records: readonly KvRecord[];
  /** The number of records in this page; for a `countOnly` scan, the number of keys in the whole range. */
  readonly count: number;
  /** True if the range has more keys after this page, in the direction of the scan. */
  readonly more: boolean;
}

/**
 * The result of a read at an earlier revision. For each page, a scan examines a limited number of keys and
 * skips those that did not exist at that revision. So more pages may follow an empty page, and a count may
 * cover only part of the range.
 */
export interface HistoricalResult {
  readonly type: 'historical';
  readonly result: GetResult | ScanResult;
  /**
   * The last key that the scan examined, which need not be in the result. The next page starts beyond this
   * key, in the direction of the scan. Null if there is no next page.
   */
  readonly resume: Bytes | null;
}
