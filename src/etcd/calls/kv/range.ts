/** Implements etcd's method `KV.Range`, which reads a key or a range of keys. */
import type { KeyRange, KvRecord, RevisionFilter } from '../../../kv/contract/operation-and-query-types.ts';
import { type CallContext, responseHeader } from '../../contract/call-context.ts';
import { type EtcdError, etcdError } from '../../contract/etcd-errors.ts';
import type { PartialMessage } from '../../protobuf/message.ts';
import type { ResponseDraft } from '../../protobuf/streamed.ts';
import { UNKNOWN_VALUE } from '../../protobuf/types.ts';
import type { KeyValue, RangeRequest, RangeResponse } from '../../schema/kv.ts';
import { mapIncrementally, sortIncrementally } from './incremental-map-sort.ts';
import { toKeyRange, toKeyValue } from './key-ranges.ts';
import { estimateRecordMemory, ResponseMemory } from './response-memory.ts';
import { type RangeScanOptions, type RecordSource, RevisionReader } from './revision-reader.ts';

type RangeDraft = ResponseDraft<RangeResponse>;
type KeyValues = NonNullable<RangeDraft['kvs']>;

const NO_VALUE = new Uint8Array(0);
/** The size of the records that are read again in one request. */
const BATCH_BYTES = 1024 * 1024;

