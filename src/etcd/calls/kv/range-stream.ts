/**
 * Implements `KV.RangeStream` of etcd 3.7. Merged, its responses equal the response of `KV.Range`. Each has
 * one page of records. The last page also has the header, `more` and `count`, because Kubernetes stops
 * reading when it has as many records as it requested.
 */
import type { KvRecord } from '../../../kv/contract/operation-and-query-types.ts';
import { type CallContext, responseHeader } from '../../contract/call-context.ts';
import { EtcdError, GRPC } from '../../contract/etcd-errors.ts';
import type { PartialMessage } from '../../protobuf/message.ts';
import { toList } from '../../protobuf/streamed.ts';
import type { RangeRequest, RangeResponse, RangeStreamResponse } from '../../schema/kv.ts';
import { toKeyRange, toKeyValue } from './key-ranges.ts';
import { hasRevisionFilter, readRange, validateRange } from './range.ts';
import { estimateRecordMemory, ResponseMemory } from './response-memory.ts';
import { RevisionReader } from './revision-reader.ts';

export async function streamRange(
  request: RangeRequest,
  send: (response: PartialMessage<RangeStreamResponse>) => Promise<void>,
  call: CallContext,
): Promise<void> {
  const error = validateRange(request) ?? checkStreamable(request);
  if (error !== null) throw error;
  for await (const part of readParts(request, call)) await send({ range_response: part });
}

/** Returns etcd's error for the options that only `KV.Range` has, or null. */
function checkStreamable(request: RangeRequest): EtcdError | null {
  if (request.sort_target !== 'KEY' || request.sort_order === 'DESCEND') {
    return new EtcdError(GRPC.UNIMPLEMENTED, 'RangeStream does not support custom sort orders');
  }
  return hasRevisionFilter(request)
    ? new EtcdError(GRPC.UNIMPLEMENTED, 'RangeStream does not support revision filters')
    : null;
}

async function* readParts(
  request: RangeRequest,
  call: CallContext,
): AsyncGenerator<PartialMessage<RangeResponse>> {
  const keys = toKeyRange(request.key, request.range_end);
  if (keys === null || keys.end === null || request.count_only) {
    const { header, kvs, count } = await readRange(request, call);
    yield { header, kvs: await toList(kvs ?? []), count };
    return;
  }
  const reader = new RevisionReader(call, { at: request.revision, isSerializable: request.serializable });
  const maxRecords = request.limit > 0 ? request.limit : Infinity;
  const options = { maxRecords, reverse: false, keysOnly: request.keys_only, filter: undefined };
  // A page is held back until it is known whether records follow. It must not count as an unsent response,
  // because the node would then wait for the client instead of serving the next read.
  const memory = new ResponseMemory(call);
  let held: readonly KvRecord[] = [];
  let found = 0;
  for await (const page of reader.pages(keys, options)) {
    if (page.length === 0) continue;
    memory.add(estimateRecordMemory(page) - estimateRecordMemory(held));
    if (found > 0) yield { kvs: held.map(toKeyValue) };
    held = page;
    found += page.length;
  }
  const count = found < maxRecords ? found : await reader.count(keys);
  yield { header: responseHeader(call, reader), kvs: held.map(toKeyValue), more: count > found, count };
}
