/**
 * Serves etcd clients on the node's client port, both gRPC calls over HTTP/2 and calls to the JSON gateway.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  constants,
  createServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';

import type { Clock } from '../base/clock.ts';
import type { Principal } from '../kv/contract/principal.ts';
import { ADMIN_REQUEST_HEADER } from '../wire/http/headers.ts';
import { ActiveCall } from './active-call.ts';
import { CallCounter, type CallCounterDeps } from './call-counter.ts';
import {
  ANONYMOUS_GATEWAY_PATHS,
  ANONYMOUS_GRPC_PATHS,
  HEALTH_WATCH_PATH,
} from './contract/anonymous-paths.ts';
import type { CallContext } from './contract/call-context.ts';
import type { CallMeter, OpenMemoryAccount } from './contract/call-meter.ts';
import { EtcdError, etcdError, GRPC } from './contract/etcd-errors.ts';
import type { CallerIdentity, EtcdAdapterDeps, IdentifyCaller } from './contract/node.ts';
import { maxJsonBytes, sendPlainTextError, serveJson } from './gateway/server.ts';
import {
  CALL_OVERHEAD_BYTES,
  GrpcConnection,
  MAX_ANONYMOUS_REQUEST_BYTES,
} from './grpc/grpc-connection-limits.ts';
import { OpenStreams } from './grpc/open-streams.ts';
import { abortCall, finishCall, rejectNonPostRequest, serveGrpc } from './grpc/server.ts';
import { MAX_HEADER_BYTES, ThrottledSocket } from './grpc/throttled-socket.ts';
import { LinkPool } from './link/link-pool.ts';
import { METHODS_BY_GATEWAY_PATH, METHODS_BY_GRPC_PATH } from './methods/method-table.ts';
import { totalLength } from './protobuf/streamed.ts';
import { isUnauthenticatedWatch, rejectWatches } from './rejected-watch.ts';

/**
 * The HTTP/2 flow-control window, which is large enough for a put of the largest value. With the default of
 * 64 KiB, such a put would take several round trips.
 */
const WINDOW_BYTES = 2 * 1024 * 1024;

/** The idle time before TCP keep-alive probes begin. */
const KEEP_ALIVE_MS = 30_000;
/** A client with unread responses is disconnected after its connection has been idle for this long. */
const RESPONSE_TIMEOUT_MS = 300_000;

/**
 * The only path of the JSON gateway that a web page may use without `ADMIN_REQUEST_HEADER`, as it may use
 * `GET /v1/kv`.
 */
const BROWSER_ALLOWED_PATH = '/kv/range';
const CROSS_ORIGIN_MESSAGE = `a request with an Origin requires the header "${ADMIN_REQUEST_HEADER}: 1" (CSRF protection)`;

/**
 * The adapter charges its time to this principal if several clients share one connection. It is never paused.
 */
const SHARED_PRINCIPAL: Principal = 'node';

interface AdapterHost extends CallCounterDeps {
  /**
   * Resolves when the node's scheduler lets the principal run a small piece of work. The adapter awaits it
   * before each piece, so that Raft heartbeats and other clients are not delayed.
   */
  readonly wait: (principal: Principal) => Promise<void>;
  /** Returns the time that the principal may still use in the current event-loop turn. */
  readonly remainingUs: (principal: Principal) => number;
  readonly schedule: Clock['schedule'];
  readonly openAccount: OpenMemoryAccount;
}

/** An HTTP/2 connection, with what its calls need. */
interface ServedConnection {
  readonly socket: Socket;
  readonly connection: GrpcConnection;
  readonly streams: OpenStreams;
  readonly admit: IdentifyCaller;
}

export class EtcdAdapter {
  readonly #node: EtcdAdapterDeps;
  readonly #host: AdapterHost;
  readonly #server: Http2Server;
  readonly #links: LinkPool;
  readonly #counter: CallCounter;
  readonly #sessions = new Map<Socket, ServerHttp2Session>();
  readonly #paused = new Set<GrpcConnection>();

