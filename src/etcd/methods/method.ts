/**
 * Defines an etcd method independently of its encoding, which is Protocol Buffers for gRPC and JSON for the
 * gateway.
 */
import { QuorateError } from '../../wire/errors.ts';
import { StreamFailure } from '../calls/stream-failure.ts';
import type { CallContext } from '../contract/call-context.ts';
import { isSmallMessage } from '../protobuf/large-message.ts';
import type { MessageType, PartialMessage } from '../protobuf/message.ts';
import type { EncodedPart, ResponseDraft } from '../protobuf/streamed.ts';

/** An encoded response, in one or more parts. */
export type EncodedParts = readonly EncodedPart[];

/** An encoding of messages: Protocol Buffers or JSON. */
export interface MessageFormat<Body> {
  read<T>(type: MessageType<T>, body: Body): T;
  write<T>(type: MessageType<T>, draft: PartialMessage<T>): Uint8Array;
  /** Like `write`, but encodes a large message in steps, and awaits `pause` before each step. */
  writeInSteps<T>(
    type: MessageType<T>,
    draft: ResponseDraft<T> | PartialMessage<T>,
    pause: () => Promise<void>,
  ): Promise<EncodedParts>;
}

export interface UnaryMethod {
  readonly kind: 'unary';
  /** The most fields that a request may have. */
  readonly maxFields: number;
  respond<Body>(format: MessageFormat<Body>, request: Body, call: CallContext): Promise<EncodedParts>;
}

/** A method with one request and any number of responses. */
export interface ServerStreamingMethod {
  readonly kind: 'serverStream';
  /** The most fields that the request may have. */
  readonly maxFields: number;
  /** Serves one call. `send` behaves as in `StreamingMethod`. */
  serve<Body>(
    format: MessageFormat<Body>,
    request: Body,
    send: (response: EncodedParts) => Promise<void>,
    call: CallContext,
  ): Promise<void>;
}

/** A bidirectional streaming method: one call can have any number of requests and responses. */
export interface StreamingMethod {
  readonly kind: 'stream';
  /**
   * Serves one call. Responses are delivered in the order in which `send` is called. `send` resolves when its
   * response has been written to the client.
   */
  serve<Body>(
    format: MessageFormat<Body>,
    requests: AsyncIterable<Body>,
    send: (response: EncodedParts) => Promise<void>,
    call: CallContext,
  ): Promise<void>;
}

export type EtcdMethod = UnaryMethod | ServerStreamingMethod | StreamingMethod;

export function unaryMethod<Request, Response>(
  request: MessageType<Request>,
  response: MessageType<Response>,
  handle: (
    request: Request,
    call: CallContext,
  ) => Promise<ResponseDraft<Response> | PartialMessage<Response>>,
): UnaryMethod {
  return {
    kind: 'unary',
    maxFields: request.maxFields,
    respond: async (format, body, call) => {
      if (call.requiresLeader) await call.node.leader.require();
      return await encodeResponse(format, response, await handle(format.read(request, body), call), call);
    },
  };
}

/**
 * A unary method that clients repeat only after `NotAppliedError`. Its handler must pass every write to
 * `call.writes`.
 */
export function mutatingMethod<Request, Response>(
  request: MessageType<Request>,
  response: MessageType<Response>,
  handle: (request: Request, call: CallContext) => Promise<PartialMessage<Response>>,
): UnaryMethod {
  return unaryMethod(request, response, async (message, call) => {
    try {
      return await handle(message, call);
    } catch (error) {
      const lacksRequiredLeader = call.requiresLeader && QuorateError.is(error) && error.code === 'NO_QUORUM';
      throw lacksRequiredLeader ? error : call.writes.errorFor(error);
    }
  });
}

export function serverStreamingMethod<Request, Response>(
  request: MessageType<Request>,
  response: MessageType<Response>,
  serve: (
    request: Request,
    send: (response: PartialMessage<Response>) => Promise<void>,
    call: CallContext,
  ) => Promise<void>,
): ServerStreamingMethod {
  return {
    kind: 'serverStream',
    maxFields: request.maxFields,
    serve: async (format, body, send, call) => {
      await call.link.turn();
      const message = format.read(request, body);
      await serveStream(() => serve(message, orderedSender(format, response, send, call), call), call);
    },
  };
}

export function streamingMethod<Request, Response>(
  request: MessageType<Request>,
  response: MessageType<Response>,
  serve: (
    requests: AsyncIterable<Request>,
    send: (response: PartialMessage<Response>) => Promise<void>,
    call: CallContext,
  ) => Promise<void>,
): StreamingMethod {
  return {
    kind: 'stream',
    serve: async (format, bodies, send, call) => {
      const requests = decodeRequests(bodies, (body) => format.read(request, body), call);
      await serveStream(() => serve(requests, orderedSender(format, response, send, call), call), call);
    },
  };
}

/** Returns a function that encodes responses, and passes them to `send` in the order of its calls. */
function orderedSender<Body, Response>(
  format: MessageFormat<Body>,
  type: MessageType<Response>,
  send: (response: EncodedParts) => Promise<void>,
  call: CallContext,
): (draft: PartialMessage<Response>) => Promise<void> {
  // Resolves when the previous response has been passed to `send`. Waiting for it keeps a small response
  // from overtaking a large one that is still being encoded.
  let previous: Promise<unknown> = Promise.resolve();
  return async (draft) => {
    const passed = Promise.all([encodeResponse(format, type, draft, call), previous]).then(([parts]) => ({
      taken: send(parts),
    }));
    previous = passed;
    await (await passed).taken;
  };
}

/**
 * Runs the handler of a stream. A call that requires a leader fails when the node loses its leader. The
 * handler then ends, as after a cancellation by the client.
 */
async function serveStream(
  serve: () => Promise<void>,
  { node, link, requiresLeader }: CallContext,
): Promise<void> {
  if (!requiresLeader) return await serve();
  await node.leader.require();
  const failure = new StreamFailure();
  // Thousands of streams can end at the same moment, so each waits for its turn.
  const stopFollowing = node.leader.follow((reason) => void link.turn().then(() => failure.fail(reason)));
  await Promise.race([serve(), failure.promise]).finally(stopFollowing);
}

async function encodeResponse<Body, T>(
  format: MessageFormat<Body>,
  type: MessageType<T>,
  draft: ResponseDraft<T> | PartialMessage<T>,
  { link }: CallContext,
): Promise<EncodedParts> {
  if (isSmallMessage<T>(draft)) return [format.write(type, draft)];
  return await link.pauseWhileEncoding(format.writeInSteps(type, draft, link.turn));
}

async function* decodeRequests<Body, Item>(
  bodies: AsyncIterable<Body>,
  read: (body: Body) => Item,
  { link }: CallContext,
): AsyncGenerator<Item> {
  for await (const body of bodies) {
    await link.turn();
    yield read(body);
  }
}
