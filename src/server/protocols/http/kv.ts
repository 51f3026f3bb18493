/** `/v1/kv/…`: one operation for each request. Values are raw bytes, and everything else is JSON. */
import type { IncomingMessage } from 'node:http';

import { parseQuery } from '../../../admin/params.ts';
import { type ParamsOf, ROUTES } from '../../../admin/routes.ts';
import type { KvClient, LocalReadResponse } from '../../../api/local-client.ts';
import type {
  Bytes,
  GetQuery,
  GetResult,
  KeyRange,
  Operation,
  OperationResponse,
  ScanQuery,
  ScanResult,
} from '../../../kv/contract/operation-and-query-types.ts';
import { isMetadata } from '../../../ops/queries.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { prefixRange } from '../../../wire/keys/ranges.ts';
import { parseReadLevel } from '../../../wire/messages/read-level.ts';
import { keyConditions } from '../../../wire/operations/key-conditions.ts';
import { type ResponseBody, readBody } from './bodies.ts';
import type { HttpExchange } from './exchange.ts';
import {
  leaseFromParams,
  parsePutTtl,
  type RevisionBounds,
  revisionFilterFromParams,
  ttlFromParams,
} from './key-options.ts';
import { bytesJson, recordsBody, valueBody } from './record-bodies.ts';
import { type HttpTarget, percentDecode } from './request-target.ts';
import { sendBody, sendError } from './responses.ts';

const JSON_TYPE = 'application/json';
/** The special revision number with which a query reads the current state instead of a past revision. */
const CURRENT_REVISION = 0;

/** A request for a key or a scan, apart from how it has arrived. */
interface KeyRequest {
  readonly method: string;
  readonly url: HttpTarget;
  /** Reads the body. It is called only for a PUT whose parameters are valid. */
  readonly body: () => Promise<Bytes>;
}

export interface KeyResponse {
  readonly headers: Readonly<Record<string, string | number>>;
  /** The body of a response with the status 200, or the error that is sent in its place. */
  readonly content: { readonly type: string; readonly body: ResponseBody } | QuorateError;
}

export async function serveKey({ response, url, admin, caller, bodies }: HttpExchange): Promise<void> {
  const { method = '' } = response.req;
  if (method !== 'GET' && method !== 'HEAD') rejectUnsupportedHeaders(response.req);
  const account = { bodies, principal: caller.principal };
  const body = (): Promise<Bytes> => readBody(response.req, account, admin.limits.maxRequestBytes);
  const { headers, content } = await handleKeyRequest(
    { method, url, body },
    admin.clientFor(caller, response),
  );
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  if (QuorateError.is(content)) sendError(response, content);
  else sendBody(response, content.type, content.body, account);
}

/**
 * Passes a request to the node, and translates the response. It needs no socket, so the simulator can run it.
 */
export async function handleKeyRequest(
  { method, url, body }: KeyRequest,
  client: KvClient,
): Promise<KeyResponse> {
  const key = percentDecode(url.path.slice(ROUTES.scan.path.length));
  switch (method) {
    case 'PUT': {
      const params = parseQuery(ROUTES.put.params, url.searchParams);
      const lifetime = { ...leaseFromParams(params), ...parsePutTtl(params) };
      const conditions = keyConditions(params);
      const value = await body();
      return write(params, client, {
        type: 'put',
        key,
        value,
        conditions,
        returnPrevious: false,
        ...lifetime,
      });
    }
    case 'POST': {
      const params = parseQuery(ROUTES.increment.params, url.searchParams);
      const by = BigInt(params.increment);
      return write(params, client, { type: 'increment', key, by, ...ttlFromParams(params) });
    }
    case 'DELETE': {
      const params = parseQuery(ROUTES.delete.params, url.searchParams);
      const target = { start: key, end: null };
      const conditions = keyConditions(params);
      return write(params, client, { type: 'delete', target, conditions, returnPrevious: false });
    }
    default:
      return key.length === 0 ? scan(url, client) : get(url, client, key);
  }
}

/**
 * Rejects requests with `If-Match`, `If-None-Match` or `Content-Range`, which are not supported. Ignoring
 * these headers would make a conditional write unconditional, or overwrite a value with a fragment
 * (`curl -C`).
 */
function rejectUnsupportedHeaders({ headers }: IncomingMessage): void {
  if (headers['if-match'] !== undefined || headers['if-none-match'] !== undefined) {
    throw invalidArgumentError('conditional headers are not supported; use ?ifAbsent or ?ifRevision=N');
  }
  if (headers['content-range'] !== undefined) {
    throw invalidArgumentError('PUT writes the whole value; ranges are not supported');
  }
}

async function get(url: HttpTarget, client: KvClient, key: Bytes): Promise<KeyResponse> {
  const params = parseQuery(ROUTES.get.params, url.searchParams);
  const { response, result } = await read(params, client, { type: 'get', keys: [key] });
  const record = result.type === 'get' ? (result.records[0] ?? null) : null;
  const headers = readResponseHeaders(response);
  if (record === null) return { headers, content: new QuorateError('NOT_FOUND', 'the key does not exist') };
  headers['quorate-mod-revision'] = record.modRevision;
  headers['quorate-create-revision'] = record.createRevision;
  headers['quorate-version'] = record.version;
  if (record.remainingMs !== undefined) headers['quorate-remaining-ms'] = record.remainingMs;
  headers['content-length'] = record.value.length;
  return { headers, content: { type: 'application/octet-stream', body: valueBody(record.value) } };
}

