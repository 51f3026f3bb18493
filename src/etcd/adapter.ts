/** Serves etcd clients on the client port: gRPC on HTTP/2 connections, and JSON. */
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
import type { Call } from './contract/call.ts';
import { refuseJson, serveJson } from './gateway/server.ts';
import { withoutScheme } from './grpc/authority.ts';
import { PacedSocket } from './grpc/paced-socket.ts';
import { refuse, serveGrpc } from './grpc/server.ts';
import { etcdError } from './contract/status.ts';
import { Links } from './link/links.ts';
import { type TurnHost, Turns } from './link/turns.ts';
import { BY_GATEWAY_PATH, BY_GRPC_PATH } from './methods/table.ts';
import { OpenCall } from './open-call.ts';
import type { Admit, EtcdNode, Sender } from './contract/node.ts';

/** Below the node's limit for the requests of a connection. */
const STREAMS_MAX = 1_000;
/** Enough for a value of the largest size. With 64 KiB each such put would wait for several round trips. */
const WINDOW_BYTES = 2 * 1024 * 1024;

/** The idle time before TCP keep-alive probes begin. */
const KEEP_ALIVE_MS = 30_000;
/** A client that takes nothing of its answers for this long is disconnected, as over WebSocket. */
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
      // In MiB. With the default of 10, Node.js refuses calls while a large response is sent. The node has its own limit.
      maxSessionMemory: 1_024,
      settings: { initialWindowSize: WINDOW_BYTES, maxConcurrentStreams: STREAMS_MAX },
    });
    // The connection is closed, and its calls end.
    this.#server.on('sessionError', () => {});
  }

  /** Serves a connection that began with the preface of HTTP/2. */
  serve(socket: Socket, admit: Admit): void {
    // A client that was switched off does not close its connection.
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    socket.setNoDelay(true);
    this.#server.once('session', (session) => {
      this.#sessions.set(socket, session);
      session.setLocalWindowSize(WINDOW_BYTES);
      session.on('stream', (stream, headers) => this.#answer(stream, headers, socket, admit));
      session.setTimeout(ANSWER_TIMEOUT_MS, () => {
        if (this.#links.isSlow(socket)) socket.destroy();
      });
    });
    socket.once('close', () => this.#sessions.delete(socket));
    // The caller is unknown until the headers of a call are parsed, so reading is shared by IP address.
    const address = `address:${socket.remoteAddress}`;
    this.#server.emit('connection', new PacedSocket(socket, () => this.#turns.take(address)));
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
    // The client has gone, or has cancelled the call.
    stream.on('error', () => {});
    headers[':authority'] &&= withoutScheme(headers[':authority']);
    const sender = admit(headers);
    if ('code' in sender) return refuse(stream, sender);
    const call = this.#call(stream, socket, sender, headers);
    const method = BY_GRPC_PATH.get(headers[':path'] ?? '');
    // Any call may outlast its credentials: a lock waits, and a client can hold back its request.
    const ended = sender.follow?.(() => revoke(stream));
    if (ended !== undefined) stream.once('close', ended);
    void serveGrpc(stream, method, call, this.#requestBytesMax);
  }

  #call(answer: Writable, socket: Socket, sender: Sender, headers: IncomingHttpHeaders): Call {
    return new OpenCall({ node: this.#node, link: this.#links.of(socket, sender), sender, headers, answer });
  }

  /** Tells clients to use other nodes (GOAWAY). The calls that have begun go on. */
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

/** The credentials with which the call began are no longer valid. */
function revoke(stream: ServerHttp2Stream): void {
  // The client may ignore the status and send further requests.
  stream.removeAllListeners('data');
  // A stream with responses is closed after its trailers.
  if (!stream.headersSent) setImmediate(() => stream.close());
  refuse(stream, etcdError('invalidToken'));
}

async function closed(socket: Socket): Promise<void> {
  if (socket.closed) return;
  await new Promise((resolve) => {
    socket.once('close', resolve);
  });
}
