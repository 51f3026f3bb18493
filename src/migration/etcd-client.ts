/** A client of etcd's gRPC API. It uses one endpoint at a time, and goes on to the next when that fails. */
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type IncomingHttpHeaders,
} from 'node:http2';
import { unescape } from 'node:querystring';
import { setTimeout as sleep } from 'node:timers/promises';
import { ETCD_ERRORS, EtcdError, GRPC } from '../etcd/contract/etcd-errors.ts';
import { PREFIX_BYTES } from '../etcd/grpc/framing.ts';
import type { MessageType, PartialMessage } from '../etcd/protobuf/message.ts';
import { AuthenticateRequest, AuthenticateResponse } from '../etcd/schema/auth.ts';
import { QuorateError } from '../wire/errors.ts';
import { isError } from '../wire/thrown.ts';

type Pem = string | Uint8Array | undefined;

export interface EtcdAddress {
  /** URLs with `http` or `https`. */
  readonly urls: readonly string[];
  readonly tls: { readonly ca?: Pem; readonly cert?: Pem; readonly key?: Pem };
  readonly login: { readonly name: string; readonly password: string } | { readonly token: string } | null;
}

/** A method of the package `etcdserverpb`, such as `KV/Range`, and the types of its request and response. */
export type EtcdMethod<Q, R> = readonly [name: string, request: MessageType<Q>, response: MessageType<R>];

const AUTHENTICATE = ['Auth/Authenticate', AuthenticateRequest, AuthenticateResponse] as const;
/** An endpoint that sends nothing for this long counts as failed. */
const SILENCE_MS = 10_000;
const RETRY_MS = 200;
/** The window of HTTP/2. With the default of 64 KiB, a link with 10 ms carries 6 MB a second. */
const WINDOW_BYTES = 8 * 1024 * 1024;
const RETRIED: ReadonlySet<number> = new Set([GRPC.UNAVAILABLE, GRPC.DEADLINE_EXCEEDED, GRPC.CANCELLED]);
const UNREACHABLE_HINT = 'check the URLs and certificates with etcdctl endpoint health';
const STALE_TOKEN = /invalid auth token|revision of auth store is old/u;

export function isEtcdError(error: unknown, name: keyof typeof ETCD_ERRORS): boolean {
  return error instanceof EtcdError && error.message === ETCD_ERRORS[name][1];
}

export class EtcdClient implements Disposable {
  /** How long a call is repeated. Each endpoint is tried at least once. */
  patienceMs = 0;
  readonly #address: EtcdAddress;
  readonly #signal: AbortSignal;
  #session: ClientHttp2Session | null = null;
  #failedSessions = 0;
  #token: Promise<string> | null = null;

  constructor(address: EtcdAddress, signal: AbortSignal) {
    this.#address = address;
    this.#signal = signal;
  }

  get #url(): string {
    const { urls } = this.#address;
    return urls[this.#failedSessions % urls.length] ?? '';
  }

  /** Returns the first response. The call may be executed more than once. */
  async call<Q, R>(method: EtcdMethod<Q, R>, request: PartialMessage<Q>): Promise<R> {
    return await this.retry(async () => await firstOf(this.stream(method, request)));
  }

