/** The SDK's entry point for Node.js. It uses the `ws` package for WebSockets. */
/// <reference lib="esnext.disposable" preserve="true" />
import type { IncomingMessage } from 'node:http';
import type { Socket as TcpSocket } from 'node:net';
import { hostname } from 'node:os';
import { performance } from 'node:perf_hooks';
import { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from 'node:timers';
import type { SecureContext } from 'node:tls';
import { runInNewContext } from 'node:vm';
import { type ClientOptions, WebSocket } from 'ws';

import { isBytes } from '../wire/bytes/is-bytes.ts';
import { checkNodejsVersion } from '../wire/check-nodejs-version.ts';
import { MAX_SERVER_FRAME_BYTES } from '../wire/defaults.ts';
import { type ErrorCode, isErrorCode } from '../wire/errors.ts';
import { checkArgumentCount } from '../wire/extra-arguments.ts';
import { canonicalHost } from '../wire/names/networks.ts';
import { errorFromProxyResponse } from '../wire/proxy-failures.ts';
import { messageOf } from '../wire/thrown.ts';
import { errorFromTlsFailure } from '../wire/tls-failures.ts';
import { withCallerStack } from './arguments/caller-stack.ts';
import { checkOptionNames, checkTls } from './arguments/checked-options.ts';
import type { ConnectOptions, TlsOptions } from './arguments/options.ts';
import { checkUrl, connectWithPlatform } from './connect.ts';
import type { Db } from './db.ts';
import { lookup } from './nodejs/dns-lookup.ts';
import { connectionFromEnvironment } from './nodejs/environment.ts';
import { parseCertificates, readCertificates } from './nodejs/tls-certificates.ts';
import { trace } from './nodejs/tracing.ts';
import { transactScope } from './nodejs/transact-scope.ts';
import { HandshakeQueue } from './requests/handshake-queue.ts';
import type {
  ClientCredentials,
  ClientSocket,
  OpenSocket,
  Platform,
  SocketEvents,
} from './requests/platform.ts';
import { createBasePlatform, offeredSubprotocols } from './requests/platform.ts';

export * from './exports.ts';

/**
 * Connects to the cluster that the environment variables describe. An option overrides the corresponding
 * variable.
 *
 * - `QUORATE_ENDPOINTS` is the URL. If it is unset or empty, the client uses the three addresses of
 *   `quorate demo`.
 * - `QUORATE_TLS` and `QUORATE_ACCESS_TOKEN` set the options `tls` and `accessToken`.
 * - `QUORATE_USER` sets `user` and `password`, in the form `NAME:PASSWORD`.
 *
 * Otherwise this form behaves like `connect(url, options)`. It is not available in browsers.
 *
 * @param options - Credentials, the default timeout, and connection behavior.
 */
export function connect(options: ConnectOptions): Promise<Db>;
/**
 * Connects to a cluster and returns a client. The call resolves when every address in the URL has responded
 * or failed, and at most 250 ms after the first response. The client discovers the other members and
 * reconnects automatically.
 *
 * The URL may contain credentials, as in `quorates://ann:secret@a:7400`. Encode them with
 * `encodeURIComponent`. If you pass a URL, the SDK reads no environment variables, so the credentials of one
 * cluster are never sent to another.
 *
 * @param url - `quorate://` followed by comma-separated `HOST:PORT` addresses, or `quorates://` for TLS. The
 *   default is `QUORATE_ENDPOINTS`. Browsers require a URL. The address of a reverse proxy may end with a
 *   path prefix.
 * @param options - Credentials, the default timeout, and connection behavior.
 * @throws
 * - `INVALID_ARGUMENT` if an option is invalid, such as a TLS key that does not match its certificate.
 * - `CONFIG_INVALID` if Node.js is too old.
 * - `UNAVAILABLE` if no node responds within `timeoutMs`.
 * - `UNAUTHENTICATED` if all nodes reject the credentials.
 * - `WRONG_CLUSTER` if the addresses belong to two clusters, or not to the cluster with `clusterId`.
 * - `PROTOCOL_MISMATCH` if no node supports the protocol version of this SDK.
 * @example
 * ```ts
 * await using db = await connect('quorate://a:7400,b:7400,c:7400');
 * await db.put('greeting', 'hello');
 * ```
 */
export function connect(url?: string, options?: ConnectOptions): Promise<Db>;
export function connect(first?: string | ConnectOptions, second?: ConnectOptions): Promise<Db> {
  return withCallerStack('connect', connectInNode(first, second, arguments));
}

async function connectInNode(
  first: string | ConnectOptions | undefined,
  second: ConnectOptions | undefined,
  args: IArguments,
): Promise<Db> {
  // Bun and Deno report the version of Node.js that they imitate, which says nothing about their JavaScript.
  if (!('bun' in process.versions || 'deno' in process.versions)) checkNodejsVersion(process.versions.node);
  checkArgumentCount(args, 2);
  const hasOnlyOptions = second === undefined && isOptions(first);
  const given = hasOnlyOptions ? first : second === undefined ? {} : second;
  const [url, options] =
    hasOnlyOptions || first === undefined
      ? connectionFromEnvironment(process.env, given)
      : [checkUrl(first), given];
  // Check the certificates now, so that a mistake in them is not reported as an unreachable cluster.
  checkOptionNames('connect', options);
  const tls = checkTls(options.tls);
  if (tls !== null) parseCertificates(tls);
  return await connectWithPlatform(node, url, options);
}

/** Whether the value is a plain object, also from another realm. A list or a `URL` is not. */
function isOptions(value: unknown): value is ConnectOptions {
  return Object.prototype.toString.call(value) === '[object Object]';
}

/** `ws` passes these options on to `net.connect`, although its types do not list them. */
const TCP_OPTIONS = { lookup };

/**
 * All clients of a process share its event loop, so they share these limits too. Each step of a TLS handshake
 * takes milliseconds of CPU time, and delays the renewals of the clients that are connected, so its limit is
 * lower.
 */
const plainHandshakes = new HandshakeQueue(16, whenStalled);
const tlsHandshakes = new HandshakeQueue(4, whenStalled);

const STALL_CHECK_MS = 100;
const MAX_STALL_CHECKS = 10;
const MAX_IDLE_UTILIZATION = 0.5;

/**
 * A handshake counts as stalled after 100 ms if this process has had time for more work, and otherwise after
 * a second.
 */
function whenStalled(release: () => void): () => void {
  const before = performance.eventLoopUtilization();
  let checkCount = 0;
  const timer = setInterval(() => {
    checkCount += 1;
    const isIdle = performance.eventLoopUtilization(before).utilization < MAX_IDLE_UTILIZATION;
    if (isIdle || checkCount === MAX_STALL_CHECKS) release();
  }, STALL_CHECK_MS).unref();
  return () => clearInterval(timer);
}

const openSocket: OpenSocket = (url, subprotocol, events, credentials = null) => {
  const subprotocols = offeredSubprotocols(subprotocol, credentials);
  const tls =
    credentials === null || credentials.tls === null ? null : loadCertificates(credentials, credentials.tls);
  const handshakes = tls === null ? plainHandshakes : tlsHandshakes;
  return handshakes.open(credentials ?? events, url, events, (queued) =>
    openWebSocket(url, subprotocols, queued, tls ?? {}),
  );
};

function openWebSocket(
  url: string,
  subprotocols: string[],
  events: SocketEvents,
  tls: ClientOptions,
): ClientSocket {
  const host = new URL(url).hostname;
  const socket = new WebSocket(url, subprotocols, {
    // The default depends on NODE_TLS_REJECT_UNAUTHORIZED.
    rejectUnauthorized: true,
    // A TLS server name has no trailing dot (RFC 6066 §3), and proxies written in Go reject one.
    ...(host.endsWith('.') && { servername: canonicalHost(host) }),
    ...tls,
    ...TCP_OPTIONS,
    perMessageDeflate: false,
    maxPayload: MAX_SERVER_FRAME_BYTES,
    finishRequest: (request) => {
      request.once('socket', enforceConnectTimeout);
      request.end();
    },
    // WebSocket masking protects proxies from bytes chosen by untrusted web pages (RFC 6455 §10.3). A Node.js
    // application is not such a page, so it uses a mask of zeros, which saves the masking work.
    generateMask: (mask) => mask.fill(0),
  });
  const end = new CloseReason();
  // Listen only once `ws` does: an earlier listener would swallow a rejection that arrives together with the
  // upgrade. Go ahead of its listener, so that bytes are reported before the frame that they complete.
  socket.on('upgrade', ({ socket: tcp }) =>
    socket.once('open', () => tcp.prependListener('data', () => events.onBytes())),
  );
  const onRejected = async (response: IncomingMessage): Promise<void> => {
    end.record(...(await readRejection(response)));
    socket.terminate();
  };
  socket.on('unexpected-response', (_request, response) => void onRejected(response));
  socket.on('open', () => events.opened());
  socket.on('message', (data: unknown, isBinary: boolean) => {
    if (isBinary && isBytes(data)) events.frame(data);
    else events.malformed('unexpected text frame');
  });
  // Only record the error here. `ws` always emits `close` afterwards, and the `close` handler reports the
  // error.
  socket.on('error', (error) => {
    const failure = errorFromTlsFailure(error, tls.ca !== undefined);
    if (failure === null) end.record(describeSocketError(error));
    else end.record(failure.message, failure.code, error);
  });
  socket.on('close', () => events.closed(end.reason, end.code, end.cause));
  return new NodeSocket(socket);
}

/** Maps the HTTP statuses with which a node rejects a connection to error codes. */
const REJECTIONS: Readonly<Record<number, ErrorCode>> = {
  401: 'UNAUTHENTICATED',
  // The node does not accept the host name in the URL as one of its own names.
  403: 'INVALID_ARGUMENT',
  404: 'INVALID_ARGUMENT',
  426: 'PROTOCOL_MISMATCH',
};

/** Enough for the error of a node, and for the title of a proxy's error page. */
const MAX_REJECTION_CHARACTERS = 4_096;

/**
 * Returns why the handshake was rejected, and never rejects. It reads the body, because many proxies replace
 * the text of the status line. The timeout of the handshake limits the wait.
 */
async function readRejection(response: IncomingMessage): Promise<Parameters<SocketEvents['closed']>> {
  const { statusCode = 0, headers } = response;
  let body = '';
  try {
    for await (const piece of response) {
      body += String(piece);
      if (body.length > MAX_REJECTION_CHARACTERS) break;
    }
    const { code, message }: { readonly code?: unknown; readonly message?: unknown } = JSON.parse(body);
    if (typeof code === 'string' && isErrorCode(code) && typeof message === 'string') {
      return [message, REJECTIONS[statusCode]];
    }
  } catch {
    // The body is incomplete or not JSON, so only the status and the text so far can explain the rejection.
  }
  const error = errorFromProxyResponse(statusCode, body, headers.location);
  return [error.message, error.code, error];
}

/** Records why a connection was closed. If several reasons are reported, the first is kept. */
class CloseReason {
  reason = 'the connection was closed';
  code: ErrorCode = 'UNAVAILABLE';
  cause: Error | undefined;
  #isKnown = false;

  record(reason: string, code: ErrorCode = 'UNAVAILABLE', cause?: Error): void {
    if (this.#isKnown) return;
    this.#isKnown = true;
    this.reason = reason;
    this.code = code;
    this.cause = cause;
  }
}

type ParsedCertificates = TlsOptions & { readonly secureContext: SecureContext };

/**
 * The certificates that each client last used. Parsing them costs several times as much as a refused
 * connection.
 */
const parsedCertificates = new WeakMap<ClientCredentials, ParsedCertificates>();

/**
 * Returns the client's current certificates. A directory is read for each connection, because they may be
 * renewed.
 */
function loadCertificates(client: ClientCredentials, tls: string | TlsOptions): ClientOptions {
  const { ca, cert, key } = readCertificates(tls);
  const known = parsedCertificates.get(client);
  if (known !== undefined && known.ca === ca && known.cert === cert && known.key === key) return known;
  const parsed = { ca, cert, key, secureContext: parseCertificates(tls) };
  parsedCertificates.set(client, parsed);
  return parsed;
}

/**
 * Timeout for the TCP handshake. After this time, a new attempt is faster than waiting for TCP to retransmit.
 */
const CONNECT_MS = 2_000;

function enforceConnectTimeout(socket: TcpSocket): void {
  // After the timeout, wait one more event-loop turn before destroying the socket. The connection may have
  // been established while this process was too busy to notice.
  const check = (): void =>
    void setImmediate(() => {
      if (socket.connecting) socket.destroy(new Error(`connection timed out after ${CONNECT_MS} ms`));
    });
  setTimeout(check, CONNECT_MS).unref();
}

/**
 * Timeout for the WebSocket closing handshake, which a hung node never completes. The socket is then
 * destroyed.
 */
const CLOSE_TIMEOUT_MS = 500;

class NodeSocket implements ClientSocket {
  readonly #socket: WebSocket;

  constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  send(frame: Uint8Array): void {
    // Send errors need no handling here: they close the socket, and the `close` event reports them.
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(frame);
  }

  close(): void {
    if (this.#socket.readyState === WebSocket.CLOSED) return;
    this.#socket.close();
    setTimeout(() => this.#socket.terminate(), CLOSE_TIMEOUT_MS).unref();
  }
}

/**
 * Returns an error's message. If a host has several addresses, Node.js reports an AggregateError with no
 * message of its own, so the messages of its inner errors are joined.
 */
function describeSocketError(error: Error): string {
  return 'errors' in error && Array.isArray(error.errors)
    ? error.errors.map(messageOf).join(', ')
    : error.message;
}

const node: Platform = {
  ...createBasePlatform({ performance, setTimeout, clearTimeout }),
  // The `Date` of a new context is real even if an application's test has faked the global one before it
  // loads the SDK.
  wallNow: runInNewContext('Date.now'),
  openSocket,
  // The end of a turn serves all calls and listeners, whichever call has asked for it.
  endOfTurn: (run) => transactScope.exit(() => setImmediate(run)),
  transactScope,
  label: () => `${hostname()} pid ${process.pid}`,
  warn: (warning) => transactScope.exit(() => process.emitWarning(warning)),
  trace,
};
