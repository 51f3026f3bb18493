/** Implements etcd's methods `KV.Put`, `KV.DeleteRange` and `KV.Compact`. */

import { hasType } from '../../../base/has-type.ts';
import type {
  KvRecord,
  Operation,
  OperationResponse,
} from '../../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { type CallContext, responseHeader } from '../../contract/call-context.ts';
import { type EtcdError, etcdError } from '../../contract/etcd-errors.ts';
import type { MessageOf, PartialMessage } from '../../protobuf/message.ts';
import type { ResponseDraft } from '../../protobuf/streamed.ts';
import type {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  KeyValue,
  PutRequest,
  PutResponse,
} from '../../schema/kv.ts';
import { mapIncrementally } from './incremental-map-sort.ts';
import { toKeyRangeOrEmpty, toKeyValue } from './key-ranges.ts';
import { readAllRecords } from './range.ts';
import { ResponseMemory } from './response-memory.ts';
import { RevisionReader } from './revision-reader.ts';

type SuccessResponse = Exclude<OperationResponse, { type: 'failure' }>;

/**
 * Sends a write operation to the node and returns its response. Throws if the write failed or its outcome is
 * unknown.
 */
export async function executeWrite<Type extends SuccessResponse['type']>(
  {
    link,
    timeoutMs,
    writes,
    isUrgent,
  }: Pick<CallContext, 'link' | 'timeoutMs' | 'writes'> & { readonly isUrgent?: boolean },
  operation: Operation & { readonly type: Type },
): Promise<Extract<SuccessResponse, { type: Type }> & { readonly term: number }> {
  const { response, term } = await writes.track(link.write({ operation, timeoutMs, isUrgent }));
  if (hasType<SuccessResponse, Type>(response, operation.type)) return { term, ...response };
  throw new QuorateError('INTERNAL', `unexpected response to ${operation.type}: ${response.type}`);
}

export async function put(request: PutRequest, call: CallContext): Promise<PartialMessage<PutResponse>> {
  const error = validatePut(request);
  if (error !== null) throw error;
  const response = await executeWrite(call, toPutOperation(request));
  const previous = request.prev_kv && response.previous !== null ? toKeyValue(response.previous) : undefined;
  return { header: responseHeader(call, response), prev_kv: previous };
}

export function toPutOperation(request: PutRequest): Extract<Operation, { type: 'put' }> {
  const { key, value, lease, prev_kv: returnPrevious } = request;
  return {
    type: 'put',
    key,
    value: request.ignore_value ? 'keep' : value,
    conditions: request.ignore_lease ? [{ type: 'present' }] : [],
    returnPrevious,
    ...(request.ignore_lease ? { lease: 'keep' } : lease === 0n ? {} : { lease }),
  };
}

/** Validates a put request. Returns the error with which etcd would reject it, or null if it is valid. */
export function validatePut(request: PutRequest): EtcdError | null {
  if (request.key.length === 0) return etcdError('emptyKey');
  if (request.ignore_value && request.value.length > 0) return etcdError('valueProvided');
  if (request.ignore_lease && request.lease !== 0n) return etcdError('leaseProvided');
  return null;
}

export async function deleteRange(
  request: DeleteRangeRequest,
  call: CallContext,
): Promise<ResponseDraft<DeleteRangeResponse>> {
  const target = toKeyRangeOrEmpty(request.key, request.range_end);
  const response = await runWithResultSizeFallback(async (hasRecords) => {
    const returnPrevious = request.prev_kv && hasRecords;
    return await executeWrite(call, { type: 'delete', target, conditions: [], returnPrevious });
  });
  const { deleted, previous, revision } = response;
  const header = responseHeader(call, response);
  if (!request.prev_kv || previous.length === deleted) {
    return { header, deleted, prev_kvs: await toKeyValues(previous, call) };
  }
  const options = { at: revision - 1, isSerializable: true, minRevision: revision, isAfterWrite: true };
  const records = await readAllRecords(new RevisionReader(call, options), target, new ResponseMemory(call));
  return { header, deleted, prev_kvs: records };
}

/**
 * Runs an operation so that its result has the records that the client wants. The result of a log entry has a
 * size limit, beyond which the operation fails and changes nothing. It is then run without them, and the
 * caller reads them from history. That is not the first choice, because it is slower, and a compaction can
 * come in between.
 */
export async function runWithResultSizeFallback<T>(run: (hasRecords: boolean) => Promise<T>): Promise<T> {
  try {
    return await run(true);
  } catch (error) {
    if (QuorateError.is(error) && error.code === 'RESULT_TOO_LARGE') return await run(false);
    throw error;
  }
}

export async function toKeyValues(
  records: readonly KvRecord[],
  call: CallContext,
): Promise<readonly PartialMessage<KeyValue>[]> {
  return await mapIncrementally(records, (slice) => slice.map(toKeyValue), call);
}

export async function compact(
  { revision }: MessageOf<typeof CompactionRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof CompactionResponse>>> {
  call.actions().requireAdminPermission('compact');
  if (revision <= 0) throw etcdError('compacted');
  // Check that the revision exists. etcd rejects every future revision, but Quorate's `compact` would accept
  // the current revision plus one.
  await new RevisionReader(call, { at: revision, isSerializable: false }).checkRevision();
  const response = await executeWrite(call, { type: 'compact', revision });
  return { header: responseHeader(call, response) };
}
