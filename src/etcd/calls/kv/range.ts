/** `KV.Range`. */
import type { KvRecord, RevisionFilter } from '../../../kv/contract/operation.ts';
import type { Draft } from '../../protobuf/message.ts';
import type { RangeRequest, RangeResponse } from '../../schema/kv.ts';
import { type Call, headerOf } from '../../contract/call.ts';
import { inSlices, sortedInSteps } from './long-lists.ts';
import { keyValue, rangeOf } from './ranges.ts';
import { Snapshot } from './snapshot.ts';

export async function readRange(request: RangeRequest, call: Call): Promise<Draft<RangeResponse>> {
  const snapshot = new Snapshot(call, { at: request.revision, isSerializable: request.serializable });
  const response = await rangeIn(snapshot, request, call);
  return { ...response, header: headerOf(call, snapshot) };
}

/** Answers from the snapshot, whatever revision the request asks for. */
export async function rangeIn(
  snapshot: Snapshot,
  request: RangeRequest,
  call: Call,
): Promise<Draft<RangeResponse>> {
  const keys = rangeOf(request.key, request.range_end);
  if (keys === null) {
    await snapshot.check();
    return {};
  }
  if (keys.end === null) {
    const record = await snapshot.get(keys.start);
    return await select(record === null ? [] : [record], request, call);
  }
  if (request.count_only) return { count: await snapshot.count(keys) };
  const isByKey = request.sort_target === 'KEY';
  const filter = filterOf(request);
  const most = request.limit > 0 && (isByKey || cutsFirst(request)) ? request.limit + 1 : Infinity;
  const records = await snapshot.scan(keys, {
    most,
    reverse: isByKey && request.sort_order === 'DESCEND',
    keysOnly: request.keys_only && request.sort_target !== 'VALUE',
    filter,
  });
  const isWhole = filter === undefined && records.length < most;
  return await select(records, request, call, isWhole ? records.length : await snapshot.count(keys));
}

/**
 * Returns the response for the records in the range. They are in the order of their keys, which is descending if the
 * request asks for that. `count` is that of the range, whatever the limit and the bounds.
 */
export async function select(
  records: readonly KvRecord[],
  request: RangeRequest,
  call: Call,
  count: number = records.length,
): Promise<Draft<RangeResponse>> {
  if (request.count_only) return { count };
  const limit = request.limit > 0 ? request.limit : Infinity;
  const found = isBounded(request)
    ? await inSlices(records, (slice) => slice.filter((record) => isWithinBounds(record, request)), call)
    : cutsFirst(request)
      ? records.slice(0, limit + 1)
      : records;
  const all = request.sort_target === 'KEY' ? found : await sortedInSteps(found, orderOf(request), call);
  const convert = request.keys_only
    ? (record: KvRecord) => ({ ...keyValue(record), value: undefined })
    : keyValue;
  return {
    kvs: await inSlices(all.slice(0, limit), (slice) => slice.map(convert), call),
    more: all.length > limit,
    count,
  };
}

/** Without an order, etcd takes the first keys up to the limit and one more, and then sorts these by the target. */
function cutsFirst(request: RangeRequest): boolean {
  return request.sort_order === 'NONE' && !isBounded(request);
}

function isBounded(request: RangeRequest): boolean {
  const { min_mod_revision: minMod, max_mod_revision: maxMod } = request;
  const { min_create_revision: minCreate, max_create_revision: maxCreate } = request;
  return minMod !== 0 || maxMod !== 0 || minCreate !== 0 || maxCreate !== 0;
}

/** Nothing is below a negative upper bound. */
function isWithinBounds({ modRevision, createRevision }: KvRecord, request: RangeRequest): boolean {
  const { min_mod_revision: minMod, max_mod_revision: maxMod } = request;
  const { min_create_revision: minCreate, max_create_revision: maxCreate } = request;
  return (
    modRevision >= minMod &&
    (maxMod === 0 || modRevision <= maxMod) &&
    createRevision >= minCreate &&
    (maxCreate === 0 || createRevision <= maxCreate)
  );
}

/** Bounds that the node can apply. `select` applies all. */
function filterOf(request: RangeRequest): RevisionFilter | undefined {
  if (!isBounded(request)) return undefined;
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
};

function orderOf({
  sort_target: target,
  sort_order: order,
}: RangeRequest): (one: KvRecord, other: KvRecord) => number {
  const compare = COMPARE[target];
  return order === 'DESCEND' ? (one, other) => compare(other, one) : compare;
}
