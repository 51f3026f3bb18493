/** Serves etcd clients on the node's client port, both gRPC calls over HTTP/2 and calls to the JSON gateway. */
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
import type { Caller } from '../kv/contract/caller.ts';
import type { Clock } from '../transport/index.ts';
import { ORDER_HEADER } from '../wire/versions.ts';
import type { Call } from './contract/call.ts';
import type { CallMeter, OpenAccount } from './contract/call-meter.ts';
import { OPEN_GATEWAY_PATHS, OPEN_GRPC_PATHS } from './contract/open-paths.ts';
import { jsonBytesMax, refuseJson, serveJson } from './gateway/server.ts';
import { withoutScheme } from './grpc/authority.ts';
import { ANONYMOUS_REQUEST_BYTES_MAX, CALL_BYTES, GrpcConnection } from './grpc/connection.ts';
import { HEADER_BYTES_MAX, PacedSocket } from './grpc/paced-socket.ts';
import { abort, refuse, refuseMethod, serveGrpc } from './grpc/server.ts';
import { EtcdError, etcdError, GRPC } from './contract/status.ts';
import { Links } from './link/links.ts';
import { BY_GATEWAY_PATH, BY_GRPC_PATH } from './methods/table.ts';
import { OpenCall } from './open-call.ts';
import type { Admit, EtcdNode, Sender } from './contract/node.ts';

/**
 * Maximum number of concurrent gRPC calls on one connection. It is below the node's own limit for requests in flight on
 * a connection.
 */
const STREAMS_MAX = 1_000;
/**
 * The HTTP/2 flow-control window, which is large enough for a put of the largest value. With the default of 64 KiB,
 * such a put would take several round trips.
 */
const WINDOW_BYTES = 2 * 1024 * 1024;

/** The idle time before TCP keep-alive probes begin. */
const KEEP_ALIVE_MS = 30_000;
/** A client with unread responses is disconnected after its connection has been idle for this long. */
const ANSWER_TIMEOUT_MS = 300_000;

/** The only path of the JSON gateway that a web page may use without `ORDER_HEADER`, as it may use `GET /v1/kv`. */
const PAGE_PATH = '/kv/range';
const NOT_FOR_PAGES = `a request with an Origin needs the header "${ORDER_HEADER}: 1", which web pages cannot add`;

/** The adapter charges its time to this principal if several clients share one connection. It is never paused. */
const SEVERAL: Caller = 'node';

interface AdapterHost {
  /**
   * Resolves when the node's scheduler lets the principal run a small piece of work. The adapter awaits it before each
   * piece, so that Raft heartbeats and other clients are not delayed.
   */
  readonly wait: (principal: Caller) => Promise<void>;
  readonly schedule: Clock['schedule'];
  readonly openAccount: OpenAccount;
}

/** An HTTP/2 connection, with what its calls need. */
interface Served {
  readonly socket: Socket;
  readonly connection: GrpcConnection;
  readonly admit: Admit;
}

export class EtcdAdapter {
  readonly #node: EtcdNode;
  readonly #host: AdapterHost;
  readonly #requestBytesMax: number;
  readonly #server: Http2Server;
  readonly #links: Links;
  readonly #sessions = new Map<Socket, ServerHttp2Session>();

