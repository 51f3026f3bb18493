/** etcd's JSON gateway: each gRPC method has a URL path, and its requests and responses are sent as JSON. */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';

import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { withoutPool } from '../../wire/bytes/unpooled.ts';
import type { CallContext } from '../contract/call-context.ts';
import { EtcdError, GRPC, toEtcdError } from '../contract/etcd-errors.ts';
import type { EncodedParts, EtcdMethod, MessageFormat } from '../methods/method.ts';
import { stringifyIncrementally } from '../protobuf/large-message.ts';
import { totalLength } from '../protobuf/streamed.ts';
import type { Json } from '../protobuf/types.ts';
import { MalformedMessage } from '../protobuf/wire.ts';
import { type JsonBodyLimits, readJsonMessages } from './json-messages.ts';

export const JSON_FORMAT: MessageFormat<Json> = {
  read: (type, body) => type.fromJson(body),
  write: (type, draft) => encodeJson(type.toJson(draft)),
  writeInSteps: stringifyIncrementally,
};

const RESULT_BEGINS = Buffer.from('{"result":');
const ERROR_BEGINS = Buffer.from('{"error":');
const LINE_ENDS = Buffer.from('}\n');

const HEADERS = {
  'content-type': 'application/json',
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
} as const;

/** Handles one call, and resolves with its gRPC status code. Never throws. */
export async function serveJson(
  request: IncomingMessage,
  response: ServerResponse,
  method: EtcdMethod,
  call: CallContext,
  bounds: Omit<JsonBodyLimits, 'turn'>,
): Promise<number> {
  const body = request.iterator({ destroyOnReturn: false });
  const maxFields = method.kind === 'stream' ? undefined : method.maxFields;
  const requests = readJsonMessages(body, { ...bounds, maxFields, turn: call.link.turn });
  try {
    if (method.kind === 'unary') {
      const parts = await method.respond(JSON_FORMAT, await readSingleRequest(requests), call);
      if (parts.every(isBytes)) sendUnaryResponse(response, 200, parts, call);
      else await streamUnaryResponse(response, parts, call);
      return GRPC.OK;
    }
    disableIdleTimeout(request);
    const send = (result: EncodedParts): Promise<void> =>
      writeStreamMessage(response, [RESULT_BEGINS, ...result, LINE_ENDS], call);
    if (method.kind === 'stream') {
      await method.serve(JSON_FORMAT, requests, send, call);
    } else {
      const message = await readSingleRequest(requests);
      // Discard the rest of the body, because the idle timeout stays on until the body has ended.
      request.resume();
      await method.serve(JSON_FORMAT, message, send, call);
    }
    if (!response.headersSent) response.writeHead(200, HEADERS);
    response.end();
    return GRPC.OK;
  } catch (error) {
    if (response.destroyed) return GRPC.CANCELLED;
    const failure = error instanceof MalformedMessage ? toMalformedError(error, method) : toEtcdError(error);
    sendError(response, failure, call);
    return failure.code;
  } finally {
    // Discard any unread part of the body, so that the next request on this connection can be read.
    request.resume();
  }
}

/** Reads the first message of a body. An empty body counts as a request with no fields set. */
async function readSingleRequest(requests: AsyncIterable<Json>): Promise<Json> {
  for await (const request of requests) return request;
  return {};
}

/** Disables the connection's idle timeout, because a watch may send nothing for a long time. */
function disableIdleTimeout(request: IncomingMessage): void {
  const { socket } = request;
  // The node's HTTP server sets a new idle timeout when the request body ends, so clear the timeout only
  // after that.
  if (request.complete) socket.setTimeout(0);
  else request.once('end', () => socket.setTimeout(0));
}

/** Sends a plain-text HTTP error for a request that matches no etcd method. */
export function sendPlainTextError(response: ServerResponse, status: number, message: string): void {
  response.writeHead(status, { ...HEADERS, 'content-type': 'text/plain; charset=utf-8' });
  response.end(message);
}

