/** Serves gRPC calls on HTTP/2 streams (see https://grpc.io/docs/guides). */
import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';

import type { Clock } from '../../base/clock.ts';
import { sleep } from '../../base/wait.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { copyIfPooled } from '../../wire/bytes/unpooled.ts';
import type { CallContext } from '../contract/call-context.ts';
import type { CallMeter } from '../contract/call-meter.ts';
import { EtcdError, etcdError, GRPC, NotAppliedError, toEtcdError } from '../contract/etcd-errors.ts';
import { firstMetadataValue } from '../contract/metadata.ts';
import type { EncodedParts, EtcdMethod, MessageFormat } from '../methods/method.ts';
import { encodeIncrementally } from '../protobuf/large-message.ts';
import { lengthPrefix } from '../protobuf/streamed.ts';
import { MalformedMessage } from '../protobuf/wire.ts';
import { LENGTH_PREFIX_BYTES, readMessages, readUnaryMessage, writeLengthPrefix } from './framing.ts';

const HEADERS = { ':status': 200, 'content-type': 'application/grpc' } as const;

/**
 * Options for `stream.respond`. `endStream: false` is the default, but is set explicitly for speed: if it is
 * missing, Node.js adds the property to its copy of the options, which is slow. etcd sends no `date` header.
 */
const WITH_TRAILERS = { waitForTrailers: true, endStream: false, sendDate: false } as const;

const EMPTY_PREFIX = new Uint8Array(LENGTH_PREFIX_BYTES);

export const PROTOBUF_FORMAT: MessageFormat<Uint8Array> = {
  read: (type, body) => type.decode(body),
  write: (type, draft) => copyIfPooled(writeLengthPrefix(type.encode(draft, EMPTY_PREFIX))),
  writeInSteps: async (type, draft, pause) => {
    const parts = await encodeIncrementally(type, draft, pause);
    return [lengthPrefix(parts, encodePrefix), ...parts];
  },
};

/** The largest message that etcd sends, and that its clients accept. */
const MAX_RESPONSE_BYTES = 2 ** 31 - 1;

function encodePrefix(length: number): Uint8Array {
  if (length <= MAX_RESPONSE_BYTES) return writeLengthPrefix(new Uint8Array(LENGTH_PREFIX_BYTES), length);
  const message = `grpc: trying to send message larger than max (${length} vs. ${MAX_RESPONSE_BYTES})`;
  throw new EtcdError(GRPC.RESOURCE_EXHAUSTED, message);
}

/**
 * The delay of a response that makes the client repeat a call. etcd's Go client tries 100 times, about 25 ms
 * apart. With this delay it outlasts 7 s without a leader, which is how long a call waits in etcd.
 */
const RETRY_DELAY_MS = 60;

interface GrpcCallOptions {
  readonly maxRequestBytes: number;
  readonly meter: CallMeter;
  readonly schedule: Clock['schedule'];
}

/** Handles one call. Never throws. */
export async function serveGrpc(
  stream: ServerHttp2Stream,
  method: EtcdMethod | undefined,
  call: CallContext,
  { maxRequestBytes, meter, schedule }: GrpcCallOptions,
): Promise<void> {
  const send = (response: EncodedParts): Promise<void> => writeMessage(stream, response, call);
  try {
    switch (method?.kind) {
      case undefined:
        throw new EtcdError(GRPC.UNIMPLEMENTED, 'unknown method');
      case 'unary': {
        const request = await readUnaryMessage(stream, maxRequestBytes, meter);
        const parts = await method.respond(PROTOBUF_FORMAT, request, call);
        const [data] = parts;
        if (data !== undefined && parts.length === 1 && isBytes(data)) {
          return finishCall(stream, OK, { data, call });
        }
        await send(parts);
        return finishCall(stream, OK);
      }
      case 'serverStream':
        await method.serve(
          PROTOBUF_FORMAT,
          await readUnaryMessage(stream, maxRequestBytes, meter),
          send,
          call,
        );
        return finishCall(stream, OK);
      case 'stream':
        await method.serve(PROTOBUF_FORMAT, readMessages(stream, maxRequestBytes, meter), send, call);
        return finishCall(stream, OK);
    }
  } catch (error) {
    const status = error instanceof MalformedMessage ? toMalformedError(error) : toEtcdError(error);
    if (method?.kind === 'unary' && status.code === GRPC.UNAVAILABLE && !call.requiresLeader) {
      await sleep({ schedule }, RETRY_DELAY_MS);
    }
    finishCall(stream, status instanceof NotAppliedError ? etcdError('retryOnNextNode') : status);
  }
}