  constructor(node: EtcdNode, host: AdapterHost, requestBytesMax: number) {
    this.#node = node;
    this.#host = host;
    this.#links = new Links(host.wait);
    this.#requestBytesMax = requestBytesMax;
    this.#server = createServer({
      // Raise the memory limit of an HTTP/2 connection (in MiB). With the default of 10, Node.js refuses new calls
      // while it sends a large response. Quorate limits the memory of clients itself.
      maxSessionMemory: 1_024,
      settings: { initialWindowSize: WINDOW_BYTES, maxConcurrentStreams: STREAMS_MAX },
    });
    // Ignore the error: Node.js closes the failed HTTP/2 connection, which also ends its calls.
    this.#server.on('sessionError', () => {});
  }

  /**
   * Serves gRPC calls on a connection whose first bytes were the HTTP/2 connection preface. `owner` is the caller that
   * the connection itself identifies; null if its calls have to bring tokens.
   */
  serve(socket: Socket, admit: Admit, owner: Caller | null): void {
    if (socket.destroyed) return;
    // TCP keep-alive detects a client whose machine lost power and therefore never closed the connection.
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    socket.setNoDelay(true);
    // The adapter shares event-loop time fairly among clients. It charges the time spent reading this socket:
    // - before the first call, to the socket's IP address;
    // - afterwards, to the client that the calls' credentials identify;
    // - to the placeholder `SEVERAL` if different clients use the socket, as through a proxy.
    const address: Caller = `address:${socket.remoteAddress}`;
    let caller: Caller | null = null;
    const admitAndNote: Admit = (headers) => {
      const sender = admit(headers);
      if (!('code' in sender)) caller = caller === null || caller === sender.caller ? sender.caller : SEVERAL;
      return sender;
    };
    const turn = async (): Promise<void> => await this.#host.wait(caller ?? address);
    this.#server.once('session', (session) => {
      const { schedule, openAccount } = this.#host;
      const connection = new GrpcConnection(socket, session, { schedule, openAccount, turn });
      const served = { socket, connection, admit: admitAndNote };
      connection.open(owner);
      this.#sessions.set(socket, session);
      session.setLocalWindowSize(WINDOW_BYTES);
      session.on('stream', (stream, headers) => this.#opened(stream, headers, served));
      session.setTimeout(ANSWER_TIMEOUT_MS, () => {
        if (this.#links.isSlow(socket)) socket.destroy();
      });
    });
    const paced = new PacedSocket(socket, turn);
    const end = async (): Promise<void> => {
      const session = this.#sessions.get(socket);
      this.#sessions.delete(socket);
      // Ending a thousand calls takes about 60 ms, and many connections can close at the same moment.
      await turn();
      session?.destroy();
      paced.destroy();
    };
    socket.once('close', () => void end());
    this.#server.emit('connection', paced);
  }

  /** Answers a request to the JSON gateway. */
  answer(request: IncomingMessage, response: ServerResponse, sender: Sender): void {
    const [path = ''] = (request.url ?? '').split('?');
    const name = path.replace(/^\/v3(?:beta)?/u, '');
    const method = BY_GATEWAY_PATH.get(name);
    if (method === undefined) return refuseJson(response, 404, 'Not Found');
    if (request.method !== 'POST') return refuseJson(response, 405, 'Method Not Allowed');
    if (name !== PAGE_PATH && isFromPage(request.headers)) return refuseJson(response, 403, NOT_FOR_PAGES);
    const { socket, headers } = request;
    if (socket.destroyed) return;
    const isAnonymous = this.#node.needsCredentials && OPEN_GATEWAY_PATHS.includes(path);
    const account = this.#host.openAccount(isAnonymous ? null : sender.caller, () => socket.destroy());
    const callBytes = CALL_BYTES + bytesOf(headers);
    account.holds(callBytes);
    void serveJson(request, response, method, this.#call(response, socket, sender, headers), {
      bytesMax: isAnonymous ? ANONYMOUS_REQUEST_BYTES_MAX : jsonBytesMax(this.#requestBytesMax),
      held: (bytes) => account.holds(callBytes + bytes),
    }).finally(() => account.close());
  }

  #opened(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, served: Served): void {
    // Ignore stream errors: they mean that the client has disconnected or cancelled the call.
    stream.on('error', () => {});
    const headerBytes = bytesOf(headers);
    // A few bytes of compressed headers can stand for hundreds of kilobytes.
    if (headerBytes > HEADER_BYTES_MAX || served.socket.destroyed) return void served.socket.destroy();
    void served.connection.run(stream, headerBytes, (meter) => this.#answer(stream, headers, meter, served));
  }

  #answer(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    meter: CallMeter,
    { socket, connection, admit }: Served,
  ): void | Promise<void> {
    if (headers[':method'] !== 'POST') return refuseMethod(stream);
    headers[':authority'] &&= withoutScheme(headers[':authority']);
    const sender = admit(headers);
    if ('code' in sender) return refuse(stream, sender);
    if (isFromPage(headers)) return refuse(stream, new EtcdError(GRPC.PERMISSION_DENIED, NOT_FOR_PAGES));
    const path = headers[':path'] ?? '';
    const method = BY_GRPC_PATH.get(path);
    if (connection.isAnonymous && method !== undefined && !OPEN_GRPC_PATHS.includes(path))
      connection.identify(sender.caller);
    // REFUSED_STREAM tells the client that it may repeat the call.
    if (connection.isOverfull) return stream.close(constants.NGHTTP2_REFUSED_STREAM);
    // The node may have closed the connection to free memory.
    if (socket.destroyed) return undefined;
    const call = this.#call(stream, socket, sender, headers);
    // Abort the call if its credentials expire or are revoked while it runs. Unary calls need this too, because they
    // can also last long: a call may wait for a lock, or the client may send its request slowly.
    const ended = sender.follow?.(() => abort(stream, etcdError('invalidToken')));
    if (ended !== undefined) stream.on('close', ended);
    const requestBytesMax = connection.isAnonymous ? ANONYMOUS_REQUEST_BYTES_MAX : this.#requestBytesMax;
    return serveGrpc(stream, method, call, { requestBytesMax, meter });
  }

  #call(answer: Writable, socket: Socket, sender: Sender, headers: IncomingHttpHeaders): Call {
    return new OpenCall({ node: this.#node, link: this.#links.of(socket, sender), sender, headers, answer });
  }

  /** Sends GOAWAY on all HTTP/2 connections, so that clients move to other nodes. Calls in progress continue. */
  sayGoodbye(): void {
    for (const session of this.#sessions.values()) session.close();
  }

  /** Resolves when all calls have ended and all connections are closed. */
  async close(): Promise<void> {
    this.sayGoodbye();
    await Promise.all(Array.from(this.#sessions.keys(), closed));
  }

  /** Closes the connections at once. */
  cut(): void {
    for (const socket of this.#sessions.keys()) socket.destroy();
  }
}

/**
 * Returns true if a web page may have sent the request without the node's consent. Every etcd call is a POST, which a
 * browser sends without a CORS preflight, and always with an `Origin`.
 */
function isFromPage(headers: IncomingHttpHeaders): boolean {
  return headers['origin'] !== undefined && headers[ORDER_HEADER] === undefined;
}

function bytesOf(headers: IncomingHttpHeaders): number {
  let bytes = 0;
  for (const name in headers) bytes += name.length + String(headers[name]).length;
  return bytes;
}

async function closed(socket: Socket): Promise<void> {
  if (socket.closed) return;
  await new Promise((resolve) => {
    socket.once('close', resolve);
  });
}
