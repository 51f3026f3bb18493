/** Implements etcd's methods `KV.Put`, `KV.DeleteRange` and `KV.Compact`. */
import type { KvRecord, Operation, Reply } from '../../../kv/contract/operation.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { Draft, MessageOf } from '../../protobuf/message.ts';
import type {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  KeyValue,
  PutRequest,
  PutResponse,
} from '../../schema/kv.ts';
import { type EtcdError, etcdError } from '../../contract/status.ts';
import { type Call, headerOf } from '../../contract/call.ts';
import { inSlices } from './long-lists.ts';
import { keyValue, rangeOrNothing } from './ranges.ts';
import { Snapshot } from './snapshot.ts';
import { hasType } from './has-type.ts';

type Applied = Exclude<Reply, { type: 'failure' }>;

/** Sends a write operation to the node and returns its reply. Throws if the write failed or its outcome is unknown. */
export async function execute<Type extends Applied['type']>(
  type: Type,
  operation: Operation,
  { link, timeoutMs }: Call,
): Promise<Extract<Applied, { type: Type }> & { readonly term: number }> {
  const { reply, term } = await link.write({ operation, timeoutMs });
  if (hasType(reply, type)) return { term, ...reply };
  throw new QuorateError('INTERNAL', `${type} was answered with ${reply.type}`);
}

export async function put(request: PutRequest, call: Call): Promise<Draft<PutResponse>> {
  const flaw = checkPut(request);
  if (flaw !== null) throw flaw;
  const reply = await execute('put', putOperation(request), call);
  const previous = request.prev_kv && reply.previous !== null ? keyValue(reply.previous) : undefined;
  return { header: headerOf(call, reply), prev_kv: previous };
}

export function putOperation(request: PutRequest): Extract<Operation, { type: 'put' }> {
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
export function checkPut(request: PutRequest): EtcdError | null {
  if (request.key.length === 0) return etcdError('emptyKey');
  if (request.ignore_value && request.value.length > 0) return etcdError('valueProvided');
  if (request.ignore_lease && request.lease !== 0n) return etcdError('leaseProvided');
  return null;
}

export async function deleteRange(
  request: DeleteRangeRequest,
  call: Call,
): Promise<Draft<DeleteRangeResponse>> {
  const reply = await execute(
    'delete',
    {
      type: 'delete',
      target: rangeOrNothing(request.key, request.range_end),
      conditions: [],
      returnPrevious: request.prev_kv,
    },
    call,
  );
  return {
    header: headerOf(call, reply),
    deleted: reply.deleted,
    prev_kvs: await keyValues(reply.previous, call),
  };
}

export async function keyValues(
  records: readonly KvRecord[],
  call: Call,
): Promise<readonly Draft<KeyValue>[]> {
  return await inSlices(records, (slice) => slice.map(keyValue), call);
}

export async function compact(
  { revision }: MessageOf<typeof CompactionRequest>,
  call: Call,
): Promise<Draft<MessageOf<typeof CompactionResponse>>> {
  call.actions().administer('compact');
  if (revision <= 0) throw etcdError('compacted');
  // Check that the revision exists. etcd rejects every future revision, but Quorate's `compact` would accept the
  // current revision plus one.
  await new Snapshot(call, { at: revision, isSerializable: false }).check();
  const reply = await execute('compact', { type: 'compact', revision }, call);
  return { header: headerOf(call, reply) };
}