/** Returns the size limit for a JSON request, which allows for base64 encoding and for field names. */
export function maxJsonBytes(maxRequestBytes: number): number {
  return Math.ceil((maxRequestBytes * 4) / 3) + 64 * 1024;
}

/**
 * Returns the error for a malformed request. As in etcd, calls with one request and with a stream of
 * requests use different status codes.
 */
function toMalformedError({ message }: MalformedMessage, { kind }: EtcdMethod): EtcdError {
  return new EtcdError(kind === 'stream' ? GRPC.UNKNOWN : GRPC.INVALID_ARGUMENT, message);
}

function sendError(response: ServerResponse, { code, message }: EtcdError, call: CallContext): void {
  const status = HTTP_STATUS[code] ?? 500;
  if (!response.headersSent) {
    return sendUnaryResponse(response, status, [encodeJson({ error: message, message, code })], call);
  }
  // etcd has `code` from 3.6 on, and `grpc_code` before.
  const error = {
    code,
    grpc_code: code,
    http_code: status,
    message,
    http_status: STATUS_CODES[status] ?? '',
  };
  void writeStreamMessage(response, [ERROR_BEGINS, encodeJson(error), LINE_ENDS], call).then(() =>
    response.end(),
  );
}

function encodeJson(json: Json): Uint8Array {
  return withoutPool(() => Buffer.from(JSON.stringify(json)));
}

function sendUnaryResponse(
  response: ServerResponse,
  status: number,
  parts: readonly Uint8Array[],
  { link }: CallContext,
): void {
  if (response.destroyed) return;
  response.once('close', link.reserveUnsent(totalLength(parts)));
  response.writeHead(status, { ...HEADERS, 'content-length': totalLength(parts) });
  for (const part of parts) response.write(part);
  response.end();
}

/**
 * Sends a response whose length is unknown. If that fails halfway, only a broken connection can tell the
 * client.
 */
async function streamUnaryResponse(
  response: ServerResponse,
  parts: EncodedParts,
  { link }: CallContext,
): Promise<void> {
  if (response.destroyed) return;
  response.writeHead(200, HEADERS);
  try {
    await link.writeResponseInOrder(response, parts);
    response.end();
  } catch {
    response.destroy();
  }
}

/** Writes one message of a streaming response. Resolves when it has been written to the client. */
async function writeStreamMessage(
  response: ServerResponse,
  parts: EncodedParts,
  { link }: CallContext,
): Promise<void> {
  if (response.destroyed) return;
  // Without this header, nginx holds back the events of a watch until its buffer is full.
  if (!response.headersSent) response.writeHead(200, { ...HEADERS, 'x-accel-buffering': 'no' });
  // Send the message as a single HTTP chunk unless it is very large, because some clients parse each chunk
  // separately.
  await link.writeResponseInOrder(
    response,
    parts.every(isBytes) && totalLength(parts) <= MAX_CHUNK_BYTES
      ? [withoutPool(() => Buffer.concat(parts))]
      : parts,
  );
}

/** The largest message that is copied into a single HTTP chunk. Copying this many bytes takes about 10 ms. */
const MAX_CHUNK_BYTES = 16 * 1024 * 1024;

/** The HTTP status for each gRPC status code, as in etcd 3.5. Codes that are not listed map to 500. */
const HTTP_STATUS: Readonly<Record<number, number>> = {
  [GRPC.CANCELLED]: 408,
  [GRPC.INVALID_ARGUMENT]: 400,
  [GRPC.DEADLINE_EXCEEDED]: 504,
  [GRPC.NOT_FOUND]: 404,
  [GRPC.PERMISSION_DENIED]: 403,
  [GRPC.RESOURCE_EXHAUSTED]: 429,
  [GRPC.FAILED_PRECONDITION]: 400,
  [GRPC.OUT_OF_RANGE]: 400,
  [GRPC.UNIMPLEMENTED]: 501,
  [GRPC.UNAVAILABLE]: 503,
  [GRPC.UNAUTHENTICATED]: 401,
};
