/**
 * Serves HTTP requests and WebSocket connections on one TCP port. Each node has two listeners: one for clients and one
 * for other nodes. A listener limits the memory and file descriptors that unauthenticated clients can use.
 */
import { createServer, STATUS_CODES } from 'node:http';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Server as SecureServer } from 'node:https';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import { refuseNoHost, refuseRequest, refuseTwoHosts, refuseUpgrade } from './admission.ts';
import type { HttpRefusal } from './admission.ts';
import { systemClock } from '../sockets/clock.ts';
import type { Clock } from '../sockets/clock.ts';
import { bindError } from './bind-error.ts';
import { serverTerms } from '../sockets/keys.ts';
import type { Keys } from '../sockets/keys.ts';
import { chooseProtocol, detach, sentAsHttp2 } from './http2-preface.ts';
import { isChunked, isParseError, stopAtLastRequest } from './last-request.ts';
import { LISTENER_LIMITS } from './listener-options.ts';
import type { AnyRequest, ListenerLimits, ListenerOptions, ListenerStats } from './listener-options.ts';
import { goOnInHttp, isForWebSocket, whenAnswered } from './other-upgrade.ts';
import { OpenCalls } from './open-calls.ts';
import { OpenSockets } from './open-sockets.ts';
import { ConnectionLimit } from './connection-limit.ts';
import { rawRefusal, sendRefusal } from './refusals.ts';
import { createSecureServer } from './secure-server.ts';
import { SmallPieces } from './small-pieces.ts';
import { socketLimits } from '../sockets/socket-options.ts';
import { tellUnfinished } from './partial-messages.ts';

const CLOSE_BOUND_MS = 1_000;
/**
 * The grace period during which a new connection is protected from eviction on a full port (connection-limit.ts). It is
 * long enough for a TLS handshake while about a hundred other handshakes are in progress.
 */
const SURE_MS = 1_000;

/** Opens a port. Rejects with ADDRESS_IN_USE, RESOURCE_UNAVAILABLE or CONFIG_INVALID (bind-error.ts). */
export async function listen(options: ListenerOptions): Promise<Listener> {
  const listener = new Listener(options);
  await listener.open();
  return listener;
}

export class Listener {
  readonly #options: ListenerOptions;
  readonly #limits: ListenerLimits;
  readonly #clock: Clock;
  readonly #server: Server | SecureServer;
  readonly #upgrader: WebSocketServer;
  readonly #webSockets: OpenSockets;
  /** Connections that have sent neither a first frame nor a request, apart from one without credentials. */
  readonly #silent: ConnectionLimit;
  /** The HTTP connections that have sent a request, least recently used first. */
  readonly #http: ConnectionLimit;
  /** Maps each connection to the response that is still being sent on it, if any. */
  readonly #answering = new WeakMap<Duplex, ServerResponse>();
  /** The unfinished responses for which a later request on the same connection is already waiting. */
  readonly #awaited = new WeakSet<ServerResponse>();
  /** The connections that serve no further request, because one was refused or had no credentials. */
  readonly #ending = new WeakSet<Duplex>();
  readonly #pieces: SmallPieces;
  readonly #calls: OpenCalls;
  #address: Endpoint | null = null;
  /** The file descriptors for connections that have sent something. WebSockets and HTTP connections share them. */
  #establishedMax = Number.POSITIVE_INFINITY;
  #webSocketsMax: number;
  #displaced = 0;
  #webSocketsOverLimit = 0;
  #refused = 0;
  #invalidRequests = 0;
  #closing: Promise<void> | null = null;

