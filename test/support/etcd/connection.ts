/** One gRPC connection to one node, without retries. Works with etcd and with Quorate. */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import type { SecureContextOptions } from 'node:tls';

import { LENGTH_PREFIX_BYTES, readMessages, writeLengthPrefix } from '../../../src/etcd/grpc/framing.ts';
import type { PartialMessage } from '../../../src/etcd/protobuf/message.ts';
import type { Rpc } from './methods.ts';

const MAX_RESPONSE_BYTES = 512 << 20;
const WINDOW_BYTES = 4 << 20;

export interface Status {
  /** A gRPC code; 0 if the call succeeded. */
  readonly code: number;
  readonly message: string;
}

export interface Stream<Request, Response> {
  send(draft: PartialMessage<Request>): void;
  /** No more requests follow. */
  end(): void;
  cancel(): void;
  /** The responses in order. They end with the call, whatever its status. */
  readonly responses: AsyncIterable<Response>;
  /** How the call ended. */
  readonly status: Promise<Status>;
}

/** The server has rejected a call. */
export class Rejection extends Error {
  readonly code: number;

  constructor({ code, message }: Status) {
    super(message);
    this.code = code;
  }
}

export class EtcdConnection implements Disposable {
  readonly #session: ClientHttp2Session;

  /** `address` is `host:port`. */
  constructor(address: string, tls?: SecureContextOptions) {
    const options = { ...tls, settings: { initialWindowSize: WINDOW_BYTES } };
    this.#session = connect(`${tls === undefined ? 'http' : 'https'}://${address}`, options);
    // Each open call fails by itself.
    this.#session.on('error', () => {});
  }

  get isOpen(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  /** Returns the response to a single request. Throws `Rejection`, or the error of the connection. */
  async call<Request, Response>(
    rpc: Rpc<Request, Response>,
    draft: PartialMessage<Request>,
    metadata: Readonly<Record<string, string | string[]>> = {},
  ): Promise<Response> {
    const stream = this.open(rpc, metadata);
    stream.send(draft);
    stream.end();
    const responses: Response[] = [];
    for await (const response of stream.responses) responses.push(response);
    const status = await stream.status;
    const [response] = responses;
    if (status.code !== 0 || response === undefined) throw new Rejection(status);
    return response;
  }

  open<Request, Response>(
    rpc: Rpc<Request, Response>,
    metadata: Readonly<Record<string, string | string[]>> = {},
  ): Stream<Request, Response> {
    const stream = this.#session.request({
      ...metadata,
      ':method': 'POST',
      ':path': rpc.path,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    const status = new Promise<Status>((resolve, reject) => {
      const onHeaders = (headers: IncomingHttpHeaders): void => {
        if (headers['grpc-status'] !== undefined) resolve(statusIn(headers));
      };
      stream.once('response', onHeaders);
      stream.once('trailers', onHeaders);
      stream.once('error', reject);
      stream.once('close', () => reject(new Error('the call has ended without a status')));
    });
    // Reported where the status is awaited.
    status.catch(() => {});
    return {
      send: (draft) => {
        const data = rpc.request.encode(draft, new Uint8Array(LENGTH_PREFIX_BYTES));
        stream.write(writeLengthPrefix(data));
      },
      end: () => void stream.end(),
      cancel: () => stream.close(8),
      responses: decoded(readMessages(stream, MAX_RESPONSE_BYTES), rpc),
      status,
    };
  }

  [Symbol.dispose](): void {
    this.#session.destroy();
  }
}

async function* decoded<Response>(
  bodies: AsyncIterable<Uint8Array>,
  { response }: Rpc<never, Response> | Rpc<unknown, Response>,
): AsyncGenerator<Response> {
  for await (const body of bodies) yield response.decode(body, Infinity);
}

function statusIn({ 'grpc-status': code, 'grpc-message': message }: IncomingHttpHeaders): Status {
  return { code: Number(code), message: decodeURIComponent(String(message ?? '')) };
}
