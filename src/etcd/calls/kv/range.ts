/** Implements etcd's method `KV.Range`, which reads a key or a range of keys. */
import type { KvRecord, RevisionFilter } from '../../../kv/contract/operation-and-query-types.ts';
import type { PartialMessage } from '../../protobuf/message.ts';
import { UNKNOWN_VALUE } from '../../protobuf/types.ts';
import type { RangeRequest, RangeResponse } from '../../schema/kv.ts';
import { type CallContext, responseHeader } from '../../contract/call-context.ts';
import { type EtcdError, etcdError } from '../../contract/etcd-errors.ts';
import { mapInSlices, sortInSteps } from './incremental-map-sort.ts';
import { toKeyValue, toKeyRange } from './key-ranges.ts';
import { RevisionReader } from './revision-reader.ts';

export async function readRange(
  request: RangeRequest,
  call: CallContext,
): Promise<PartialMessage<RangeResponse>> {
  const error = validateRange(request);
  if (error !== null) throw error;
  const snapshot = new RevisionReader(call, { at: request.revision, isSerializable: request.serializable });
  const { kvs, more, count } = await readRangeFromSnapshot(snapshot, request, call);
  return { header: responseHeader(call, snapshot), kvs, more, count };
}

/** Validates a range request. Returns the error with which etcd would reject it, or null if it is valid. */
export function validateRange({
  key,
  sort_order: order,
  sort_target: target,
}: RangeRequest): EtcdError | null {
  if (key.length === 0) return etcdError('emptyKey');
  return order === UNKNOWN_VALUE || target === UNKNOWN_VALUE ? etcdError('invalidSort') : null;
}

/** Answers a range request by reading from `snapshot`. `request.revision` is ignored. */
export async function readRangeFromSnapshot(
  snapshot: RevisionReader,
  request: RangeRequest,
  call: CallContext,
): Promise<PartialMessage<RangeResponse>> {
  const keys = toKeyRange(request.key, request.range_end);
  if (keys === null) {
    await snapshot.checkRevision();
    return {};
  }
  if (keys.end === null) {
    const record = await snapshot.get(keys.start);
    return await buildRangeResponse(record === null ? [] : [record], request, call);
  }
  if (request.count_only) return { count: await snapshot.count(keys) };
  const isByKey = request.sort_target === 'KEY';
  const filter = toRevisionFilter(request);
  const most = request.limit > 0 && (isByKey || limitsBeforeSorting(request)) ? request.limit + 1 : Infinity;
  const records = await snapshot.scan(keys, {
    maxRecords: most,
    reverse: isByKey && request.sort_order === 'DESCEND',
    keysOnly: request.keys_only && request.sort_target !== 'VALUE',
    filter,
  });
  const isWhole = filter === undefined && records.length < most;
  return await buildRangeResponse(
    records,
    request,
    call,
    isWhole ? records.length : await snapshot.count(keys),
  );
}

/**
 * Builds a range response by applying the request's revision filters, sort order and limit to `records`. `records` must
 * be sorted by key: descending if the request sorts by descending key, otherwise ascending. `count` is the number of
 * keys in the whole range, before the filters and the limit.
 */
export async function buildRangeResponse(
  records: readonly KvRecord[],
  request: RangeRequest,
  call: CallContext,
  count: number = records.length,
): Promise<PartialMessage<RangeResponse>> {
  if (request.count_only) return { count };
  const limit = request.limit > 0 ? request.limit : Infinity;
  const found = hasRevisionFilter(request)
    ? await mapInSlices(
        records,
        (slice) => slice.filter((record) => matchesRevisionFilter(record, request)),
        call,
      )
    : limitsBeforeSorting(request)
      ? records.slice(0, limit + 1)
      : records;
  const all = request.sort_target === 'KEY' ? found : await sortInSteps(found, sortComparator(request), call);
  const convert = request.keys_only
    ? (record: KvRecord) => ({ ...toKeyValue(record), value: undefined })
    : toKeyValue;
  return {
    kvs: await mapInSlices(all.slice(0, limit), (slice) => slice.map(convert), call),
    more: all.length > limit,
    count,
  };
}

/**
 * Whether the limit is applied before sorting. If a request has no sort order and no revision filter, etcd reads only
 * the first `limit + 1` keys, and then sorts those by `sort_target`.
 */
function limitsBeforeSorting(request: RangeRequest): boolean {
  return request.sort_order === 'NONE' && !hasRevisionFilter(request);
}

function hasRevisionFilter(request: RangeRequest): boolean {
  const { min_mod_revision: minMod, max_mod_revision: maxMod } = request;
  const { min_create_revision: minCreate, max_create_revision: maxCreate } = request;
  return minMod !== 0 || maxMod !== 0 || minCreate !== 0 || maxCreate !== 0;
}

/**
 * Whether a record passes the request's filters on create and mod revision. A maximum of 0 means no limit, and a
 * negative maximum matches no record.
 */
function matchesRevisionFilter({ modRevision, createRevision }: KvRecord, request: RangeRequest): boolean {
  const { min_mod_revision: minMod, max_mod_revision: maxMod } = request;
  const { min_create_revision: minCreate, max_create_revision: maxCreate } = request;
  return (
    modRevision >= minMod &&
    (maxMod === 0 || modRevision <= maxMod) &&
    createRevision >= minCreate &&
    (maxCreate === 0 || createRevision <= maxCreate)
  );
}

/**
 * Converts the request's revision filters to a filter that the node applies while scanning. A negative bound becomes 0
 * (no limit). The result is still exact, because `buildRangeResponse` filters the records again with the original
 * bounds.
 */
function toRevisionFilter(request: RangeRequest): RevisionFilter | undefined {
  if (!hasRevisionFilter(request)) return undefined;
  return {
    minModRevision: Math.max(0, request.min_mod_revision),
    maxModRevision: Math.max(0, request.max_mod_revision),
    minCreateRevision: Math.max(0, request.min_create_revision),
    maxCreateRevision: Math.max(0, request.max_create_revision),
  };
}

const COMPARE: Readonly<Record<RangeRequest['sort_target'], (one: KvRecord, other: KvRecord) => number>> = {
  KEY: (one, other) => Buffer.compare(one.key, other.key),
  VERSION: (one, other) => one.version - other.version,
  CREATE: (one, other) => one.createRevision - other.createRevision,
  MOD: (one, other) => one.modRevision - other.modRevision,
  VALUE: (one, other) => Buffer.compare(one.value, other.value),
  // `validateRange` refuses such a request.
  [UNKNOWN_VALUE]: () => 0,
};

function sortComparator({
  sort_target: target,
  sort_order: order,
}: RangeRequest): (one: KvRecord, other: KvRecord) => number {
  const compare = COMPARE[target];
  return order === 'DESCEND' ? (one, other) => compare(other, one) : compare;
}
