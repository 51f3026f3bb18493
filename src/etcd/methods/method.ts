/**
 * Defines an etcd method independently of its encoding, which is Protocol Buffers for gRPC and JSON for the gateway.
 */
import type { Call } from '../contract/call.ts';
import { isLong } from '../protobuf/long-message.ts';
import type { Draft, MessageType } from '../protobuf/message.ts';

/** An encoded response, in one or more parts. */
export type Parts = readonly Uint8Array[];

/** An encoding of messages: Protocol Buffers or JSON. */
export interface Format<Body> {
  read<T>(type: MessageType<T>, body: Body): T;
  write<T>(type: MessageType<T>, draft: Draft<T>): Uint8Array;
  /** Like `write`, but encodes a large message in steps, and awaits `pause` before each step. */
  writeInSteps<T>(type: MessageType<T>, draft: Draft<T>, pause: () => Promise<void>): Promise<Parts>;
}

export interface Unary {
  readonly kind: 'unary';
  answer<Body>(format: Format<Body>, request: Body, call: Call): Promise<Parts>;
}

/** A streaming method: one call can have any number of requests and responses. */
export interface Streaming {
  readonly kind: 'stream';
  /**
   * Serves one call. Responses are delivered in the order in which `send` is called. `send` resolves when its response
   * has been written to the client.
   */
  serve<Body>(
    format: Format<Body>,
    requests: AsyncIterable<Body>,
    send: (response: Parts) => Promise<void>,
    call: Call,
  ): Promise<void>;
}

export type Method = Unary | Streaming;

export function unary<Request, Response>(
  request: MessageType<Request>,
  response: MessageType<Response>,
  answer: (request: Request, call: Call) => Promise<Draft<Response>>,
): Unary {
  return {
    kind: 'unary',
    answer: async (format, body, call) =>
      await encoded(format, response, await answer(format.read(request, body), call), call),
  };
}

export function stream<Request, Response>(
  request: MessageType<Request>,
  response: MessageType<Response>,
  serve: (
    requests: AsyncIterable<Request>,
    send: (response: Draft<Response>) => Promise<void>,
    call: Call,
  ) => Promise<void>,
): Streaming {
  return {
    kind: 'stream',
    serve: async (format, bodies, send, call) => {
      const requests = each(bodies, (body) => format.read(request, body), call);
      // Resolves when the previous response has been passed to `send`. Waiting for it keeps a small response from
      // overtaking a large one that is still being encoded.
      let previous: Promise<unknown> = Promise.resolve();
      const sendInOrder = async (draft: Draft<Response>): Promise<void> => {
        const passed = Promise.all([encoded(format, response, draft, call), previous]).then(([parts]) => ({
          taken: send(parts),
        }));
        previous = passed;
        await (await passed).taken;
      };
      await serve(requests, sendInOrder, call);
    },
  };
}

async function encoded<Body, T>(
  format: Format<Body>,
  type: MessageType<T>,
  draft: Draft<T>,
  { link }: Call,
): Promise<Parts> {
  if (!isLong(draft)) return [format.write(type, draft)];
  return await link.whileWriting(format.writeInSteps(type, draft, link.turn));
}

async function* each<Body, Item>(
  bodies: AsyncIterable<Body>,
  read: (body: Body) => Item,
  { link }: Call,
): AsyncGenerator<Item> {
  for await (const body of bodies) {
    await link.turn();
    yield read(body);
  }
}
