/** Implements etcd's methods `KV.Put`, `KV.DeleteRange` and `KV.Compact`. */
import type {
  KvRecord,
  Operation,
  OperationResponse,
} from '../../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { PartialMessage, MessageOf } from '../../protobuf/message.ts';
import type {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  KeyValue,
  PutRequest,
  PutResponse,
} from '../../schema/kv.ts';
import { type EtcdError, etcdError } from '../../contract/etcd-errors.ts';
import { type CallContext, responseHeader } from '../../contract/call-context.ts';
import { mapInSlices } from './incremental-map-sort.ts';
import { toKeyValue, toKeyRangeOrEmpty } from './key-ranges.ts';
import { RevisionReader } from './revision-reader.ts';
import { hasType } from './has-type.ts';

type SuccessResponse = Exclude<OperationResponse, { type: 'failure' }>;

/**
 * Sends a write operation to the node and returns its response. Throws if the write failed or its outcome is unknown.
 */
export async function executeWrite<Type extends SuccessResponse['type']>(
  type: Type,
  operation: Operation,
  { link, timeoutMs, writes }: CallContext,
): Promise<Extract<SuccessResponse, { type: Type }> & { readonly term: number }> {
  const { response, term } = await writes.track(link.write({ operation, timeoutMs }));
  if (hasType(response, type)) return { term, ...response };
  throw new QuorateError('INTERNAL', `${type} was answered with ${response.type}`);
}

export async function put(request: PutRequest, call: CallContext): Promise<PartialMessage<PutResponse>> {
  const error = validatePut(request);
  if (error !== null) throw error;
  const response = await executeWrite('put', toPutOperation(request), call);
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
): Promise<PartialMessage<DeleteRangeResponse>> {
  const response = await executeWrite(
    'delete',
    {
      type: 'delete',
      target: toKeyRangeOrEmpty(request.key, request.range_end),
      conditions: [],
      returnPrevious: request.prev_kv,
    },
    call,
  );
  return {
    header: responseHeader(call, response),
    deleted: response.deleted,
    prev_kvs: await toKeyValues(response.previous, call),
  };
}

export async function toKeyValues(
  records: readonly KvRecord[],
  call: CallContext,
): Promise<readonly PartialMessage<KeyValue>[]> {
  return await mapInSlices(records, (slice) => slice.map(toKeyValue), call);
}

export async function compact(
  { revision }: MessageOf<typeof CompactionRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof CompactionResponse>>> {
  call.actions().requireAdminRight('compact');
  if (revision <= 0) throw etcdError('compacted');
  // Check that the revision exists. etcd rejects every future revision, but Quorate's `compact` would accept the
  // current revision plus one.
  await new RevisionReader(call, { at: revision, isSerializable: false }).checkRevision();
  const response = await executeWrite('compact', { type: 'compact', revision }, call);
  return { header: responseHeader(call, response) };
}
