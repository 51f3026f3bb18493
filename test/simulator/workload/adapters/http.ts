/**
 * Expresses requests as paths and parameters of `/v1/kv`, and reads the headers and bodies of the responses.
 */
import { EventEmitter } from 'node:events';

import type { ResponseMessage } from '../../../../src/client/engine/state/request.ts';
import type {
  Bytes,
  Condition,
  KvRecord,
  Operation,
  OperationResponse,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import { handleKeyRequest, type KeyResponse } from '../../../../src/server/protocols/http/kv.ts';
import { HttpTarget } from '../../../../src/server/protocols/http/request-target.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { READ_LEVELS } from '../../../../src/wire/messages/read-level.ts';
import { bytes } from '../requests/keys.ts';
import type { WorkloadRequest } from '../requests/operations.ts';
import {
  type IncomingRequest,
  type ProtocolRequest,
  type ProtocolTranslator,
  toReadResponse,
  toWriteResponse,
} from './protocol.ts';

/** A request: its method, its key, its parameters without `timeoutMs`, and its body. */
type KeyRequestParts = readonly [method: string, key: Bytes, params: readonly string[], body?: Bytes];

const EMPTY = new Uint8Array(0);

/**
 * The errors with which the state machine rejects a write that is in the log. An HTTP response has too little
 * of the response for the checkers, so the write is recorded with an unknown outcome.
 */
const LOGGED_FAILURES: ReadonlySet<string> = new Set(['CONFLICT', 'NOT_A_COUNTER', 'COUNTER_OVERFLOW']);

export const httpTranslator: ProtocolTranslator = (request) =>
  request.type === 'read' ? toHttpRead(request) : toHttpWrite(request.operation);

function toHttpWrite(operation: Operation): ProtocolRequest | null {
  if (operation.type === 'put' && operation.value !== 'keep') {
    const sent: KeyRequestParts = [
      'PUT',
      operation.key,
      operation.conditions.map(conditionToQueryParam),
      operation.value,
    ];
    return buildWriteRequest({ ...operation, returnPrevious: false }, sent, (revision) => ({
      type: 'put',
      revision,
      previous: null,
    }));
  }
  if (operation.type === 'increment') {
    const sent: KeyRequestParts = ['POST', operation.key, [`increment=${operation.by}`]];
    return buildWriteRequest(operation, sent, (revision, json) => ({
      type: 'increment',
      revision,
      value: BigInt(String(fieldOf(json, 'value'))),
    }));
  }
  if (operation.type !== 'delete' || operation.target.end !== null) return null;
  if (operation.conditions.some(({ type }) => type === 'absent')) return null;
  const sent: KeyRequestParts = [
    'DELETE',
    operation.target.start,
    operation.conditions.map(conditionToQueryParam),
  ];
  return buildWriteRequest({ ...operation, returnPrevious: false }, sent, (revision, json) => ({
    type: 'delete',
    revision,
    deleted: Number(fieldOf(json, 'deleted')),
    previous: [],
  }));
}

function conditionToQueryParam(condition: Condition): string {
  if (condition.type === 'revision') return `ifRevision=${condition.modRevision}`;
  if (condition.type === 'version') return `ifVersion=${condition.version}`;
  return condition.type === 'absent' ? 'ifAbsent' : 'ifPresent';
}

function buildWriteRequest(
  operation: Operation,
  sent: KeyRequestParts,
  parseResponse: (revision: number, json: unknown) => OperationResponse,
): ProtocolRequest {
  const serve = async (arrival: IncomingRequest): Promise<ResponseMessage> => {
    const response = await send(sent, arrival).catch((error: unknown) => {
      if (!QuorateError.is(error) || !LOGGED_FAILURES.has(error.code)) throw error;
      throw new QuorateError(error.code, error.message, { outcome: 'unknown' });
    });
    const json: unknown = JSON.parse(bodyOf(response).toString());
    return toWriteResponse(parseResponse(Number(fieldOf(json, 'revision')), json));
  };
  return { meaning: { type: 'write', operation }, serve };
}

function toHttpRead(request: Extract<WorkloadRequest, { type: 'read' }>): ProtocolRequest | null {
  const { query, level, minRevision } = request;
  const inner = query.type === 'historical' ? query.read : query;
  const params = [
    typeof level === 'string' ? `level=${level}` : `level=bounded&maxStalenessMs=${level.maxStalenessMs}`,
    `minRevision=${minRevision}`,
    ...(query.type === 'historical' ? [`atRevision=${query.revision}`] : []),
  ];
  if (inner.type === 'get') {
    const [key = EMPTY] = inner.keys;
    const get = { ...inner, keys: [key] };
    const serve = async (arrival: IncomingRequest): Promise<ResponseMessage> => {
      const response = await send(['GET', key, params], arrival);
      const result = { type: 'get', records: [recordFromResponse(response, key)] } as const;
      return parseReadResponse(
        response,
        query.type === 'historical' ? { type: 'historical', result, resume: null } : result,
      );
    };
    return {
      meaning: { ...request, query: query.type === 'historical' ? { ...query, read: get } : get },
      serve,
    };
  }
  if (inner.type !== 'scan') return null;
  // Every scan of the workload is of the keys with one prefix.
  params.push(`prefix=${textOf(inner.range.start)}`, ...(inner.limit > 0 ? [`limit=${inner.limit}`] : []));
  for (const flag of ['reverse', 'keysOnly', 'countOnly'] as const) params.push(`${flag}=${inner[flag]}`);
  const serve = async (arrival: IncomingRequest): Promise<ResponseMessage> => {
    const response = await send(['GET', EMPTY, params], arrival);
    const json: unknown = JSON.parse(bodyOf(response).toString());
    const [records, count, more, last] = ['records', 'count', 'more', 'resume'].map((name) =>
      fieldOf(json, name),
    );
    if (!Array.isArray(records)) throw new Error('the response to a scan has no records');
    const result = {
      type: 'scan',
      records: records.map(recordFromJson),
      count: Number(count),
      more: more === true,
    } as const;
    const resume = typeof last === 'string' ? bytes(last) : null;
    return parseReadResponse(
      response,
      query.type === 'historical' ? { type: 'historical', result, resume } : result,
    );
  };
  return { meaning: request, serve };
}

async function send(
  [method, key, params, body = EMPTY]: KeyRequestParts,
  arrival: IncomingRequest,
): Promise<KeyResponse> {
  const { node, principal, credential, address, timeoutMs, signal } = arrival;
  const url = new HttpTarget(`/v1/kv/${textOf(key)}?${[`timeoutMs=${timeoutMs}`, ...params].join('&')}`);
  const response = new EventEmitter();
  signal.addEventListener('abort', () => response.emit('close'));
  return await handleKeyRequest(
    { method, url, body: async () => body },
    node.httpClient({ principal, credential, address }, response),
  );
}

function parseReadResponse(
  { headers }: KeyResponse,
  result: Parameters<typeof toReadResponse>[2],
): ResponseMessage {
  const level = READ_LEVELS.find((each) => each === headers['quorate-level']);
  if (level === undefined) throw new Error('the response to a read has no level');
  return toReadResponse(
    Number(headers['quorate-revision']),
    level,
    result,
    Number(headers['quorate-age-ms'] ?? -1),
  );
}

function recordFromResponse(response: KeyResponse, key: Bytes): KvRecord | null {
  const { headers, content } = response;
  if (QuorateError.is(content) && content.code === 'NOT_FOUND') return null;
  return {
    key,
    value: bodyOf(response),
    createRevision: Number(headers['quorate-create-revision']),
    modRevision: Number(headers['quorate-mod-revision']),
    version: Number(headers['quorate-version']),
    lease: 0n,
  };
}

function recordFromJson(json: unknown): KvRecord {
  return {
    key: bytes(String(fieldOf(json, 'key'))),
    value: bytes(String(fieldOf(json, 'value'))),
    createRevision: Number(fieldOf(json, 'createRevision')),
    modRevision: Number(fieldOf(json, 'modRevision')),
    version: Number(fieldOf(json, 'version')),
    lease: BigInt(String(fieldOf(json, 'lease'))),
  };
}

function bodyOf({ content }: KeyResponse): Buffer {
  if (QuorateError.is(content)) throw content;
  return Buffer.concat([...content.body.pieces]);
}

function fieldOf(json: unknown, name: string): unknown {
  return typeof json === 'object' && json !== null ? Reflect.get(json, name) : undefined;
}

function textOf(key: Bytes): string {
  return Buffer.from(key).toString();
}