async function scan(url: HttpTarget, client: KvClient): Promise<KeyResponse> {
  const params = parseQuery(ROUTES.scan.params, url.searchParams);
  const { reverse, keysOnly, countOnly } = params;
  const { response, revision, result, resume } = await read(params, client, {
    type: 'scan',
    range: scanRangeOf(url, reverse),
    limit: params.limit ?? 0,
    reverse,
    keysOnly,
    countOnly,
  });
  if (result.type !== 'scan') throw new QuorateError('INTERNAL', 'unexpected get response to a scan');
  const { records, count, more } = result;
  const last = resume ?? (more ? (records.at(-1)?.key ?? null) : null);
  const head = { revision, count, more, ...(last === null ? {} : { resume: bytesJson(last) }) };
  return {
    headers: readResponseHeaders(response),
    content: { type: JSON_TYPE, body: recordsBody(head, records) },
  };
}

/**
 * Returns the key range of a scan: the keys with `prefix` that follow the key `after`, or precede it in a
 * reverse scan. A client passes the `resume` key of the previous page as `after`.
 */
function scanRangeOf(url: HttpTarget, reverse: boolean): KeyRange {
  const range = prefixRange(url.paramBytes('prefix') ?? new Uint8Array(0));
  const after = url.paramBytes('after') ?? new Uint8Array(0);
  if (after.length === 0) return range;
  const { start, end } = range;
  if (reverse) return isBeforeRangeEnd(after, end) ? { start, end: after } : range;
  // Continue at the smallest key that is greater than `after`, which is `after` followed by a zero byte.
  const next = Buffer.concat([after, Buffer.of(0)]);
  return Buffer.compare(next, start) > 0 ? { start: next, end } : range;
}

/**
 * Returns true if the key sorts before the end of a range. An empty or null `end` means that there is no
 * upper bound.
 */
function isBeforeRangeEnd(key: Bytes, end: Bytes | null): boolean {
  return end === null || end.length === 0 || Buffer.compare(key, end) < 0;
}

function readResponseHeaders({
  revision,
  term,
  level,
  ageMs,
}: LocalReadResponse): Record<string, string | number> {
  const headers = { 'quorate-revision': revision, 'quorate-term': term, 'quorate-level': level };
  return ageMs >= 0 ? { ...headers, 'quorate-age-ms': ageMs } : headers;
}

interface ReadOutcome {
  readonly response: LocalReadResponse;
  /**
   * The revision that was read: `atRevision` if the request has that parameter, otherwise the current
   * revision.
   */
  readonly revision: number;
  readonly result: GetResult | ScanResult;
  /**
   * The key after which the next page of the scan begins. Set only for scans with `atRevision` or a revision
   * filter.
   */
  readonly resume: Bytes | null;
}

async function read(
  params: ParamsOf<'get'> & RevisionBounds,
  client: KvClient,
  query: GetQuery | ScanQuery,
): Promise<ReadOutcome> {
  const level = parseReadLevel(params.level, params.maxStalenessMs);
  const revision = params.atRevision ?? null;
  const filter = revisionFilterFromParams(params);
  const isPlain = revision === null && filter === undefined;
  const response = await client.read({
    timeoutMs: params.timeoutMs,
    level,
    minRevision: params.minRevision ?? 0,
    query: isPlain
      ? query
      : { type: 'historical', revision: revision ?? CURRENT_REVISION, read: query, filter },
  });
  const { result } = response;
  const of = revision ?? response.revision;
  if (result.type === 'historical') {
    return { response, revision: of, result: result.result, resume: result.resume };
  }
  if (result.type === 'txn' || isMetadata(result)) {
    throw new QuorateError('INTERNAL', 'unexpected response to a read');
  }
  return { response, revision: of, result, resume: null };
}

async function write(
  params: { readonly timeoutMs: number },
  client: KvClient,
  operation: Operation,
): Promise<KeyResponse> {
  const { response } = await client.write({ operation, timeoutMs: params.timeoutMs });
  const body = valueBody(Buffer.from(`${JSON.stringify(responseJson(response))}\n`));
  return { headers: {}, content: { type: JSON_TYPE, body } };
}

function responseJson(response: Exclude<OperationResponse, { type: 'failure' }>): Record<string, unknown> {
  if (response.type === 'put') return { revision: response.revision };
  if (response.type === 'delete') return { deleted: response.deleted, revision: response.revision };
  // The counter is sent as a string, because many JSON parsers lose precision with 64-bit numbers.
  if (response.type === 'increment') {
    return {
      value: response.value.toString(),
      revision: response.revision,
      remainingMs: response.remainingMs,
    };
  }
  throw new QuorateError('INTERNAL', `unexpected response type ${response.type}`);
}
