/** Expresses requests as paths and parameters of `/v1/kv`, and reads the headers and bodies of the responses. */
import { EventEmitter } from 'node:events';
import type { Answer } from '../../../client/engine/state/request.ts';
import type { Bytes, Condition, KvRecord, Operation, Reply } from '../../../kv/contract/operation.ts';
import { answerKey, type KeyResponse } from '../../../server/http/kv.ts';
import { HttpTarget } from '../../../server/http/target.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { READ_LEVELS } from '../../../wire/messages/read-level.ts';
import { bytes } from '../requests/keys.ts';
import type { Asked } from '../requests/operations.ts';
import { type Arrival, type Protocol, type ProtocolRequest, read, written } from './protocol.ts';

/** A request: its method, its key, its parameters without `timeoutMs`, and its body. */
type Sent = readonly [method: string, key: Bytes, params: readonly string[], body?: Bytes];

const EMPTY = new Uint8Array(0);

/**
 * The errors with which the state machine rejects a write that is in the log. An HTTP response has too little of the
 * reply for the checkers, so the write is recorded with an unknown outcome.
 */
const IN_THE_LOG: ReadonlySet<string> = new Set(['CONFLICT', 'NOT_A_COUNTER', 'COUNTER_OVERFLOW']);

export const overHttp: Protocol = (asked) =>
  asked.type === 'read' ? readOf(asked) : writeOf(asked.operation);

function writeOf(operation: Operation): ProtocolRequest | null {
  if (operation.type === 'put' && operation.value !== 'keep') {
    const sent: Sent = ['PUT', operation.key, operation.conditions.map(paramOf), operation.value];
    return write({ ...operation, returnPrevious: false }, sent, (revision) => ({
      type: 'put',
      revision,
      previous: null,
    }));
  }
  if (operation.type === 'increment') {
    const sent: Sent = ['POST', operation.key, [`increment=${operation.by}`]];
    return write(operation, sent, (revision, json) => ({
      type: 'increment',
      revision,
      value: BigInt(String(fieldOf(json, 'value'))),
    }));
  }
  if (operation.type !== 'delete' || operation.target.end !== null) return null;
  if (operation.conditions.some(({ type }) => type === 'absent')) return null;
  const sent: Sent = ['DELETE', operation.target.start, operation.conditions.map(paramOf)];
  return write({ ...operation, returnPrevious: false }, sent, (revision, json) => ({
    type: 'delete',
    revision,
    deleted: Number(fieldOf(json, 'deleted')),
    previous: [],
  }));
}

function paramOf(condition: Condition): string {
  if (condition.type === 'revision') return `ifRevision=${condition.modRevision}`;
  if (condition.type === 'version') return `ifVersion=${condition.version}`;
  return condition.type === 'absent' ? 'ifAbsent' : 'ifPresent';
}

function write(
  operation: Operation,
  sent: Sent,
  replyOf: (revision: number, json: unknown) => Reply,
): ProtocolRequest {
  const serve = async (arrival: Arrival): Promise<Answer> => {
    const response = await send(sent, arrival).catch((error: unknown) => {
      if (!QuorateError.is(error) || !IN_THE_LOG.has(error.code)) throw error;
      throw new QuorateError(error.code, error.message, { outcome: 'unknown' });
    });
    const json: unknown = JSON.parse(bodyOf(response).toString());
    return written(replyOf(Number(fieldOf(json, 'revision')), json));
  };
  return { asked: { type: 'write', operation }, serve };
}

function readOf(asked: Extract<Asked, { type: 'read' }>): ProtocolRequest | null {
  const { query, level, minRevision } = asked;
  const inner = query.type === 'past' ? query.read : query;
  const params = [
    typeof level === 'string' ? `level=${level}` : `level=bounded&maxStalenessMs=${level.maxStalenessMs}`,
    `minRevision=${minRevision}`,
    ...(query.type === 'past' ? [`atRevision=${query.revision}`] : []),
  ];
  if (inner.type === 'get') {
    const [key = EMPTY] = inner.keys;
    const get = { ...inner, keys: [key] };
    const serve = async (arrival: Arrival): Promise<Answer> => {
      const response = await send(['GET', key, params], arrival);
      const result = { type: 'get', records: [recordIn(response, key)] } as const;
      return answerOf(response, query.type === 'past' ? { type: 'past', result, resume: null } : result);
    };
    return { asked: { ...asked, query: query.type === 'past' ? { ...query, read: get } : get }, serve };
  }
  if (inner.type !== 'scan') return null;
  // Every scan of the workload is of the keys with one prefix.
  params.push(`prefix=${textOf(inner.range.start)}`, ...(inner.limit > 0 ? [`limit=${inner.limit}`] : []));
  for (const flag of ['reverse', 'keysOnly', 'countOnly'] as const) params.push(`${flag}=${inner[flag]}`);
  const serve = async (arrival: Arrival): Promise<Answer> => {
    const response = await send(['GET', EMPTY, params], arrival);
    const json: unknown = JSON.parse(bodyOf(response).toString());
    const [records, count, more, last] = ['records', 'count', 'more', 'resume'].map((name) =>
      fieldOf(json, name),
    );
    if (!Array.isArray(records)) throw new Error('the response to a scan has no records');
    const result = {
      type: 'scan',
      records: records.map(recordOf),
      count: Number(count),
      more: more === true,
    } as const;
    const resume = typeof last === 'string' ? bytes(last) : null;
    return answerOf(response, query.type === 'past' ? { type: 'past', result, resume } : result);
  };
  return { asked, serve };
}

async function send([method, key, params, body = EMPTY]: Sent, arrival: Arrival): Promise<KeyResponse> {
  const { node, caller, address, timeoutMs, signal } = arrival;
  const url = new HttpTarget(`/v1/kv/${textOf(key)}?${[`timeoutMs=${timeoutMs}`, ...params].join('&')}`);
  const response = new EventEmitter();
  signal.addEventListener('abort', () => response.emit('close'));
  return await answerKey({ method, url, body: async () => body }, node.httpClient(caller, address, response));
}

function answerOf({ headers }: KeyResponse, result: Parameters<typeof read>[2]): Answer {
  const level = READ_LEVELS.find((each) => each === headers['quorate-level']);
  if (level === undefined) throw new Error('the response to a read has no level');
  return read(Number(headers['quorate-revision']), level, result, Number(headers['quorate-age-ms'] ?? -1));
}

function recordIn(response: KeyResponse, key: Bytes): KvRecord | null {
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

function recordOf(json: unknown): KvRecord {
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
