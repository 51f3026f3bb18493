/** Serves etcd clients on the node's client port, both gRPC calls over HTTP/2 and calls to the JSON gateway. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  createServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import type { Caller } from '../kv/contract/caller.ts';
import type { Call } from './contract/call.ts';
import { refuseJson, serveJson } from './gateway/server.ts';
import { withoutScheme } from './grpc/authority.ts';
import { PacedSocket } from './grpc/paced-socket.ts';
import { refuse, serveGrpc } from './grpc/server.ts';
import { etcdError } from './contract/status.ts';
import { Links } from './link/links.ts';
import { SEVERAL, type TurnHost, Turns } from './link/turns.ts';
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

export class EtcdAdapter {
  readonly #node: EtcdNode;
  readonly #requestBytesMax: number;
  readonly #server: Http2Server;
  readonly #turns: Turns;
  readonly #links: Links;
  readonly #sessions = new Map<Socket, ServerHttp2Session>();

  constructor(node: EtcdNode, host: TurnHost, requestBytesMax: number) {
    this.#node = node;
    this.#turns = new Turns(host);
    this.#links = new Links(this.#turns);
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

  /** Serves gRPC calls on a connection whose first bytes were the HTTP/2 connection preface. */
  serve(socket: Socket, admit: Admit): void {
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
    this.#server.once('session', (session) => {
      this.#sessions.set(socket, session);
      session.setLocalWindowSize(WINDOW_BYTES);
      session.on('stream', (stream, headers) => this.#answer(stream, headers, socket, admitAndNote));
      session.setTimeout(ANSWER_TIMEOUT_MS, () => {
        if (this.#links.isSlow(socket)) socket.destroy();
      });
    });
    socket.once('close', () => this.#sessions.delete(socket));
    this.#server.emit('connection', new PacedSocket(socket, () => this.#turns.take(caller ?? address)));
  }

  /** Answers a request to the JSON gateway. */
  answer(request: IncomingMessage, response: ServerResponse, sender: Sender): void {
    const [path = ''] = (request.url ?? '').split('?');
    const method = BY_GATEWAY_PATH.get(path.replace(/^\/v3(?:beta)?/u, ''));
    if (method === undefined) return refuseJson(response, 404, 'Not Found');
    if (request.method !== 'POST') return refuseJson(response, 405, 'Method Not Allowed');
    const call = this.#call(response, request.socket, sender, request.headers);
    void serveJson(request, response, method, call, this.#requestBytesMax);
  }

  #answer(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, socket: Socket, admit: Admit): void {
    // Ignore stream errors: they mean that the client has disconnected or cancelled the call.
    stream.on('error', () => {});
    headers[':authority'] &&= withoutScheme(headers[':authority']);
    const sender = admit(headers);
    if ('code' in sender) return refuse(stream, sender);
    const call = this.#call(stream, socket, sender, headers);
    const method = BY_GRPC_PATH.get(headers[':path'] ?? '');
    // Abort the call if its credentials expire or are revoked while it runs. Unary calls need this too, because they
    // can also last long: a call may wait for a lock, or the client may send its request slowly.
    const ended = sender.follow?.(() => revoke(stream));
    if (ended !== undefined) stream.on('close', ended);
    void serveGrpc(stream, method, call, this.#requestBytesMax);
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

/** Fails a call with `invalidToken`, because its credentials have expired or were revoked since it began. */
function revoke(stream: ServerHttp2Stream): void {
  // Stop reading requests, because the client may ignore the error and send more.
  stream.removeAllListeners('data');
  // `refuse` closes the stream only if the response has already begun. In the other case, close it here.
  if (!stream.headersSent) setImmediate(() => stream.close());
  refuse(stream, etcdError('invalidToken'));
}

async function closed(socket: Socket): Promise<void> {
  if (socket.closed) return;
  await new Promise((resolve) => {
    socket.once('close', resolve);
  });
}