  constructor(node: EtcdAdapterDeps, host: AdapterHost) {
    this.#node = node;
    this.#host = host;
    this.#counter = new CallCounter(host);
    this.#links = new LinkPool(host.wait);
    this.#server = createServer({
      // Raise the memory limit of an HTTP/2 connection (in MiB). With the default of 10, Node.js rejects new
      // calls while it sends a large response. Quorate limits the memory of clients itself.
      maxSessionMemory: 1_024,
      // By default, Node.js closes a connection after 1,000 canceled calls, which etcd's clients reach in normal
      // use. A client that cancels calls without end gets only its share of time here.
      streamResetBurst: 1e9,
      streamResetRate: 1e9,
      // No limit of streams is announced, because clients would make further calls wait without an error.
      settings: { initialWindowSize: WINDOW_BYTES },
    });
    // Ignore the error: Node.js closes the failed HTTP/2 connection, which also terminates its calls.
    this.#server.on('sessionError', () => {});
  }

  get grpcBytes(): CallCounter['bytes'] {
    return this.#counter.bytes;
  }

  /**
   * Serves gRPC calls on a connection whose first bytes were the HTTP/2 connection preface. `owner` is the
   * principal that the connection itself identifies; null if its calls have to bring tokens.
   */
  serveGrpcConnection(socket: Socket, admit: IdentifyCaller, owner: Principal | null): void {
    if (socket.destroyed) return;
    // TCP keep-alive detects a client whose machine lost power and therefore never closed the connection.
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    socket.setNoDelay(true);
    this.#counter.countBytes(socket);
    // The adapter shares event-loop time fairly among clients. It charges the time spent reading this socket:
    // - before the first call, to the socket's IP address;
    // - afterwards, to the client that the calls' credentials identify;
    // - to the placeholder `SHARED_PRINCIPAL` if different clients use the socket, as through a proxy.
    const address: Principal = `address:${socket.remoteAddress}`;
    let principal: Principal | null = null;
    const admitAndNote: IdentifyCaller = (headers) => {
      const sender = admit(headers);
      if (!('code' in sender)) {
        principal =
          principal === null || principal === sender.principal ? sender.principal : SHARED_PRINCIPAL;
      }
      return sender;
    };
    const { wait, remainingUs, schedule, openAccount } = this.#host;
    const turn = (): Promise<void> => wait(principal ?? address);
    const streams = new OpenStreams();
    let connection: GrpcConnection | null = null;
    this.#server.once('session', (session) => {
      connection = new GrpcConnection(socket, session, { schedule, openAccount, turn, paused: this.#paused });
      const served = { socket, connection, streams, admit: admitAndNote };
      connection.startMemoryAccounting(owner);
      this.#sessions.set(socket, session);
      session.setLocalWindowSize(WINDOW_BYTES);
      session.on(
        'stream',
        (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, _flags: number, rawHeaders: string[]) => {
          if (streams.add(stream)) this.#onStream(stream, headers, totalLength(rawHeaders), served);
        },
      );
      session.setTimeout(RESPONSE_TIMEOUT_MS, () => {
        if (this.#links.hasUnsentResponses(socket)) socket.destroy();
      });
    });
    const paced = new ThrottledSocket(socket, {
      turn: () => (connection?.isAnonymous === true ? connection.pauseForCalls() : turn()),
      remainingUs: () => (connection?.isAnonymous === true ? 0 : remainingUs(principal ?? address)),
      isClosed: (id) => streams.isClosed(id),
    });
    const end = async (): Promise<void> => {
      const session = this.#sessions.get(socket);
      this.#sessions.delete(socket);
      await streams.destroyAll(turn);
      session?.destroy();
      paced.destroy();
    };
    socket.once('close', () => void end());
    this.#server.emit('connection', paced);
  }

  /** Handles a request to the JSON gateway. */
  serveGateway(request: IncomingMessage, response: ServerResponse, sender: CallerIdentity): void {
    const [path = ''] = (request.url ?? '').split('?');
    const name = path.replace(/^\/v3(?:beta)?/u, '');
    const method = METHODS_BY_GATEWAY_PATH.get(name);
    if (method === undefined) return sendPlainTextError(response, 404, 'Not Found');
    if (request.method !== 'POST') return sendPlainTextError(response, 405, 'Method Not Allowed');
    if (name !== BROWSER_ALLOWED_PATH && isFromWebPage(request.headers)) {
      return sendPlainTextError(response, 403, CROSS_ORIGIN_MESSAGE);
    }
    const { socket, headers } = request;
    if (socket.destroyed) return;
    const isAnonymous = this.#node.needsCredentials && ANONYMOUS_GATEWAY_PATHS.includes(path);
    const account = this.#host.openAccount(isAnonymous ? null : sender.principal, () => socket.destroy());
    const callBytes = CALL_OVERHEAD_BYTES + totalLength(request.rawHeaders);
    account.setHeldBytes(callBytes);
    const countEnd = this.#counter.countJsonCall(method);
    void serveJson(request, response, method, this.#createCall(response, socket, sender, headers), {
      maxBytes: isAnonymous ? MAX_ANONYMOUS_REQUEST_BYTES : maxJsonBytes(this.#node.limits.maxRequestBytes),
      setHeldBytes: (bytes) => account.setHeldBytes(callBytes + bytes),
    })
      .then(countEnd)
      .finally(() => account.close());
  }

  #onStream(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    headerBytes: number,
    served: ServedConnection,
  ): void {
    // A few bytes of compressed headers can stand for hundreds of kilobytes.
    if (headerBytes > MAX_HEADER_BYTES || served.socket.destroyed) return void served.socket.destroy();
    this.#counter.countGrpcCall(stream, headers);
    const staysOpen = headers[':path'] === HEALTH_WATCH_PATH;
    void served.connection.runCall(stream, { headerBytes, staysOpen }, (meter) =>
      this.#dispatchGrpcCall(stream, headers, meter, served),
    );
  }

  #dispatchGrpcCall(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    meter: CallMeter,
    { socket, connection, streams, admit }: ServedConnection,
  ): void | Promise<void> {
    if (headers[':method'] !== 'POST') return rejectNonPostRequest(stream);
    const sender = admit(headers);
    const path = headers[':path'] ?? '';
    const { maxConcurrentStreams } = this.#node.limits;
    if ('code' in sender) {
      const hasRoom = !connection.hasTooManyCalls && streams.size <= maxConcurrentStreams;
      if (hasRoom && isUnauthenticatedWatch(path, sender)) {
        return rejectWatches(stream, sender, meter, connection.host);
      }
      return finishCall(stream, sender);
    }
    if (isFromWebPage(headers)) {
      return finishCall(stream, new EtcdError(GRPC.PERMISSION_DENIED, CROSS_ORIGIN_MESSAGE));
    }
    const { 'grpc-encoding': encoding = 'identity' } = headers;
    if (encoding !== 'identity') {
      const message = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`;
      return finishCall(stream, new EtcdError(GRPC.UNIMPLEMENTED, message));
    }
    const method = METHODS_BY_GRPC_PATH.get(path);
    if (connection.isAnonymous && method !== undefined && !ANONYMOUS_GRPC_PATHS.includes(path)) {
      connection.markAuthenticated(sender.principal);
    }
    // REFUSED_STREAM tells the client that it may repeat the call.
    if (connection.hasTooManyCalls) return stream.close(constants.NGHTTP2_REFUSED_STREAM);
    if (streams.size > maxConcurrentStreams) {
      const message = `etcdserver: connection reached the limit of ${maxConcurrentStreams} concurrent calls (maxConcurrentStreams)`;
      return finishCall(stream, new EtcdError(GRPC.RESOURCE_EXHAUSTED, message));
    }
    // The node may have closed the connection to free memory.
    if (socket.destroyed) return undefined;
    const call = this.#createCall(stream, socket, sender, headers);
    // Abort the call if its credentials expire or are revoked while it runs. Unary calls need this too,
    // because they can also last long: a call may wait for a lock, or the client may send its request slowly.
    const ended = sender.watchCredentials?.(() => abortCall(stream, etcdError('invalidToken')));
    if (ended !== undefined) stream.on('close', ended);
    const maxRequestBytes = connection.isAnonymous
      ? MAX_ANONYMOUS_REQUEST_BYTES
      : this.#node.limits.maxRequestBytes;
    return serveGrpc(stream, method, call, { maxRequestBytes, meter, schedule: this.#host.schedule });
  }

  #createCall(
    response: Writable,
    socket: Socket,
    sender: CallerIdentity,
    headers: IncomingHttpHeaders,
  ): CallContext {
    return new ActiveCall({
      node: this.#node,
      link: this.#links.linkFor(socket, sender),
      sender,
      headers,
      response,
    });
  }

  /**
   * Sends GOAWAY on all HTTP/2 connections, so that clients move to other nodes. Calls in progress continue.
   */
  sendGoaway(): void {
    for (const session of this.#sessions.values()) session.close();
  }

  /** Resolves when all calls have finished and all connections are closed. */
  async close(): Promise<void> {
    this.sendGoaway();
    await Promise.all(Array.from(this.#sessions.keys(), waitForClose));
  }

  /** Closes the connections immediately. */
  destroyConnections(): void {
    for (const socket of this.#sessions.keys()) socket.destroy();
  }
}

/**
 * Returns true if a web page may have sent the request without the node's consent. Every etcd call is a POST,
 * which a browser sends without a CORS preflight, and always with an `Origin`.
 */
function isFromWebPage(headers: IncomingHttpHeaders): boolean {
  return headers['origin'] !== undefined && headers[ADMIN_REQUEST_HEADER] === undefined;
}

async function waitForClose(socket: Socket): Promise<void> {
  if (socket.closed) return;
  await new Promise((resolve) => {
    socket.once('close', resolve);
  });
}