/** Ends a call that has begun with an error status. */
export function abortCall(stream: ServerHttp2Stream, error: EtcdError): void {
  // Stop reading requests, because the client may ignore the error and send more.
  stream.removeAllListeners('data');
  finishCall(stream, error);
}

/** Handles a request that is not a POST, and so is no gRPC call. */
export function rejectNonPostRequest(stream: ServerHttp2Stream): void {
  if (!stream.destroyed) stream.respond({ ':status': 405, allow: 'POST' }, { endStream: true });
  drainAndCloseStream(stream);
}

/**
 * Closes a stream whose response is complete. The client could otherwise keep its sending side open for ever.
 */
function drainAndCloseStream(stream: ServerHttp2Stream): void {
  if (stream.readableEnded) return;
  // Discard further data, which Node.js would buffer up to the flow-control window.
  stream.resume();
  setImmediate(() => stream.close());
}

/**
 * Returns the client's timeout in milliseconds from the `grpc-timeout` header; null if the header is missing.
 */
export function parseGrpcTimeout(headers: IncomingHttpHeaders): number | null {
  const [, count, unit = 'm'] =
    /^(\d{1,8})([HMSmun])$/u.exec(firstMetadataValue(headers, 'grpc-timeout') ?? '') ?? [];
  return count === undefined ? null : Math.ceil(Number(count) * (UNIT_MS[unit] ?? 1));
}

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

function toMalformedError(error: MalformedMessage): EtcdError {
  return new EtcdError(GRPC.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
}

export function sendHeaders(stream: ServerHttp2Stream): void {
  if (!stream.headersSent && !stream.destroyed) stream.respond(HEADERS, WITH_TRAILERS);
}

async function writeMessage(
  stream: ServerHttp2Stream,
  parts: EncodedParts,
  { link }: CallContext,
): Promise<void> {
  sendHeaders(stream);
  await link.writeResponseInOrder(stream, parts);
}

interface GrpcStatus {
  readonly code: number;
  readonly message: string;
}

const MAX_MESSAGE_LENGTH = 512;

const OK: GrpcStatus = { code: GRPC.OK, message: '' };

/**
 * Ends a call: sends the message `last`, if given, and then the status in the trailers. If the call has sent
 * no message at all, the status is sent in the headers instead.
 */
export function finishCall(
  stream: ServerHttp2Stream,
  { code, message }: GrpcStatus,
  last?: { readonly data: Uint8Array; readonly call: CallContext },
): void {
  // Do nothing if the client has disconnected, or if the call has already been ended with an error.
  if (stream.destroyed || stream.writableEnded) return;
  const status: OutgoingHttpHeaders = { 'grpc-status': String(code) };
  if (message !== '') status['grpc-message'] = percentEncode(message);
  if (!stream.headersSent && last === undefined) {
    stream.respond({ ...HEADERS, ...status }, { endStream: true });
    return drainAndCloseStream(stream);
  }
  sendHeaders(stream);
  stream.on('wantTrailers', () => {
    stream.sendTrailers(status);
    drainAndCloseStream(stream);
  });
  if (last !== undefined) stream.on('close', last.call.link.reserveUnsent(last.data.length));
  stream.end(last?.data);
}

/**
 * Percent-encodes an error message for the `grpc-message` header. Only `%` and characters outside printable
 * ASCII are encoded, because some clients show the message without decoding it. A message may quote the
 * request, so it is cut short: a header that is too large terminates the whole connection.
 */
function percentEncode(message: string): string {
  // UTF-8 replaces half of a surrogate pair, for which `encodeURIComponent` would throw.
  return Buffer.from(message.slice(0, MAX_MESSAGE_LENGTH))
    .toString()
    .replace(/[^ -$&-~]/gu, (character) => encodeURIComponent(character));
}
