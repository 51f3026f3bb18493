/**
 * The state of the reference model, and the functions that read and change its records. A state is immutable.
 */

import type {
  Bytes,
  KeyRange,
  KvRecord,
  OperationResponse,
  Revision,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../../src/kv/contract/principal.ts';
import type { ImportProgress } from '../../../src/kv/contract/state-row.ts';
import { SortedMap } from './sorted-map.ts';

/** The lease id that means "no lease". In a lease grant, it asks the cluster to choose the id. */
export const NO_LEASE = 0n;

export interface ModelState {
  readonly revision: Revision;
  /** The revision that all changes of the running transaction share; null outside a transaction. */
  readonly txnRevision: Revision | null;
  /** The oldest revision that can be read; 0 before the first compaction. */
  readonly compactRevision: Revision;
  readonly clusterTimeMs: number;
  readonly clocks: ModelClocks;
  /** The rules of the entry that is being applied. */
  readonly rules: '0.3' | '0.4' | '0.5';
  readonly records: RecordMap;
  /** The newest change. The list is never compacted. */
  readonly lastChange: KeyChange | null;
  readonly leases: SortedMap<bigint, ModelLease>;
  /** Maps each fenced key prefix to the lock whose fencing token its writes must carry. */
  readonly fences: ReadonlyMap<string, string>;
  readonly sessions: SortedMap<bigint, ModelSession>;
  readonly lastImport: ImportProgress | null;
}

/** What the entries have reported about real time (clocks.ts). */
export interface ModelClocks {
  /** The cluster time of the last report, at which the other fields had these values. */
  readonly atMs: number;
  /** The total time that has counted for TTLs and job delays, but not for cluster time. */
  readonly outageMs: number;
  /** The time of day by which a job with `runAt` is due; null until an entry has bounds for it. */
  readonly timeOfDayMs: number | null;
  /** The upper bound in the last report; null if it had none. */
  readonly latestTimeOfDayMs: number | null;
  /** How far `timeOfDayMs` is behind the latest time that the log has seen. */
  readonly clockLagMs: number;
}

/** The clocks before the first report. */
export const NO_CLOCKS: ModelClocks = {
  atMs: 0,
  outageMs: 0,
  timeOfDayMs: null,
  latestTimeOfDayMs: null,
  clockLagMs: 0,
};

/** The records by the `bytesToText` of their keys. */
export type RecordMap = SortedMap<string, KvRecord>;

/** The put or deletion of one key, in a list from the newest change to the oldest. */
export interface KeyChange {
  readonly revision: Revision;
  readonly key: string;
  readonly before: KvRecord | null;
  readonly after: KvRecord | null;
  readonly earlier: KeyChange | null;
}

export interface ModelLease {
  readonly id: bigint;
  readonly ttlMs: number;
  readonly deadlineMs: number;
}

export interface ModelSession extends ModelLease {
  /** The public number. `id` is this number XOR the client's secret. */
  readonly number: bigint;
  readonly principal: Principal;
  readonly acknowledgedThrough: number;
  /**
   * The responses that the client has not acknowledged. null stands for a request that `resolve` has
   * cancelled.
   */
  readonly responses: readonly { readonly sequence: number; readonly response: OperationResponse | null }[];
}

export const EMPTY_STATE: ModelState = {
  revision: 1,
  txnRevision: null,
  compactRevision: 0,
  clusterTimeMs: 0,
  clocks: NO_CLOCKS,
  rules: '0.3',
  records: new SortedMap(),
  lastChange: null,
  leases: new SortedMap(),
  fences: new Map(),
  sessions: new SortedMap(),
  lastImport: null,
};

/** Up to this length a loop is faster than a Buffer. The checkers convert short keys all the time. */
const SHORT_BYTES = 12;

/**
 * Returns bytes as a string with one character for each byte. Such strings compare and sort like the bytes.
 */
export function bytesToText(bytes: Bytes): string {
  if (bytes.length > SHORT_BYTES) {
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
  }
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}

/** The inverse of `bytesToText`. */
export function textToBytes(text: string): Bytes {
  return new Uint8Array(Buffer.from(text, 'latin1'));
}

/** The keys in [start, end), as `bytesToText`. An `end` of null means no upper bound. */
export interface KeySpan {
  readonly start: string;
  readonly end: string | null;
}

export function toKeySpan({ start, end }: KeyRange): KeySpan {
  const first = bytesToText(start);
  if (end === null) return { start: first, end: `${first}\0` };
  return { start: first, end: end.length === 0 ? null : bytesToText(end) };
}

export function prefixSpan(prefix: string): KeySpan {
  const kept = prefix.replace(/\u00ff+$/u, '');
  const last = kept.length - 1;
  const end = last < 0 ? null : kept.slice(0, last) + String.fromCharCode(kept.charCodeAt(last) + 1);
  return { start: prefix, end };
}

export function spanContainsKey({ start, end }: KeySpan, key: string): boolean {
  return key >= start && (end === null || key < end);
}

export function findRecord(records: RecordMap, key: Bytes): KvRecord | null {
  return records.get(bytesToText(key)) ?? null;
}

/** Returns the records of the range, in the order of their keys. */
export function recordsInRange(records: RecordMap, range: KeyRange): KvRecord[] {
  const { start, end } = toKeySpan(range);
  return records.values(start, end);
}

/** Returns the records as they were at an earlier revision, by undoing the later changes. */
export function recordsAt(state: ModelState, revision: Revision): RecordMap {
  let { records } = state;
  for (
    let change = state.lastChange;
    change !== null && change.revision > revision;
    change = change.earlier
  ) {
    records = change.before === null ? records.without(change.key) : records.with(change.key, change.before);
  }
  return records;
}

/** Returns the revision that the next change gets. */
export function nextRevision(state: ModelState): Revision {
  return state.txnRevision ?? state.revision + 1;
}

/** Creates or replaces a record, at the next revision. */
export function withRecord(
  state: ModelState,
  key: Bytes,
  value: Bytes,
  lease: bigint,
  deadlineMs?: number,
): ModelState {
  const revision = nextRevision(state);
  const text = bytesToText(key);
  const before = state.records.get(text) ?? null;
  const createRevision = before?.createRevision ?? revision;
  const after = {
    key,
    value,
    createRevision,
    modRevision: revision,
    version: (before?.version ?? 0) + 1,
    lease,
    ...(deadlineMs !== undefined && { deadlineMs }),
  };
  const lastChange = { revision, key: text, before, after, earlier: state.lastChange };
  return { ...state, revision, records: state.records.with(text, after), lastChange };
}

/** Deletes the records together, at the next revision. Creates no revision if the list is empty. */
export function withoutRecords(state: ModelState, deleted: readonly KvRecord[]): ModelState {
  if (deleted.length === 0) return state;
  const revision = nextRevision(state);
  let { records, lastChange } = state;
  for (const before of deleted) {
    const key = bytesToText(before.key);
    records = records.without(key);
    lastChange = { revision, key, before, after: null, earlier: lastChange };
  }
  return { ...state, revision, records, lastChange };
}
