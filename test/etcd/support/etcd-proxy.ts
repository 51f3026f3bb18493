/** A gRPC proxy in front of a real etcd. It gives the answers of releases that no package source has. */
import { once } from 'node:events';
import {
  type ClientHttp2Session,
  connect,
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';

import { type KeyValue, RangeRequest, RangeResponse } from '../../../src/etcd/schema/kv.ts';
import { freePorts } from '../../support/harness/free-ports.ts';

/** By method, such as `KV/Range`. A function changes the response of a call that has only one. */
export type Alterations = Readonly<
  Record<string, 'unimplemented' | ((request: Buffer, response: Buffer) => Uint8Array)>
>;

const FRAME_HEADER_BYTES = 5;
const OK = { ':status': 200, 'content-type': 'application/grpc' };

/** Changes each record in the responses to ranges with `keys_only`. */
export function withLists(change: (kv: KeyValue) => KeyValue): Alterations {
  return {
    'KV/Range': (request, response) => {
      if (!RangeRequest.decode(request, Infinity).keys_only) return response;
      const page = RangeResponse.decode(response, Infinity);
      return RangeResponse.encode({ ...page, kvs: page.kvs.map(change) });
    },
  };
}

export class EtcdProxy implements Disposable {
  /** `host:port` for clients. */
  readonly client: string;
  readonly #server = createServer();
  readonly #etcd: ClientHttp2Session;

  private constructor(client: string, etcd: string) {
    this.client = client;
    this.#etcd = connect(`http://${etcd}`).on('error', () => {});
  }

  static async start(etcd: string, alterations: Alterations): Promise<EtcdProxy> {
    const [port] = await freePorts(1);
    const proxy = new EtcdProxy(`127.0.0.1:${port}`, etcd);
    proxy.#server.on('stream', (call: ServerHttp2Stream, headers) =>
      proxy.#forward(call, headers, alterations),
    );
    await once(proxy.#server.listen(port, '127.0.0.1'), 'listening');
    return proxy;
  }

  #forward(call: ServerHttp2Stream, headers: IncomingHttpHeaders, alterations: Alterations): void {
    const alter = alterations[String(headers[':path']).replace('/etcdserverpb.', '')];
    call.on('error', () => {});
    if (alter === 'unimplemented') {
      call.respond({ ...OK, 'grpc-status': 12, 'grpc-message': 'unknown method' }, { endStream: true });
      return;
    }
    const upstream = this.#etcd.request(headers).on('error', () => call.destroy());
    let status = {};
    const keepStatus = (last: IncomingHttpHeaders): void => {
      status = { 'grpc-status': last['grpc-status'], 'grpc-message': last['grpc-message'] };
    };
    upstream.on('response', keepStatus).on('trailers', keepStatus);
    call.respond(OK, { waitForTrailers: true });
    call.on('wantTrailers', () => call.sendTrailers(status)).on('close', () => upstream.destroy());
    call.pipe(upstream);
    if (alter === undefined) {
      upstream.pipe(call);
      return;
    }
    const request: Buffer[] = [];
    const response: Buffer[] = [];
    call.on('data', (chunk: Buffer) => request.push(chunk));
    upstream.on('data', (chunk: Buffer) => response.push(chunk));
    upstream.on('end', () =>
      call.end(response.length === 0 ? '' : toFrame(alter(messageOf(request), messageOf(response)))),
    );
  }

  [Symbol.dispose](): void {
    this.#etcd.destroy();
    this.#server.close();
  }
}

function messageOf(chunks: readonly Buffer[]): Buffer {
  return Buffer.concat(chunks).subarray(FRAME_HEADER_BYTES);
}

function toFrame(message: Uint8Array): Buffer {
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}
