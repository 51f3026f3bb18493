/** A client of etcd's gRPC API. It uses one endpoint at a time, and goes on to the next when that fails. */
import { systemClock } from '../base/system-clock.ts';
import { messageOf } from '../base/thrown.ts';
import { sleep } from '../base/wait.ts';
import { ETCD_ERRORS, EtcdError, GRPC } from '../etcd/contract/etcd-errors.ts';
import type { PartialMessage } from '../etcd/protobuf/message.ts';
import { AuthenticateRequest, AuthenticateResponse } from '../etcd/schema/auth.ts';
import { QuorateError } from '../wire/errors.ts';
import { type EtcdMethod, GrpcConnection, type TlsFiles } from './grpc-connection.ts';

export interface EtcdAddress {
  /** URLs with `http` or `https`. */
  readonly urls: readonly string[];
  readonly tls: TlsFiles;
  readonly login: { readonly name: string; readonly password: string } | { readonly token: string } | null;
}

const AUTHENTICATE = ['Auth/Authenticate', AuthenticateRequest, AuthenticateResponse] as const;
const RETRY_MS = 200;
const RETRIED: ReadonlySet<number> = new Set([GRPC.UNAVAILABLE, GRPC.DEADLINE_EXCEEDED, GRPC.CANCELLED]);
const UNREACHABLE_HINT =
  'check the URLs and certificates with etcdctl endpoint health; a proxy must support gRPC';
const STALE_TOKEN = /invalid auth token|revision of auth store is old/u;

export function isEtcdError(error: unknown, name: keyof typeof ETCD_ERRORS): boolean {
  return error instanceof EtcdError && error.message === ETCD_ERRORS[name][1];
}

export class EtcdClient implements Disposable {
  /** How long a call is retried. Each endpoint is tried at least once. */
  retryTimeoutMs = 0;
  readonly #address: EtcdAddress;
  readonly #signal: AbortSignal;
  #connection: GrpcConnection | null = null;
  #failedConnections = 0;
  #token: Promise<string> | null = null;

  constructor(address: EtcdAddress, signal: AbortSignal) {
    this.#address = address;
    this.#signal = signal;
  }

  get #url(): string {
    const { urls } = this.#address;
    return urls[this.#failedConnections % urls.length] ?? '';
  }

  /** Returns the first response. The call may be executed more than once. */
  async call<Q, R>(method: EtcdMethod<Q, R>, request: PartialMessage<Q>): Promise<R> {
    return await this.retry(async () => await firstOf(this.stream(method, request)));
  }

  /**
   * Repeats `attempt` while it fails for a reason that may pass. Other errors of etcd are thrown as
   * `EtcdError`.
   */
  async retry<T>(attempt: () => Promise<T>): Promise<T> {
    const giveUpAt = performance.now() + this.retryTimeoutMs;
    for (let count = 1; ; count += 1) {
      try {
        return await attempt();
      } catch (error) {
        this.#signal.throwIfAborted();
        if (!(error instanceof EtcdError) || !isPassing(error)) throw error;
        if (count >= this.#address.urls.length && performance.now() >= giveUpAt) {
          throw new QuorateError('UNAVAILABLE', error.message, {
            cause: error,
            details: { hint: UNREACHABLE_HINT },
          });
        }
        await sleep(systemClock, RETRY_MS, this.#signal);
      }
    }
  }

  /** Sends one request and yields the responses. Use it within `retry`. */
  async *stream<Q, R>(method: EtcdMethod<Q, R>, request: PartialMessage<Q>): AsyncGenerator<R> {
    this.#connection ??= new GrpcConnection(this.#url, this.#address.tls, this.#signal);
    const connection = this.#connection;
    const url = this.#url;
    try {
      this.#token ??= this.#logIn(connection);
      yield* connection.exchange(method, request, await this.#token);
    } catch (cause) {
      // `auth enable` has run since the login, which then gave no token.
      const needsLogin = this.#address.login !== null && isEtcdError(cause, 'userEmpty');
      if (cause instanceof EtcdError && !isPassing(cause) && !needsLogin) throw cause;
      if (connection === this.#connection) {
        this[Symbol.dispose]();
        this.#failedConnections += 1;
      }
      throw new EtcdError(GRPC.UNAVAILABLE, `${url}: ${messageOf(cause)}`);
    }
  }

  /** Returns the token for the calls; '' if they need none. */
  async #logIn(connection: GrpcConnection): Promise<string> {
    const { login } = this.#address;
    if (login === null || 'token' in login) return login?.token ?? '';
    try {
      return (await firstOf(connection.exchange(AUTHENTICATE, login, ''))).token;
    } catch (error) {
      if (isEtcdError(error, 'authNotEnabled')) return '';
      throw error;
    }
  }

  [Symbol.dispose](): void {
    this.#connection?.close();
    this.#connection = null;
    this.#token = null;
  }
}

function isPassing(error: EtcdError): boolean {
  return RETRIED.has(error.code) || STALE_TOKEN.test(error.message) || isEtcdError(error, 'tooManyRequests');
}

/** Reads to the end, so that the stream is not reset: servers disconnect a client that resets many. */
async function firstOf<R>(responses: AsyncIterable<R>): Promise<R> {
  let first: R | undefined;
  for await (const response of responses) first ??= response;
  if (first === undefined) throw new EtcdError(GRPC.UNAVAILABLE, 'the call ended without a response');
  return first;
}

/** Turns an error of etcd into one for the user. `who` names the cluster. */
export function toMigrationError(error: unknown, who: string, loginHint: string): unknown {
  if (!(error instanceof EtcdError)) return error;
  const message = `${who} returned an error: ${error.message}`;
  const details = { hint: loginHint };
  if (isEtcdError(error, 'permissionDenied')) {
    return new QuorateError('PERMISSION_DENIED', message, { details });
  }
  const needsLogin = (['userEmpty', 'authFailed', 'userNotFound'] as const).some((name) =>
    isEtcdError(error, name),
  );
  return needsLogin
    ? new QuorateError('UNAUTHENTICATED', message, { details })
    : new QuorateError('IMPORT_REJECTED', message);
}
