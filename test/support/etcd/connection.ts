/** One gRPC connection to one node, without retries. Works with etcd and with Quorate. */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';

import type { Draft } from '../../../src/etcd/protobuf/message.ts';
import { messagesIn, PREFIX_BYTES, withPrefix } from '../../../src/etcd/grpc/framing.ts';
import type { Rpc } from './methods.ts';

const ANSWER_BYTES_MAX = 64 << 20;
const WINDOW_BYTES = 4 << 20;

export interface Status {
  /** A gRPC code; 0 if the call succeeded. */
  readonly code: number;
  readonly message: string;
}

export interface Stream<Request, Response> {
  send(draft: Draft<Request>): void;
  /** No more requests follow. */
  end(): void;
  cancel(): void;
  /** The answers in order. They end with the call, whatever its status. */
  readonly answers: AsyncIterable<Response>;
  /** How the call ended. */
  readonly status: Promise<Status>;
}

/** The server has refused a call. */
export class Refusal extends Error {
  readonly code: number;

  constructor({ code, message }: Status) {
    super(message);
    this.code = code;
  }
}

export class EtcdConnection implements Disposable {
  readonly #session: ClientHttp2Session;

  /** `host:port`. */
  constructor(address: string) {
    this.#session = connect(`http://${address}`, { settings: { initialWindowSize: WINDOW_BYTES } });
    // Each open call fails by itself.
    this.#session.on('error', () => {});
  }

  get isOpen(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  /** Returns the answer to a single request. Throws `Refusal`, or the error of the connection. */
  async call<Request, Response>(rpc: Rpc<Request, Response>, draft: Draft<Request>): Promise<Response> {
    const stream = this.open(rpc);
    stream.send(draft);
    stream.end();
    const answers: Response[] = [];
    for await (const answer of stream.answers) answers.push(answer);
    const status = await stream.status;
    const [answer] = answers;
    if (status.code !== 0 || answer === undefined) throw new Refusal(status);
    return answer;
  }

  open<Request, Response>(
    rpc: Rpc<Request, Response>,
    metadata: Readonly<Record<string, string>> = {},
  ): Stream<Request, Response> {
    const stream = this.#session.request({
      ...metadata,
      ':method': 'POST',
      ':path': rpc.path,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    const status = new Promise<Status>((resolve, reject) => {
      const heard = (headers: IncomingHttpHeaders): void => {
        if (headers['grpc-status'] !== undefined) resolve(statusIn(headers));
      };
      stream.once('response', heard);
      stream.once('trailers', heard);
      stream.once('error', reject);
      stream.once('close', () => reject(new Error('the call has ended without a status')));
    });
    // Reported where the status is awaited.
    status.catch(() => {});
    return {
      send: (draft) => void stream.write(withPrefix(rpc.request.encode(draft, new Uint8Array(PREFIX_BYTES)))),
      end: () => void stream.end(),
      cancel: () => stream.close(8),
      answers: decoded(messagesIn(stream, ANSWER_BYTES_MAX), rpc),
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
  for await (const body of bodies) yield response.decode(body);
}

function statusIn({ 'grpc-status': code, 'grpc-message': message }: IncomingHttpHeaders): Status {
  return { code: Number(code), message: decodeURIComponent(String(message ?? '')) };
}