export async function readRange(request: RangeRequest, call: CallContext): Promise<RangeDraft> {
  const error = validateRange(request);
  if (error !== null) throw error;
  const snapshot = new RevisionReader(call, { at: request.revision, isSerializable: request.serializable });
  const { kvs, more, count } = await readRangeFrom(snapshot, request, new ResponseMemory(call));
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

/** Handles a range request by reading from `source`. `request.revision` is ignored. */
export async function readRangeFrom(
  source: RecordSource,
  request: RangeRequest,
  memory: ResponseMemory,
): Promise<RangeDraft> {
  const keys = toKeyRange(request.key, request.range_end);
  // An empty read still fails if the revision is compacted or in the future.
  if (keys === null) return singleKeyResponse(await source.get([]), request);
  if (keys.end === null) {
    const records = await source.get([keys.start]);
    const response = singleKeyResponse(records, request);
    if (response.kvs?.length !== 1 || memory.tryKeep(records)) return response;
    return { count: 1, kvs: memory.stream(() => readAgain(source, [[keys.start]]), converterFor(request)) };
  }
  // No record passes a negative maximum.
  if (request.count_only || request.max_mod_revision < 0 || request.max_create_revision < 0) {
    return { count: await source.count(keys) };
  }
  const isByKey = request.sort_target === 'KEY';
  const limit = request.limit > 0 ? request.limit : Infinity;
  const options = {
    maxRecords: isByKey || limitsBeforeSorting(request) ? limit + 1 : Infinity,
    reverse: isByKey && request.sort_order === 'DESCEND',
    keysOnly: request.keys_only && request.sort_target !== 'VALUE',
    filter: toRevisionFilter(request),
  };
  const scan = { source, keys, options, limit, convert: converterFor(request), memory };
  const { kvs, found } = isByKey ? await scanInKeyOrder(scan) : await scanAndSort(scan, request);
  const isWhole = options.filter === undefined && found < options.maxRecords;
  return { kvs, more: found > limit, count: isWhole ? found : await source.count(keys) };
}

/** Returns the response to the read of one key. `records` is empty if the key does not exist. */
export function singleKeyResponse(
  records: readonly KvRecord[],
  request: RangeRequest,
): PartialMessage<RangeResponse> {
  const found = request.count_only ? [] : records.filter((record) => matchesRevisionFilter(record, request));
  return { kvs: found.map(converterFor(request)), count: records.length };
}

/** Returns all records of a range that is not empty. */
export async function readAllRecords(
  source: RecordSource,
  keys: KeyRange,
  memory: ResponseMemory,
): Promise<KeyValues> {
  const options = { maxRecords: Infinity, reverse: false, keysOnly: false, filter: undefined };
  return (await scanInKeyOrder({ source, keys, options, limit: Infinity, convert: toKeyValue, memory })).kvs;
}

function converterFor({ keys_only: keysOnly }: RangeRequest): RangeScan['convert'] {
  return keysOnly ? (record) => ({ ...toKeyValue(record), value: undefined }) : toKeyValue;
}

interface RangeScan {
  readonly source: RecordSource;
  readonly keys: KeyRange;
  readonly options: RangeScanOptions;
  /** The most records that the response may have. */
  readonly limit: number;
  readonly convert: (record: KvRecord) => PartialMessage<KeyValue>;
  readonly memory: ResponseMemory;
}

interface ScanOutcome {
  readonly kvs: KeyValues;
  /** The number of records that pass the filter, up to `maxRecords`. */
  readonly found: number;
}

async function scanInKeyOrder(scan: RangeScan): Promise<ScanOutcome> {
  const { source, keys, options, limit, convert, memory } = scan;
  const kvs: PartialMessage<KeyValue>[] = [];
  let retainedBytes = 0;
  let isComplete = true;
  for await (const page of source.pages(keys, options)) {
    isComplete = memory.tryKeep(page);
    if (!isComplete) break;
    retainedBytes += estimateRecordMemory(page);
    for (const record of page) kvs.push(convert(record));
  }
  if (isComplete) return { kvs: kvs.length > limit ? kvs.slice(0, limit) : kvs, found: kvs.length };
  kvs.length = 0;
  memory.add(-retainedBytes);
  let found = 0;
  for await (const page of source.pages(keys, { ...options, keysOnly: true })) found += page.length;
  return { kvs: memory.stream(() => source.pages(keys, { ...options, maxRecords: limit }), convert), found };
}

/**
 * Sorts the records in memory. Values for which there is no room are dropped, and read again for the
 * response.
 */
async function scanAndSort(scan: RangeScan, request: RangeRequest): Promise<ScanOutcome> {
  const { source, keys, options, limit, convert, memory } = scan;
  const needsValues = request.sort_target === 'VALUE';
  const entries: { readonly record: KvRecord; readonly bytes: number }[] = [];
  let isComplete = true;
  for await (const page of source.pages(keys, options)) {
    const isKept = memory.tryKeep(page);
    const kept = page.map((record) => ({
      record: isKept || needsValues ? record : { ...record, value: NO_VALUE },
      bytes: estimateRecordMemory([record]),
    }));
    if (!isKept) memory.keepForSorting(kept.map(({ record }) => record));
    isComplete &&= isKept;
    for (const entry of kept) entries.push(entry);
  }
  const compare = sortComparator(request);
  const sorted = await sortIncrementally(
    entries,
    (one, other) => compare(one.record, other.record),
    memory.call,
  );
  const wanted = sorted.slice(0, limit);
  const found = entries.length;
  if (isComplete || options.keysOnly) {
    const kvs = await mapIncrementally(
      wanted,
      (slice) => slice.map(({ record }) => convert(record)),
      memory.call,
    );
    return { kvs, found };
  }
  const { maxPageRecords } = memory.call.node.limits;
  return { kvs: memory.stream(() => readAgain(source, inBatches(wanted, maxPageRecords)), convert), found };
}

function* inBatches(
  entries: readonly { readonly record: KvRecord; readonly bytes: number }[],
  maxKeys: number,
): Generator<readonly Uint8Array[]> {
  let keys: Uint8Array[] = [];
  let batchBytes = 0;
  for (const { record, bytes } of entries) {
    keys.push(record.key);
    batchBytes += bytes;
    if (keys.length < maxKeys && batchBytes < BATCH_BYTES) continue;
    // A read of several keys has a size limit, so a large record is read alone.
    if (bytes >= BATCH_BYTES && keys.length > 1) yield keys.splice(0, keys.length - 1);
    yield keys;
    keys = [];
    batchBytes = 0;
  }
  if (keys.length > 0) yield keys;
}

async function* readAgain(
  source: RecordSource,
  batches: Iterable<readonly Uint8Array[]>,
): AsyncGenerator<readonly KvRecord[]> {
  for (const keys of batches) yield await source.get(keys);
}

/**
 * Whether the limit is applied before sorting. If a request has no sort order and no revision filter, etcd
 * reads only the first `limit + 1` keys, and then sorts those by `sort_target`.
 */
function limitsBeforeSorting(request: RangeRequest): boolean {
  return request.sort_order === 'NONE' && !hasRevisionFilter(request);
}

export function hasRevisionFilter(request: RangeRequest): boolean {
  const { min_mod_revision: minMod, max_mod_revision: maxMod } = request;
  const { min_create_revision: minCreate, max_create_revision: maxCreate } = request;
  return minMod !== 0 || maxMod !== 0 || minCreate !== 0 || maxCreate !== 0;
}

/**
 * Whether a record passes the request's filters on create and mod revision. A maximum of 0 means no limit,
 * and a negative maximum matches no record.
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

/** Converts the request's revision filters to a filter that the node applies while scanning. */
function toRevisionFilter(request: RangeRequest): RevisionFilter | undefined {
  if (!hasRevisionFilter(request)) return undefined;
  return {
    minModRevision: Math.max(0, request.min_mod_revision),
    maxModRevision: request.max_mod_revision,
    minCreateRevision: Math.max(0, request.min_create_revision),
    maxCreateRevision: request.max_create_revision,
  };
}

const COMPARE: Readonly<Record<RangeRequest['sort_target'], (one: KvRecord, other: KvRecord) => number>> = {
  KEY: (one, other) => Buffer.compare(one.key, other.key),
  VERSION: (one, other) => one.version - other.version,
  CREATE: (one, other) => one.createRevision - other.createRevision,
  MOD: (one, other) => one.modRevision - other.modRevision,
  VALUE: (one, other) => Buffer.compare(one.value, other.value),
  // `validateRange` rejects such a request.
  [UNKNOWN_VALUE]: () => 0,
};

function sortComparator({
  sort_target: target,
  sort_order: order,
}: RangeRequest): (one: KvRecord, other: KvRecord) => number {
  const compare = COMPARE[target];
  return order === 'DESCEND' ? (one, other) => compare(other, one) : compare;
}
