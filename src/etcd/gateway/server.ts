/** The JSON gateway of etcd: each method is a path, and messages are JSON. */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Call } from '../contract/call.ts';
import { EtcdError, fromQuorate, GRPC } from '../contract/status.ts';
import type { Format, Method, Parts } from '../methods/method.ts';
import { lengthOf, stringifyInSteps } from '../protobuf/long-message.ts';
import { MalformedMessage } from '../protobuf/wire.ts';
import type { Json } from '../protobuf/types.ts';
import { jsonMessagesIn } from './json-messages.ts';

const JSON_FORMAT: Format<Json> = {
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
  requestBytesMax: number,
): Promise<void> {
  const body = request.iterator({ destroyOnReturn: false });
  const requests = jsonMessagesIn(body, {
    bytesMax: jsonBytesMax(requestBytesMax),
    held: call.link.socket.request(),
    turn: call.link.turn,
  });
  try {
    if (method.kind === 'unary') {
      const { value, done } = await requests.next();
      await requests.return(undefined);
      // An empty body is an empty message.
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
    // The next request follows the rest of the body on this connection.
    request.resume();
  }
}

/** Ends the limit for the silence of a connection, because a watch sends nothing while nothing happens. */
function stayOpen(request: IncomingMessage): void {
  const { socket } = request;
  // The listener sets its own timeout when the body ends, so the timeout is cleared after that.
  if (request.complete) socket.setTimeout(0);
  else request.once('end', () => socket.setTimeout(0));
}

/** For a call that is refused before its method is known. */
export function refuseJson(response: ServerResponse, status: number, message: string): void {
  response.writeHead(status, { ...HEADERS, 'content-type': 'text/plain; charset=utf-8' });
  response.end(message);
}

/** Bytes are base64 in JSON, and names of fields take some room. */
function jsonBytesMax(requestBytesMax: number): number {
  return Math.ceil((requestBytesMax * 4) / 3) + 64 * 1024;
}

/** As in etcd, where the two kinds of calls differ. */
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
  response.once('close', link.socket.hold(lengthOf(parts)));
  response.writeHead(status, { ...HEADERS, 'content-length': lengthOf(parts) });
  for (const part of parts) response.write(part);
  response.end();
}

/** Resolves when the client has taken the message. */
async function write(response: ServerResponse, parts: Parts, { link }: Call): Promise<void> {
  if (response.destroyed) return;
  if (!response.headersSent) response.writeHead(200, HEADERS);
  // Some clients parse each chunk of the body by itself, so a message is one chunk unless it is very long.
  await link.socket.writeTo(response, lengthOf(parts) <= CHUNK_BYTES_MAX ? [Buffer.concat(parts)] : parts);
}

/** Copying this many bytes takes some 10 ms. */
const CHUNK_BYTES_MAX = 16 * 1024 * 1024;

/** The statuses of etcd 3.4. Codes that are not listed have the status 500. */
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
