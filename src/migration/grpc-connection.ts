/** A gRPC connection to one endpoint of etcd. Only this file imports `@grpc/grpc-js`. */
import { isIP } from 'node:net';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import { type ChannelOptions, Client, type ClientReadableStream, credentials, Metadata } from '@grpc/grpc-js';

import { EtcdError, GRPC } from '../etcd/contract/etcd-errors.ts';
import type { MessageType, PartialMessage } from '../etcd/protobuf/message.ts';
import { canonicalHost } from '../wire/names/networks.ts';

type Pem = string | Uint8Array | undefined;

export interface TlsFiles {
  readonly ca?: Pem;
  readonly cert?: Pem;
  readonly key?: Pem;
}

/** A method of the package `etcdserverpb`, such as `KV/Range`, and the types of its request and response. */
export type EtcdMethod<Q, R> = readonly [name: string, request: MessageType<Q>, response: MessageType<R>];

/**
 * An endpoint has this long to begin a response, to send the next message of a stream, and to respond to a
 * ping.
 */
const SILENCE_MS = 10_000;
/** The time for a response that has begun. A page of large values takes long on a slow link. */
const TRANSFER_MS = 600_000;

const OPTIONS: ChannelOptions = {
  // With the default of 64 KiB, a link with 10 ms carries 6 MB a second.
  'grpc-node.flow_control_window': 8 * 1024 * 1024,
  'grpc.max_receive_message_length': -1,
  'grpc.keepalive_time_ms': SILENCE_MS,
  'grpc.keepalive_timeout_ms': SILENCE_MS,
  // `EtcdClient` repeats calls, on a new connection that must not inherit the state of the failed one.
  'grpc.enable_retries': 0,
  'grpc.use_local_subchannel_pool': 1,
  // Like every other command, ignore `https_proxy` and TXT records.
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
};

export class GrpcConnection {
  readonly #client: Client;
  readonly #signal: AbortSignal;
  readonly #calls = new Set<ClientReadableStream<unknown>>();
  readonly #onAbort = (): void => this.close();

  constructor(url: string, tls: TlsFiles, signal: AbortSignal) {
    this.#client = createClient(new URL(url), tls);
    this.#signal = signal;
    signal.addEventListener('abort', this.#onAbort);
  }

  /**
   * Sends one request and yields the responses. Only the time in which it waits for the server counts as
   * silence.
   */
  async *exchange<Q, R>(
    method: EtcdMethod<Q, R>,
    request: PartialMessage<Q>,
    token: string,
  ): AsyncGenerator<R> {
    this.#signal.throwIfAborted();
    const call = this.#start(method, request, token);
    this.#calls.add(call);
    let timer: NodeJS.Timeout | undefined;
    const allow = (ms: number): void => {
      clearTimeout(timer);
      timer = setTimeout(() => call.destroy(new Error('request timed out')), ms);
    };
    allow(SILENCE_MS);
    call.once('metadata', () => allow(TRANSFER_MS));
    try {
      for await (const response of call) {
        clearTimeout(timer);
        yield response;
        allow(SILENCE_MS);
      }
    } catch (error) {
      throw toEtcdError(error);
    } finally {
      clearTimeout(timer);
      this.#calls.delete(call);
      // A cancelled call reports that as an error.
      call.on('error', () => {}).cancel();
    }
  }

  #start<Q, R>(
    [name, requestType, responseType]: EtcdMethod<Q, R>,
    request: PartialMessage<Q>,
    token: string,
  ): ClientReadableStream<R> {
    const path = `/etcdserverpb.${name}`;
    const encode = (message: PartialMessage<Q>): Buffer => Buffer.from(requestType.encode(message));
    const decode = (bytes: Buffer): R => responseType.decode(bytes, Number.POSITIVE_INFINITY);
    const metadata = new Metadata();
    metadata.set('hasleader', 'true');
    if (token !== '') metadata.set('token', token);
    if (name !== 'Watch/Watch') {
      return this.#client.makeServerStreamRequest(path, encode, decode, request, metadata);
    }
    // The end of the requests would end a watch.
    const watch = this.#client.makeBidiStreamRequest(path, encode, decode, metadata);
    watch.write(request);
    return watch;
  }

  /** Makes the open calls fail with CANCELLED. */
  close(): void {
    this.#signal.removeEventListener('abort', this.#onAbort);
    for (const call of this.#calls) call.cancel();
    this.#client.close();
  }
}

function createClient({ protocol, hostname, port }: URL, tls: TlsFiles): Client {
  if (protocol === 'http:') {
    return new Client(`dns:${hostname}:${port || 80}`, credentials.createInsecure(), OPTIONS);
  }
  const host = hostname.replaceAll(/[[\]]/gu, '');
  const [ca, cert, key] = [tls.ca, tls.cert, tls.key].map((pem) => pem && Buffer.from(pem));
  const secure = credentials.createFromSecureContext(createSecureContext({ ca, cert, key }), {
    checkServerIdentity: (_serverName, certificate) => checkServerIdentity(host, certificate),
  });
  // The library would send an IP address as the server name, which RFC 6066 forbids and Node.js rejects.
  // The certificate is still checked against the address.
  const serverName = isIP(host) === 0 ? canonicalHost(host) : 'unnamed.invalid';
  return new Client(`dns:${hostname}:${port || 443}`, secure, {
    ...OPTIONS,
    'grpc.ssl_target_name_override': serverName,
  });
}

/**
 * Converts a status of gRPC. The library reports a reset stream as INTERNAL, which counts as a failed
 * endpoint here.
 */
function toEtcdError(error: unknown): unknown {
  if (!Error.isError(error) || !('code' in error) || !('details' in error)) return error;
  const code = Object.values(GRPC).find((each) => each === error.code);
  const message = String(error.details).replace(/\s*\.? Resolution note: $/u, '');
  return new EtcdError(code === undefined || code === GRPC.INTERNAL ? GRPC.UNAVAILABLE : code, message);
}
