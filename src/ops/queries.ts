/**
 * The table of metadata queries: all reads except those in reads.ts, which can also be steps of a
 * transaction. Their types, encoding, validation, permissions and size estimates are derived from it.
 *
 * A paginated query returns the items that sort after `after`, or the first page if that is null. It returns
 * at most `limit` items, or a full page if that is 0.
 */
import { defineQuery, type QueryFieldTypes, type QuerySpec } from './query-spec.ts';
import type { OpFieldValues } from './spec.ts';

const QUERIES = {
  /**
   * Returns a lease, or null if it does not exist, with one page of its keys. If the client may not read all
   * keys of the lease, `keys` is null and `keyCount` is 0.
   */
  leaseInspect: defineQuery({
    tag: 5,
    permission: 'owner',
    request: { id: 'int64', after: 'bytesOrNull' },
    response: { lease: 'leaseOrNull', keys: 'keysOrNull' },
  }),
  /** Lists the leases by id. */
  leaseList: defineQuery({
    tag: 6,
    permission: 'observe',
    request: { after: 'int64OrNull', limit: 'count' },
    response: { leases: 'leases', more: 'bool' },
  }),
  /** Checks a fencing token. `current` is the lock holder's token, or null if the lock is free. */
  fenceVerify: defineQuery({
    tag: 7,
    permission: 'keys',
    request: { waitQueue: 'bytes', token: 'count' },
    response: { holds: 'bool', current: 'countOrNull' },
    touches: ({ waitQueue }) => [{ does: 'read', key: waitQueue, isPrefix: true }],
  }),
  /** Lists the fenced prefixes in key order. */
  fenceList: defineQuery({
    tag: 8,
    permission: 'observe',
    request: { after: 'bytesOrNull' },
    response: { fences: 'fences', more: 'bool' },
  }),
  /** Lists the sessions by public number. */
  sessionList: defineQuery({
    tag: 9,
    permission: 'observe',
    request: { after: 'int64OrNull', limit: 'count' },
    response: { sessions: 'sessions', more: 'bool' },
  }),
  /**
   * Lists the revisions that put or deleted `key`, newest first, up to `maxRevision` unless that is 0. For a
   * put that is older than `compactRevision` and can still be read, the list has the oldest readable revision
   * instead.
   */
  keyHistory: defineQuery({
    tag: 10,
    permission: 'keys',
    request: { key: 'bytes', maxRevision: 'count', limit: 'count' },
    response: { revisions: 'counts', more: 'bool', compactRevision: 'count' },
    touches: ({ key }) => [{ does: 'read', key }],
  }),
  /** Returns the maximum and the current number of leases. */
  leaseLimit: defineQuery({
    tag: 11,
    permission: 'observe',
    request: {},
    response: { maxLeases: 'count', leaseCount: 'count' },
  }),
  /**
   * Returns the cluster time, to which the times in the state of a job refer. Nodes of 0.3 do not know this
   * query, so a client sends it only for a state that proves feature level 0.4.
   */
  clusterTime: defineQuery({
    tag: 12,
    permission: 'owner',
    request: {},
    response: { clusterTimeMs: 'count' },
  }),
};

export type QueryName = keyof typeof QUERIES;

/** The fields of the query `N` or of its result, without `type`. */
export type QueryFields<N extends QueryName, Part extends 'request' | 'response'> = OpFieldValues<
  (typeof QUERIES)[N][Part],
  QueryFieldTypes
>;

export type MetadataQuery<Names extends QueryName = QueryName> = {
  [N in Names]: { readonly type: N } & QueryFields<N, 'request'>;
}[Names];

export type MetadataResult<Names extends QueryName = QueryName> = {
  [N in Names]: { readonly type: N } & QueryFields<N, 'response'>;
}[Names];

/** The same table for code that treats all queries alike. */
export const QUERY_SPECS: Readonly<Record<QueryName, QuerySpec>> = QUERIES;

/** Returns whether a query or a result belongs to this table. */
export function isMetadata(message: { readonly type: string }): message is { readonly type: QueryName } {
  return Object.hasOwn(QUERIES, message.type);
}

/** Returns the total length of the query's byte strings. */
export function variableBytesOf(query: MetadataQuery): number {
  return Object.values<unknown>(query)
    .filter((value) => ArrayBuffer.isView(value))
    .reduce((total, { byteLength }) => total + byteLength, 0);
}