  constructor(options: ListenerOptions) {
    this.#options = options;
    this.#limits = { ...LISTENER_LIMITS, ...options.limits };
    this.#clock = options.clock ?? systemClock;
    this.#webSockets = new OpenSockets(this.#clock, this.#limits, options.refuse);
    this.#silent = new ConnectionLimit(this.#limits.silentMax, this.#clock, SURE_MS);
    this.#http = new ConnectionLimit(options.connectionsMax, this.#clock, 0);
    this.#webSocketsMax = options.connectionsMax;
    this.#calls = new OpenCalls(this.#clock, (request) => options.refuse?.(request, 'answer') ?? null);
    this.#pieces = new SmallPieces({
      clock: this.#clock,
      isForNodes: options.onRequest === undefined,
      httpConnections: () => [...this.#http.all(), ...this.#silent.all()],
      isUnanswered: (socket) => this.#answering.get(socket)?.headersSent === false,
      closing: () => {
        this.#invalidRequests += 1;
      },
    });
    this.#upgrader = new WebSocketServer({
      ...socketLimits(options.frameBytesMax),
      noServer: true,
      clientTracking: false,
      handleProtocols: () => options.subprotocol,
    });
    this.#server = this.#createServer();
  }

  #createServer(): Server | SecureServer {
    const { tls } = this.#options;
    const { headerBytesMax, headersTimeoutMs, requestTimeoutMs } = this.#limits;
    const options = {
      maxHeaderSize: headerBytesMax,
      headersTimeout: headersTimeoutMs,
      // Limits the time for receiving a whole request. `#awaitBody` aborts a request sooner if its body stalls.
      requestTimeout: requestTimeoutMs,
      keepAliveTimeout: this.#limits.idleTimeoutMs,
      // How often Node.js looks for requests that are too slow. The default is 30 s.
      connectionsCheckingInterval: Math.ceil(headersTimeoutMs / 5),
      noDelay: true,
      // Node.js would refuse such a request itself, and go on parsing the connection.
      requireHostHeader: false,
      // Emit `upgrade` only for WebSocket. Older Node.js versions ignore this option and emit the event for every
      // protocol; other-upgrade.ts handles those requests.
      shouldUpgradeCallback: isForWebSocket,
    };
    const server =
      tls === undefined
        ? createServer(options)
        : createSecureServer(
            {
              ...options,
              ...serverTerms(tls.keys, tls.minVersion),
              ...(this.#options.onHttp2 === undefined ? {} : { ALPNCallback: chooseProtocol }),
            },
            { clock: this.#clock, handshakeTimeoutMs: headersTimeoutMs },
            {
              secured: (socket, before) => {
                if (this.#silent.free(before)) this.#arrived(socket);
                this.#pieces.countStreamed(socket);
              },
              http2: (socket) => this.#serveHttp2(socket),
              failed: () => {
                this.#invalidRequests += 1;
              },
            },
          );
    server.timeout = this.#limits.answerTimeoutMs;
    server.on('connection', (socket: Socket) => {
      // Register only new connections, which have received no data yet. After an upgrade request that is not for
      // WebSocket, other-upgrade.ts emits `connection` again for the same socket.
      if (socket.bytesRead === 0) this.#arrived(socket);
    });
    server.on(tls === undefined ? 'connection' : 'secureConnection', (socket: Socket) => {
      stopAtLastRequest(socket, () => this.#ending.has(socket) || socket.destroyed);
      this.#pieces.countParsed(socket);
    });
    server.on('checkExpectation', (request, response) =>
      this.#refuse(request, response, UNKNOWN_EXPECTATION),
    );
    server.on('request', (request, response) => this.#request(request, response));
    server.on('upgrade', (request, socket, head) => this.#upgrade(request, socket, head));
    server.on('clientError', (error, socket) => this.#notHttp(error, socket));
    return server;
  }

  async open(): Promise<void> {
    const { host, port } = this.#options;
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', (error) => reject(bindError({ host, port }, error)));
      this.#server.listen({ host, port }, resolve);
    });
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') throw new Error('a bound TCP port has an address');
    this.#address = { host: bound.address, port: bound.port };
    // Once the port is open, server errors come from accept(2), for example when file descriptors run out. Such an
    // error affects only one incoming connection, so count it and keep listening.
    this.#server.removeAllListeners('error').on('error', () => {
      this.#refused += 1;
    });
  }

  /** Uses `keys` for new TLS connections, and closes the open connections whose credentials are no longer accepted. */
  renew(keys: Keys): void {
    const { tls } = this.#options;
    if (tls !== undefined && 'setSecureContext' in this.#server) {
      this.#server.setSecureContext(serverTerms(keys, tls.minVersion));
    }
    for (const socket of this.#http.all()) {
      const request = this.#answering.get(socket)?.req;
      if (request !== undefined && this.#options.refuse?.(request, 'answer')) socket.destroy();
    }
    this.#webSockets.judgeAgain();
    this.#calls.judgeAgain();
  }

  /**
   * Limits the file descriptors of all connections together, and closes the connections beyond that. Up to an eighth is
   * kept for new connections and an eighth for HTTP, so that a port full of WebSockets still answers health checks.
   */
  limitDescriptors(max: number): void {
    const eighth = Math.ceil(max / 8);
    const silentMax = Math.min(this.#limits.silentMax, eighth);
    this.#establishedMax = max - silentMax;
    this.#webSocketsMax = Math.min(this.#options.connectionsMax, this.#establishedMax - eighth);
    if (this.#webSockets.size > this.#webSocketsMax) {
      this.#webSocketsOverLimit += this.#webSockets.size - this.#webSocketsMax;
      this.#webSockets.cut(this.#webSocketsMax);
    }
    this.#resize(this.#silent, silentMax);
    this.#fitHttp();
  }

  /** Gives HTTP connections the file descriptors that WebSockets do not use. */
  #fitHttp(): void {
    const left = this.#establishedMax - Math.min(this.#webSockets.size, this.#webSocketsMax);
    this.#resize(this.#http, Math.min(this.#options.connectionsMax, left));
  }

  #resize(places: ConnectionLimit, max: number): void {
    for (const socket of places.resize(max)) {
      this.#displaced += 1;
      socket.destroy();
    }
  }

  /** The bound address, including the actual port number. Throws before `open`; remains available after `close`. */
  get address(): Endpoint {
    if (this.#address === null) throw new Error('the listener is not open');
    return this.#address;
  }

  stats(): ListenerStats {
    return {
      webSockets: this.#webSockets.size,
      webSocketsMax: this.#webSocketsMax,
      overLimit: this.#displaced + this.#webSocketsOverLimit,
      http: this.#http.size,
      silent: this.#silent.size,
      displaced: this.#displaced,
      refused: this.#refused,
      invalidRequests: this.#invalidRequests,
      ...this.#webSockets.stats,
    };
  }

  /**
   * Stops accepting connections and sends a close frame on every WebSocket. Destroys the connections that are still
   * open after `boundMs`.
   */
  close(boundMs: number = CLOSE_BOUND_MS): Promise<void> {
    this.#closing ??= this.#close(boundMs);
    return this.#closing;
  }

  async #close(boundMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    this.#webSockets.sayGoodbye();
    for (const socket of this.#silent.all()) socket.destroy();
    const cancel = this.#clock.schedule(boundMs, () => {
      this.#webSockets.cut();
      this.#server.closeAllConnections();
    });
    await closed;
    cancel();
  }

  #arrived(socket: Socket): void {
    socket.once('close', () => {
      this.#silent.free(socket);
      this.#http.free(socket);
    });
    this.#fitHttp();
    this.#place(socket, this.#silent);
  }

  #place(socket: Socket, places: ConnectionLimit): void {
    const displaced = places.take(socket);
    if (displaced === null) return;
    this.#displaced += 1;
    displaced.destroy();
  }

  #request(request: IncomingMessage, response: ServerResponse): void {
    const before = this.#answering.get(request.socket);
    // If the previous response on this connection is fully written, wait for its `close` event before handling this
    // request. Over TLS, the client's next request can arrive before that event. The listener would then consider the
    // previous response unfinished, and refuse the request as pipelined.
    if (before?.writableEnded === true && !this.#awaited.has(before)) {
      this.#awaited.add(before);
      return whenAnswered(request.socket, before, () => this.#request(request, response));
    }
    const refusal =
      refuseTwoHosts(request.rawHeaders) ??
      refuseNoHost(request.httpVersion, request.headers) ??
      refuseRequest(request.headers, this.#options, request.method) ??
      this.#notHere() ??
      this.#options.refuse?.(request, 'answer') ??
      this.#pipelined(request) ??
      this.#unmeasured(request);
    if (refusal === null) this.#answer(request, response);
    else this.#refuse(request, response, refusal);
  }

  #refuse(request: IncomingMessage, response: ServerResponse, refusal: HttpRefusal): void {
    this.#refused += 1;
    this.#ending.add(request.socket);
    sendRefusal(response, refusal);
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    this.#answering.set(socket, response);
    response.once('close', () => this.#answering.delete(socket));
    if (this.#options.isAnonymous?.(request) === true) {
      this.#ending.add(socket);
      response.setHeader('connection', 'close');
      const cancel = this.#clock.schedule(this.#limits.anonymousTimeoutMs, () => socket.destroy());
      socket.once('close', cancel);
    } else {
      this.#pieces.identified.add(socket);
      this.#silent.free(socket);
      this.#http.free(socket);
      this.#place(socket, this.#http);
    }
    if (hasBody(request)) this.#awaitBody(request, response);
    this.#options.onRequest?.(request, response);
  }

  /** Aborts the request with status 408 if no part of its body arrives for `bodyTimeoutMs`. */
  #awaitBody(request: IncomingMessage, response: ServerResponse): void {
    const { answerTimeoutMs, bodyTimeoutMs } = this.#limits;
    const { socket } = request;
    const stopped = (): void => {
      socket.setTimeout(answerTimeoutMs);
      if (request.complete) return;
      this.#invalidRequests += 1;
      if (response.headersSent) return void socket.destroy();
      const message = `no part of the request's body has arrived for ${bodyTimeoutMs} ms`;
      sendRefusal(response, { status: 408, code: 'TIMEOUT', message });
    };
    // Node.js emits `timeout` on the response when the socket has been idle for `bodyTimeoutMs`.
    socket.setTimeout(bodyTimeoutMs);
    response.once('timeout', stopped);
    request.once('end', () => {
      response.off('timeout', stopped);
      socket.setTimeout(answerTimeoutMs);
    });
  }

  #notHere(): HttpRefusal | null {
    if (this.#options.onRequest !== undefined) return null;
    const message = `this port speaks ${this.#options.subprotocol} over WebSocket only; clients and commands use the client port`;
    return { status: 426, code: 'PROTOCOL_MISMATCH', message };
  }

  /**
   * Refuses a pipelined request, that is, one sent before the previous response was complete. Responses are created
   * immediately but sent in order, so a client that never reads could otherwise pile up hundreds of them in memory.
   */
  #pipelined({ socket }: IncomingMessage): HttpRefusal | null {
    if (!this.#answering.has(socket)) return null;
    const message = 'send one request at a time on a connection: the previous one is not answered yet';
    return { status: 429, code: 'OVERLOADED', message };
  }

  /** Refuses a chunked body without credentials. Its chunks can be single bytes, and each costs as much as a large one. */
  #unmeasured(request: IncomingMessage): HttpRefusal | null {
    if (!isChunked(request) || this.#options.isAnonymous?.(request) !== true) return null;
    const message = 'a request without a certificate or token needs a Content-Length';
    return { status: 411, code: 'INVALID_ARGUMENT', message };
  }

  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    if (!isForWebSocket(request)) {
      return whenAnswered(socket, this.#answering.get(socket), () => {
        goOnInHttp(this.#server, request, socket, head);
      });
    }
    const refusal =
      refuseTwoHosts(request.rawHeaders) ??
      refuseUpgrade(request.headers, this.#options) ??
      this.#options.refuse?.(request, 'webSocket') ??
      this.#full();
    if (refusal === null) {
      this.#upgrader.handleUpgrade(request, socket, head, (webSocket) => this.#opened(webSocket, request));
      return;
    }
    this.#refused += 1;
    // If a browser fails authentication, accept its WebSocket and then close it with the reason. A web page can read a
    // close reason, but not the HTTP status of a refused upgrade.
    if (refusal.status === 401 && request.headers.origin !== undefined) {
      return this.#upgrader.handleUpgrade(request, socket, head, (webSocket) =>
        this.#webSockets.turnAway(webSocket, socket, refusal),
      );
    }
    socket.on('error', () => socket.destroy());
    socket.once('finish', () => socket.destroy());
    socket.end(rawRefusal(refusal));
  }

  #full(): HttpRefusal | null {
    if (this.#closing !== null)
      return { status: 503, code: 'OVERLOADED', message: 'this node is stopping; use another node' };
    if (this.#webSockets.size < this.#webSocketsMax) return null;
    this.#webSocketsOverLimit += 1;
    const limit = this.#webSocketsMax < this.#options.connectionsMax ? 'open files' : 'connectionsMax';
    const message = `this node has ${this.#webSocketsMax} connections, its limit (${limit}); use another node`;
    return { status: 503, code: 'OVERLOADED', message };
  }

  #opened(webSocket: WebSocket, request: IncomingMessage): void {
    const { socket } = request;
    this.#pieces.identified.add(socket);
    if (this.#http.free(socket)) this.#place(socket, this.#silent);
    this.#webSockets.add(webSocket, request, () => this.#silent.free(socket));
    tellUnfinished(webSocket, socket);
    this.#options.onConnection(webSocket, request);
  }

  #refusalOf(request: AnyRequest): HttpRefusal | null {
    const refusal =
      refuseRequest(request.headers, this.#options, request.method) ??
      this.#options.refuse?.(request, 'answer') ??
      null;
    if (refusal !== null) this.#refused += 1;
    else if (!this.#pieces.identified.has(request.socket) && this.#options.isAnonymous?.(request) !== true)
      this.#pieces.identified.add(request.socket);
    return refusal;
  }

  #serveHttp2(socket: Socket): void {
    this.#silent.free(socket);
    this.#place(socket, this.#http);
    this.#options.onHttp2?.(socket, {
      refusalOf: (request) => this.#refusalOf(request),
      follow: (request, end) => this.#calls.add(request, end),
    });
  }

  #notHttp(error: Error, socket: Duplex): void {
    // The connection closes after the response to its last request.
    if (this.#ending.has(socket) && isParseError(error) && !socket.readableEnded) return;
    // Over TLS, HTTP/2 must be negotiated (RFC 9113, section 3.3). `detach` would also end the TLS layer.
    const sent = this.#options.tls === undefined ? sentAsHttp2(error) : null;
    if (this.#options.onHttp2 !== undefined && sent !== null && socket instanceof Socket) {
      detach(socket, sent);
      socket.once('close', () => this.#http.free(socket));
      return this.#serveHttp2(socket);
    }
    this.#invalidRequests += 1;
    if (!socket.writable) {
      socket.destroy();
      return;
    }
    const status = 'code' in error ? (PARSER_STATUS[String(error.code)] ?? 400) : 400;
    const message = STATUS_CODES[status] ?? 'Bad Request';
    socket.once('finish', () => socket.destroy());
    socket.end(rawRefusal({ status, code: status === 408 ? 'TIMEOUT' : 'FRAME_INVALID', message }));
  }
}

function hasBody(request: IncomingMessage): boolean {
  return isChunked(request) || Number(request.headers['content-length'] ?? 0) > 0;
}

const UNKNOWN_EXPECTATION: HttpRefusal = {
  status: 417,
  code: 'INVALID_ARGUMENT',
  message: 'the only known value of the Expect header is 100-continue',
};

const PARSER_STATUS: Readonly<Record<string, number>> = {
  HPE_HEADER_OVERFLOW: 431,
  ERR_HTTP_REQUEST_TIMEOUT: 408,
};