  /** Repeats `attempt` while it fails for a reason that may pass. Other errors of etcd are thrown as `EtcdError`. */
  async retry<T>(attempt: () => Promise<T>): Promise<T> {
    const giveUpAt = performance.now() + this.patienceMs;
    for (let count = 1; ; count += 1) {
      try {
        return await attempt();
      } catch (error) {
        this.#signal.throwIfAborted();
        if (!(error instanceof EtcdError) || !isPassing(error)) throw error;
        if (count >= this.#address.urls.length && performance.now() >= giveUpAt)
          throw new QuorateError('UNAVAILABLE', error.message, {
            cause: error,
            details: { hint: UNREACHABLE_HINT },
          });
        await sleep(RETRY_MS, null, { signal: this.#signal });
      }
    }
  }

  /** Sends one request and yields the responses. Use it within `retry`. */
  async *stream<Q, R>(method: EtcdMethod<Q, R>, request: PartialMessage<Q>): AsyncGenerator<R> {
    this.#session ??= this.#connect();
    const [session, url] = [this.#session, this.#url];
    try {
      this.#token ??= this.#logIn(session);
      yield* this.#exchange(session, method, request, await this.#token);
    } catch (cause) {
      if (cause instanceof EtcdError && !isPassing(cause)) throw cause;
      if (session === this.#session) {
        this[Symbol.dispose]();
        this.#failedSessions += 1;
      }
      throw new EtcdError(GRPC.UNAVAILABLE, `${url}: ${describe(cause)}`);
    }
  }

  #connect(): ClientHttp2Session {
    const { ca, cert, key } = this.#address.tls;
    const [pemCa, pemCert, pemKey] = [ca, cert, key].map((pem) => pem && Buffer.from(pem));
    const settings = { initialWindowSize: WINDOW_BYTES };
    const session = connect(this.#url, {
      ca: pemCa,
      cert: pemCert,
      key: pemKey,
      settings,
      maxSessionMemory: 256,
    });
    // Each open stream gets the error too.
    session.on('error', () => {});
    session.once('connect', () => session.destroyed || session.setLocalWindowSize(2 * WINDOW_BYTES));
    return session;
  }

  /** Returns the token for the calls; '' if they need none. */
  async #logIn(session: ClientHttp2Session): Promise<string> {
    const { login } = this.#address;
    if (login === null || 'token' in login) return login?.token ?? '';
    try {
      return (await firstOf(this.#exchange(session, AUTHENTICATE, login, ''))).token;
    } catch (error) {
      if (isEtcdError(error, 'authNotEnabled')) return '';
      throw error;
    }
  }

  async *#exchange<Q, R>(
    session: ClientHttp2Session,
    [name, requestType, responseType]: EtcdMethod<Q, R>,
    request: PartialMessage<Q>,
    token: string,
  ): AsyncGenerator<R> {
    const headers = {
      ':method': 'POST',
      ':path': `/etcdserverpb.${name}`,
      'content-type': 'application/grpc',
    };
    const metadata = { te: 'trailers', hasleader: 'true', ...(token === '' ? {} : { token }) };
    const stream = session.request({ ...headers, ...metadata });
    const abort = (): void => void stream.destroy(new Error('interrupted'));
    let ending: IncomingHttpHeaders = {};
    stream
      .on('response', (all) => (ending = all))
      .on('trailers', (all: IncomingHttpHeaders) => (ending = all));
    this.#signal.addEventListener('abort', abort);
    try {
      this.#signal.throwIfAborted();
      const frame = Buffer.from(requestType.encode(request, new Uint8Array(PREFIX_BYTES)));
      frame.writeUInt32BE(frame.length - PREFIX_BYTES, 1);
      // The end of the requests would end a watch.
      if (name === 'Watch/Watch') stream.write(frame);
      else stream.end(frame);
      for await (const message of readFrames(stream))
        yield responseType.decode(message, Number.POSITIVE_INFINITY);
      throwUnlessOk(ending);
    } finally {
      this.#signal.removeEventListener('abort', abort);
      stream.on('error', () => {}).close();
      stream.destroy();
    }
  }

  [Symbol.dispose](): void {
    this.#session?.destroy();
    this.#session = null;
    this.#token = null;
  }
}

function isPassing(error: EtcdError): boolean {
  return RETRIED.has(error.code) || STALE_TOKEN.test(error.message) || isEtcdError(error, 'tooManyRequests');
}

function describe(error: unknown): string {
  if (!isError(error)) return String(error);
  return isError(error.cause) ? describe(error.cause) : error.message.trim();
}

/** Reads to the end, so that the stream is not reset: servers disconnect a client that resets many. */
async function firstOf<R>(responses: AsyncIterable<R>): Promise<R> {
  let first: R | undefined;
  for await (const response of responses) first ??= response;
  if (first === undefined) throw new EtcdError(GRPC.UNAVAILABLE, 'the call ended without a response');
  return first;
}

function throwUnlessOk(ending: IncomingHttpHeaders): void {
  const code = Object.values(GRPC).find((each) => String(each) === ending['grpc-status']);
  if (code === undefined) throw new Error('the response is incomplete, or not one of gRPC');
  if (code !== GRPC.OK) throw new EtcdError(code, unescape(String(ending['grpc-message'])));
}

/** Yields the messages of a response. Only the time in which it waits for the server counts as silence. */
async function* readFrames(stream: ClientHttp2Stream): AsyncGenerator<Buffer> {
  const startTimer = (): NodeJS.Timeout =>
    setTimeout(() => stream.destroy(new Error('no response in time')), SILENCE_MS);
  let timer = startTimer();
  let chunks: Buffer[] = [];
  let [bytes, neededBytes] = [0, PREFIX_BYTES];
  try {
    for await (const chunk of stream) {
      clearTimeout(timer);
      if (!Buffer.isBuffer(chunk)) continue;
      chunks.push(chunk);
      bytes += chunk.length;
      while (bytes >= neededBytes) {
        const all = chunks.length === 1 ? (chunks[0] ?? chunk) : Buffer.concat(chunks);
        if (all[0] !== 0) throw new Error('the response is not one of gRPC');
        const end = PREFIX_BYTES + all.readUInt32BE(1);
        const isWhole = bytes >= end;
        if (isWhole) yield all.subarray(PREFIX_BYTES, end);
        chunks = [isWhole ? all.subarray(end) : all];
        [bytes, neededBytes] = isWhole ? [bytes - end, PREFIX_BYTES] : [bytes, end];
      }
      timer = startTimer();
    }
  } finally {
    clearTimeout(timer);
  }
}

/** Turns an error of etcd into one for the user. `who` names the cluster. */
export function toMigrationError(error: unknown, who: string, loginHint: string): unknown {
  if (!(error instanceof EtcdError)) return error;
  const message = `${who} answers: ${error.message}`;
  const details = { hint: loginHint };
  if (isEtcdError(error, 'permissionDenied'))
    return new QuorateError('PERMISSION_DENIED', message, { details });
  const needsLogin = (['userEmpty', 'authFailed', 'userNotFound'] as const).some((name) =>
    isEtcdError(error, name),
  );
  return needsLogin
    ? new QuorateError('UNAUTHENTICATED', message, { details })
    : new QuorateError('IMPORT_REJECTED', message);
}
