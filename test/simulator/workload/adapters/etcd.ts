/**
 * Expresses requests as calls of etcd's service `KV`, in Protocol Buffers or in JSON, and reads the responses
 * and errors as a client of etcd does.
 */
import type { ResponseMessage } from '../../../../src/client/engine/state/request.ts';
import type { CallContext } from '../../../../src/etcd/contract/call-context.ts';
import { CallWriteTracker } from '../../../../src/etcd/contract/call-write-tracker.ts';
import { ETCD_ERRORS, NotAppliedError, toEtcdError } from '../../../../src/etcd/contract/etcd-errors.ts';
import { LeaderPresence } from '../../../../src/etcd/contract/leader-presence.ts';
import { JSON_FORMAT } from '../../../../src/etcd/gateway/server.ts';
import { LENGTH_PREFIX_BYTES } from '../../../../src/etcd/grpc/framing.ts';
import { PROTOBUF_FORMAT } from '../../../../src/etcd/grpc/server.ts';
import { NodeLink } from '../../../../src/etcd/link/node-link.ts';
import { METHODS_BY_GRPC_PATH } from '../../../../src/etcd/methods/method-table.ts';
import type { MessageType, PartialMessage } from '../../../../src/etcd/protobuf/message.ts';
import type { EncodedPart } from '../../../../src/etcd/protobuf/streamed.ts';
import type { Json } from '../../../../src/etcd/protobuf/types.ts';
import * as schema from '../../../../src/etcd/schema/kv.ts';
import type {
  Compare,
  KeyRange,
  KvRecord,
  Operation,
  StepResult,
  TxnOperation,
  TxnStep,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import { isBytes } from '../../../../src/wire/bytes/is-bytes.ts';
import { type ErrorCode, type Outcome, QuorateError } from '../../../../src/wire/errors.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { isReadOnly } from '../../../../src/wire/operations/txn-check.ts';
import type { WorkloadRequest } from '../requests/operations.ts';
import {
  type IncomingRequest,
  type ProtocolRequest,
  type ProtocolTranslator,
  toReadResponse,
  toWriteResponse,
} from './protocol.ts';

type Encoding = 'grpc' | 'json';

/** The errors that a correct cluster gives, and what each tells a client of etcd about its write. */
const EXPECTED: readonly (readonly [keyof typeof ETCD_ERRORS, ErrorCode, Outcome])[] = [
  ['timeout', 'TIMEOUT', 'unknown'],
  ['timeoutByLeader', 'TIMEOUT', 'unknown'],
  ['noLeader', 'NO_QUORUM', 'not-applied'],
  ['stopped', 'UNAVAILABLE', 'not-applied'],
  ['tooManyRequests', 'OVERLOADED', 'not-applied'],
  ['noSpace', 'NO_SPACE', 'not-applied'],
  ['importing', 'IMPORTING', 'not-applied'],
  ['permissionDenied', 'PERMISSION_DENIED', 'not-applied'],
  ['invalidToken', 'UNAUTHENTICATED', 'not-applied'],
  ['duplicateKey', 'DUPLICATE_KEY', 'not-applied'],
  ['compacted', 'COMPACTED', 'not-applied'],
  ['futureRevision', 'FUTURE_REVISION', 'not-applied'],
];

export function createEtcdTranslator(encoding: Encoding): ProtocolTranslator {
  return (request) =>
    request.type === 'read' ? toEtcdRead(request, encoding) : toEtcdWrite(request.operation, encoding);
}

function toEtcdWrite(drawn: Operation, encoding: Encoding): ProtocolRequest | null {
  if (drawn.type === 'txn') return toEtcdTxn(drawn, encoding);
  if (drawn.type !== 'put' && drawn.type !== 'delete') return null;
  const operation = { ...drawn, conditions: [] };
  const { request_put: put, request_delete_range: deletion = {} } = toEtcdRequestOp(operation);
  const serve = async (arrival: IncomingRequest): Promise<ResponseMessage> => {
    const to = { encoding, arrival };
    if (put !== undefined) {
      return toWriteResponse(
        fromEtcdPutResponse(await callKvMethod('Put', schema.PutRequest, put, schema.PutResponse, to)),
      );
    }
    const response = await callKvMethod(
      'DeleteRange',
      schema.DeleteRangeRequest,
      deletion,
      schema.DeleteRangeResponse,
      to,
    );
    return toWriteResponse(fromEtcdDeleteResponse(response));
  };
  return { meaning: { type: 'write', operation }, serve };
}

function toEtcdTxn(drawn: TxnOperation, encoding: Encoding): ProtocolRequest | null {
  const operation = {
    ...drawn,
    do: drawn.do.flatMap(toEtcdCompatibleSteps),
    otherwise: drawn.otherwise.flatMap(toEtcdCompatibleSteps),
  };
  if (isReadOnly(operation)) return null;
  const request = {
    compare: drawn.when.map(toEtcdCompare),
    success: drawn.do.flatMap(toEtcdCompatibleSteps).map(toEtcdRequestOp),
    failure: drawn.otherwise.flatMap(toEtcdCompatibleSteps).map(toEtcdRequestOp),
  };
  const serve = async (arrival: IncomingRequest): Promise<ResponseMessage> => {
    const response = await callKvMethod('Txn', schema.TxnRequest, request, schema.TxnResponse, {
      encoding,
      arrival,
    });
    const { succeeded, responses } = response;
    return toWriteResponse({
      type: 'txn',
      revision: revisionOf(response),
      succeeded,
      results: responses.map(fromEtcdResponseOp),
    });
  };
  return { meaning: { type: 'write', operation }, serve };
}

type EtcdCompatibleStep = Extract<TxnStep, { type: 'put' | 'delete' | 'get' }>;

/** Reduces a step to one that the adapter puts into the log unchanged; to none if there is no such step. */
function toEtcdCompatibleSteps(step: TxnStep): readonly EtcdCompatibleStep[] {
  if (step.type === 'get') return [{ ...step, keys: step.keys.slice(0, 1) }];
  return step.type === 'put' || step.type === 'delete' ? [{ ...step, conditions: [] }] : [];
}

function toEtcdRequestOp(step: EtcdCompatibleStep): PartialMessage<schema.RequestOp> {
  if (step.type === 'get') return { request_range: { key: step.keys[0] } };
  const { returnPrevious: prev_kv } = step;
  if (step.type === 'delete') return { request_delete_range: { ...toEtcdKeyRange(step.target), prev_kv } };
  return { request_put: { key: step.key, value: step.value === 'keep' ? undefined : step.value, prev_kv } };
}

const RESULTS = { '=': 'EQUAL', '!=': 'NOT_EQUAL', '<': 'LESS', '>': 'GREATER' } as const;

function toEtcdCompare({ target, operator, operand }: Compare): PartialMessage<schema.Compare> {
  const compare = { ...toEtcdKeyRange(target), result: RESULTS[operator] };
  switch (operand.type) {
    case 'value':
      return { ...compare, target: 'VALUE', value: operand.value };
    case 'lease':
      return { ...compare, target: 'LEASE', lease: operand.lease };
    case 'version':
      return { ...compare, target: 'VERSION', version: operand.number };
    case 'createRevision':
      return { ...compare, target: 'CREATE', create_revision: operand.number };
    case 'modRevision':
      return { ...compare, target: 'MOD', mod_revision: operand.number };
    case 'count':
      throw new Error('etcd has no count comparison');
  }
}

function toEtcdKeyRange({
  start,
  end,
}: KeyRange): Pick<PartialMessage<schema.RangeRequest>, 'key' | 'range_end'> {
  return { key: start, range_end: end?.length === 0 ? Uint8Array.of(0) : (end ?? undefined) };
}

function toEtcdRead(
  drawn: Extract<WorkloadRequest, { type: 'read' }>,
  encoding: Encoding,
): ProtocolRequest | null {
  const { query } = drawn;
  const level = drawn.level === 'linearizable' ? 'linearizable' : 'local';
  const asked = { ...drawn, level, minRevision: 0 } as const;
  const range = async (
    request: PartialMessage<schema.RangeRequest>,
    arrival: IncomingRequest,
  ): Promise<schema.RangeResponse> => {
    const sent = { ...request, serializable: level === 'local' };
    return await callKvMethod('Range', schema.RangeRequest, sent, schema.RangeResponse, {
      encoding,
      arrival,
    });
  };
  if (query.type === 'scan') {
    const { limit, reverse, keysOnly: keys_only, countOnly: count_only } = query;
    const order = reverse ? 'DESCEND' : 'NONE';
    const request = {
      ...toEtcdKeyRange(query.range),
      limit,
      sort_order: order,
      keys_only,
      count_only,
    } as const;
    const serve = async (arrival: IncomingRequest): Promise<ResponseMessage> => {
      const response = await range(request, arrival);
      const records = response.kvs.map(recordOf);
      const count = count_only ? response.count : records.length;
      return toReadResponse(revisionOf(response), level, {
        type: 'scan',
        records,
        count,
        more: response.more,
      });
    };
    return { meaning: asked, serve };
  }
  const inner = query.type === 'historical' ? query.read : query;
  if (inner.type !== 'get') return null;
  const get = { ...inner, keys: inner.keys.slice(0, 1) };
  const serve = async (arrival: IncomingRequest): Promise<ResponseMessage> => {
    const response = await range(
      { key: get.keys[0], revision: query.type === 'historical' ? query.revision : 0 },
      arrival,
    );
    const result = fromEtcdRangeResponse(response);
    return toReadResponse(
      revisionOf(response),
      level,
      query.type === 'historical' ? { type: 'historical', result, resume: null } : result,
    );
  };
  return { meaning: { ...asked, query: query.type === 'historical' ? { ...query, read: get } : get }, serve };
}

/** Encodes a request, passes it to the adapter's method, and decodes the response. */
async function callKvMethod<Request, Response>(
  name: string,
  requestType: MessageType<Request>,
  request: PartialMessage<Request>,
  responseType: MessageType<Response>,
  { encoding, arrival }: { readonly encoding: Encoding; readonly arrival: IncomingRequest },
): Promise<Response> {
  const method = METHODS_BY_GRPC_PATH.get(`/etcdserverpb.KV/${name}`);
  if (method?.kind !== 'unary') throw new Error(`the adapter has no method ${name}`);
  const context = createCallContext(arrival);
  try {
    if (encoding === 'grpc') {
      const parts = await method.respond(PROTOBUF_FORMAT, requestType.encode(request), context);
      return responseType.decode((await concatParts(parts)).subarray(LENGTH_PREFIX_BYTES));
    }
    const parts = await method.respond(JSON_FORMAT, requestType.toJson(request), context);
    const json: Json = JSON.parse((await concatParts(parts)).toString());
    return responseType.fromJson(json);
  } catch (error) {
    const { message } = toEtcdError(error);
    // A client repeats such a call, so the checkers must find no trace of it.
    if (error instanceof NotAppliedError) {
      throw new QuorateError('UNAVAILABLE', message, { outcome: 'not-applied' });
    }
    const [, code = 'INTERNAL', outcome = 'unknown'] =
      EXPECTED.find(([each]) => ETCD_ERRORS[each][1] === message) ?? [];
    throw new QuorateError(code, message, { outcome });
  } finally {
    context.link.disconnect();
  }
}

async function concatParts(parts: readonly EncodedPart[]): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for (const part of parts) {
    for await (const chunk of isBytes(part) ? [part] : part.chunks()) chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function createCallContext({
  node,
  principal,
  credential,
  address,
  timeoutMs,
  signal,
  nextTurn,
}: IncomingRequest): CallContext {
  const link = new NodeLink({
    connect: (adapter) => node.connect({ principal, credential, address, protocol: 'etcd' }, adapter),
    turn: nextTurn,
  });
  signal.addEventListener('abort', () => link.disconnect());
  const identity = { clusterId: 1n, memberId: 1n };
  return {
    link,
    timeoutMs,
    signal,
    requiresLeader: false,
    writes: new CallWriteTracker(),
    isAnonymous: false,
    actions: throwUnsupported,
    node: {
      limits: DEFAULT_LIMITS,
      identity: () => identity,
      cluster: throwUnsupported,
      followHealth: throwUnsupported,
      term: throwUnsupported,
      revision: throwUnsupported,
      watchProgressMs: 0,
      leader: new LeaderPresence(),
      clock: { now: throwUnsupported, schedule: throwUnsupported },
      randomBytes: throwUnsupported,
      needsCredentials: false,
    },
  };
}

function throwUnsupported(): never {
  throw new Error('the simulator has only the methods of the service KV');
}

function fromEtcdResponseOp({
  response_put: put,
  response_delete_range: deletion,
  response_range: range,
}: schema.ResponseOp): StepResult {
  if (put !== undefined) return fromEtcdPutResponse(put);
  if (deletion !== undefined) return fromEtcdDeleteResponse(deletion);
  if (range !== undefined) return fromEtcdRangeResponse(range);
  throw new Error('a transaction operation has no response');
}

function fromEtcdPutResponse(response: schema.PutResponse): Extract<StepResult, { type: 'put' }> {
  const previous = response.prev_kv === undefined ? null : recordOf(response.prev_kv);
  return { type: 'put', revision: revisionOf(response), previous };
}

function fromEtcdDeleteResponse(
  response: schema.DeleteRangeResponse,
): Extract<StepResult, { type: 'delete' }> {
  const { deleted, prev_kvs: previous } = response;
  return { type: 'delete', revision: revisionOf(response), deleted, previous: previous.map(recordOf) };
}

function fromEtcdRangeResponse({ kvs: [found] }: schema.RangeResponse): Extract<StepResult, { type: 'get' }> {
  return { type: 'get', records: [found === undefined ? null : recordOf(found)] };
}

function revisionOf({ header }: { readonly header: schema.ResponseHeader | undefined }): number {
  if (header === undefined || header.revision === 0) throw new Error('a response has no revision');
  return header.revision;
}

function recordOf(kv: schema.KeyValue): KvRecord {
  const { key, value, create_revision: createRevision, mod_revision: modRevision, version, lease } = kv;
  return { key, value, createRevision, modRevision, version, lease };
}
