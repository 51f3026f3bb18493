/** etcd's JSON gateway: each gRPC method has a URL path, and its requests and responses are sent as JSON. */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Call } from '../contract/call.ts';
import { EtcdError, fromQuorate, GRPC } from '../contract/status.ts';
import type { Format, Method, Parts } from '../methods/method.ts';
import { lengthOf, stringifyInSteps } from '../protobuf/long-message.ts';
import { MalformedMessage } from '../protobuf/wire.ts';
import type { Json } from '../protobuf/types.ts';
import { type Bounds, jsonMessagesIn } from './json-messages.ts';

export const JSON_FORMAT: Format<Json> = {
  read: (type, body) => type.fromJson(body),
  write: (type, draft) => textOf(type.toJson(draft)),
  writeInSteps: stringifyInSteps,
};

const [RESULT_BEGINS, ERROR_BEGINS, LINE_ENDS] = [
  Buffer.from('{"result":'),
  Buffer.from('{"error":'),
  Buffer.from('}\n'),
];

const HEADERS = {
  'content-type': 'application/json',
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
} as const;

/** Answers one call. Never throws. */
export async function serveJson(
  request: IncomingMessage,
  response: ServerResponse,
  method: Method,
  call: Call,
  bounds: Omit<Bounds, 'turn'>,
): Promise<void> {
  const body = request.iterator({ destroyOnReturn: false });
  const requests = jsonMessagesIn(body, { ...bounds, turn: call.link.turn });
  try {
    if (method.kind === 'unary') {
      const { value, done } = await requests.next();
      await requests.return(undefined);
      // Treat an empty body as a request with no fields set.
      const answer = await method.answer(JSON_FORMAT, done === true ? {} : value, call);
      return end(response, 200, answer, call);
    }
    stayOpen(request);
    await method.serve(
      JSON_FORMAT,
      requests,
      async (result) => await write(response, [RESULT_BEGINS, ...result, LINE_ENDS], call),
      call,
    );
    if (!response.headersSent) response.writeHead(200, HEADERS);
    response.end();
  } catch (error) {
    fail(response, error instanceof MalformedMessage ? malformed(error, method) : fromQuorate(error), call);
  } finally {
    // Discard any unread part of the body, so that the next request on this connection can be read.
    request.resume();
  }
}

/** Disables the connection's idle timeout, because a watch may send nothing for a long time. */
function stayOpen(request: IncomingMessage): void {
  const { socket } = request;
  // The node's HTTP server sets a new idle timeout when the request body ends, so clear the timeout only after that.
  if (request.complete) socket.setTimeout(0);
  else request.once('end', () => socket.setTimeout(0));
}

/** Sends a plain-text HTTP error for a request that matches no etcd method. */
export function refuseJson(response: ServerResponse, status: number, message: string): void {
  response.writeHead(status, { ...HEADERS, 'content-type': 'text/plain; charset=utf-8' });
  response.end(message);
}

/** Returns the size limit for a JSON request, which allows for base64 encoding and for field names. */
export function jsonBytesMax(requestBytesMax: number): number {
  return Math.ceil((requestBytesMax * 4) / 3) + 64 * 1024;
}

/** Returns the error for a malformed request. As in etcd, unary and streaming calls use different status codes. */
function malformed({ message }: MalformedMessage, { kind }: Method): EtcdError {
  return new EtcdError(kind === 'unary' ? GRPC.INVALID_ARGUMENT : GRPC.UNKNOWN, message);
}

function fail(response: ServerResponse, { code, message }: EtcdError, call: Call): void {
  const status = HTTP_STATUS[code] ?? 500;
  if (response.destroyed) return;
  if (!response.headersSent) return end(response, status, [textOf({ error: message, message, code })], call);
  const error = { grpc_code: code, http_code: status, message, http_status: STATUS_CODES[status] ?? '' };
  void write(response, [ERROR_BEGINS, textOf(error), LINE_ENDS], call).then(() => response.end());
}

function textOf(json: Json): Uint8Array {
  return Buffer.from(JSON.stringify(json));
}

function end(response: ServerResponse, status: number, parts: Parts, { link }: Call): void {
  if (response.destroyed) return;
  response.once('close', link.hold(lengthOf(parts)));
  response.writeHead(status, { ...HEADERS, 'content-length': lengthOf(parts) });
  for (const part of parts) response.write(part);
  response.end();
}

/** Writes one message of a streaming response. Resolves when it has been written to the client. */
async function write(response: ServerResponse, parts: Parts, { link }: Call): Promise<void> {
  if (response.destroyed) return;
  if (!response.headersSent) response.writeHead(200, HEADERS);
  // Send the message as a single HTTP chunk unless it is very large, because some clients parse each chunk separately.
  await link.writeTo(response, lengthOf(parts) <= CHUNK_BYTES_MAX ? [Buffer.concat(parts)] : parts);
}

/** The largest message that is copied into a single HTTP chunk. Copying this many bytes takes about 10 ms. */
const CHUNK_BYTES_MAX = 16 * 1024 * 1024;

/** The HTTP status for each gRPC status code, as in etcd 3.4. Codes that are not listed map to 500. */
const HTTP_STATUS: Readonly<Record<number, number>> = {
  [GRPC.CANCELLED]: 408,
  [GRPC.INVALID_ARGUMENT]: 400,
  [GRPC.DEADLINE_EXCEEDED]: 504,
  [GRPC.NOT_FOUND]: 404,
  [GRPC.PERMISSION_DENIED]: 403,
  [GRPC.RESOURCE_EXHAUSTED]: 429,
  [GRPC.FAILED_PRECONDITION]: 412,
  [GRPC.OUT_OF_RANGE]: 400,
  [GRPC.UNIMPLEMENTED]: 501,
  [GRPC.UNAVAILABLE]: 503,
  [GRPC.UNAUTHENTICATED]: 401,
};
