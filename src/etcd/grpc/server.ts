/** Serves gRPC calls on HTTP/2 streams (see https://grpc.io/docs/guides). */
import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Call } from '../contract/call.ts';
import type { CallMeter } from '../contract/call-meter.ts';
import { EtcdError, fromQuorate, GRPC } from '../contract/status.ts';
import type { Format, Method, Parts } from '../methods/method.ts';
import { encodeInSteps, lengthOf } from '../protobuf/long-message.ts';
import { MalformedMessage } from '../protobuf/wire.ts';
import { messageIn, messagesIn, PREFIX_BYTES, withPrefix } from './framing.ts';

const HEADERS = { ':status': 200, 'content-type': 'application/grpc' } as const;

/**
 * Options for `stream.respond`. `endStream: false` is the default, but is set explicitly for speed: if it is missing,
 * Node.js adds the property to its copy of the options, which is slow.
 */
const WITH_TRAILERS = { waitForTrailers: true, endStream: false } as const;

const EMPTY_PREFIX = new Uint8Array(PREFIX_BYTES);

export const BINARY: Format<Uint8Array> = {
  read: (type, body) => type.decode(body),
  write: (type, draft) => withPrefix(type.encode(draft, EMPTY_PREFIX)),
  writeInSteps: async (type, draft, pause) => {
    const parts = await encodeInSteps(type, draft, pause);
    return [withPrefix(new Uint8Array(PREFIX_BYTES), lengthOf(parts)), ...parts];
  },
};

/** Answers one call. Never throws. */
export async function serveGrpc(
  stream: ServerHttp2Stream,
  method: Method | undefined,
  call: Call,
  { requestBytesMax, meter }: { readonly requestBytesMax: number; readonly meter: CallMeter },
): Promise<void> {
  try {
    switch (method?.kind) {
      case undefined:
        throw new EtcdError(GRPC.UNIMPLEMENTED, 'unknown method');
      case 'unary': {
        const request = await messageIn(stream, requestBytesMax, meter);
        const parts = await method.answer(BINARY, request, call);
        const [data] = parts;
        if (data !== undefined && parts.length === 1) return finish(stream, OK, { data, call });
        await write(stream, parts, call);
        return finish(stream, OK);
      }
      case 'stream':
        await method.serve(
          BINARY,
          messagesIn(stream, requestBytesMax, meter),
          async (response) => await write(stream, response, call),
          call,
        );
        return finish(stream, OK);
    }
  } catch (error) {
    finish(stream, error instanceof MalformedMessage ? malformed(error) : fromQuorate(error));
  }
}

/** Ends a call with an error status, without sending a response message. */
export function refuse(stream: ServerHttp2Stream, error: EtcdError): void {
  finish(stream, error);
}

/** Ends a call that has begun with an error status. */
export function abort(stream: ServerHttp2Stream, error: EtcdError): void {
  // Stop reading requests, because the client may ignore the error and send more.
  stream.removeAllListeners('data');
  finish(stream, error);
}

/** Answers a request that is not a POST, and so is no gRPC call. */
export function refuseMethod(stream: ServerHttp2Stream): void {
  if (!stream.destroyed) stream.respond({ ':status': 405, allow: 'POST' }, { endStream: true });
  closeSoon(stream);
}

/** Closes a stream whose response is complete. The client could otherwise keep its sending side open for ever. */
function closeSoon(stream: ServerHttp2Stream): void {
  if (stream.readableEnded) return;
  // Discard further data, which Node.js would buffer up to the flow-control window.
  stream.resume();
  setImmediate(() => stream.close());
}

/** Returns the client's timeout in milliseconds from the `grpc-timeout` header; null if the header is missing. */
export function timeoutIn({ 'grpc-timeout': header }: IncomingHttpHeaders): number | null {
  const [, count, unit = 'm'] = /^(\d{1,8})([HMSmun])$/u.exec(String(header ?? '')) ?? [];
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

function malformed(error: MalformedMessage): EtcdError {
  return new EtcdError(GRPC.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
}

function begin(stream: ServerHttp2Stream): void {
  if (!stream.headersSent && !stream.destroyed) stream.respond(HEADERS, WITH_TRAILERS);
}

async function write(stream: ServerHttp2Stream, parts: Parts, { link }: Call): Promise<void> {
  begin(stream);
  await link.writeTo(stream, parts);
}

interface Status {
  readonly code: number;
  readonly message: string;
}

const MESSAGE_LENGTH_MAX = 512;

const OK: Status = { code: GRPC.OK, message: '' };

/**
 * Ends a call: sends the message `last`, if given, and then the status in the trailers. If the call has sent no message
 * at all, the status is sent in the headers instead.
 */
function finish(
  stream: ServerHttp2Stream,
  { code, message }: Status,
  last?: { readonly data: Uint8Array; readonly call: Call },
): void {
  // Do nothing if the client has disconnected, or if the call has already been ended with an error.
  if (stream.destroyed || stream.writableEnded) return;
  const status: OutgoingHttpHeaders = { 'grpc-status': String(code) };
  if (message !== '') status['grpc-message'] = escaped(message);
  if (!stream.headersSent && last === undefined) {
    stream.respond({ ...HEADERS, ...status }, { endStream: true });
    return closeSoon(stream);
  }
  begin(stream);
  stream.on('wantTrailers', () => {
    stream.sendTrailers(status);
    closeSoon(stream);
  });
  if (last !== undefined) stream.on('close', last.call.link.hold(last.data.length));
  stream.end(last?.data);
}

/**
 * Percent-encodes an error message for the `grpc-message` header. Only `%` and characters outside printable ASCII are
 * encoded, because some clients show the message without decoding it. A message may quote the request, so it is cut
 * short: a header that is too large ends the whole connection.
 */
function escaped(message: string): string {
  // UTF-8 replaces half of a surrogate pair, for which `encodeURIComponent` would throw.
  return Buffer.from(message.slice(0, MESSAGE_LENGTH_MAX))
    .toString()
    .replace(/[^ -$&-~]/gu, (character) => encodeURIComponent(character));
}
