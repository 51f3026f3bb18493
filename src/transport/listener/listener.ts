/**
 * Serves HTTP requests and WebSocket connections on one TCP port. Each node has two listeners: one for
 * clients and one for other nodes. A listener limits the memory and file descriptors that unauthenticated
 * clients can use.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Server as SecureServer } from 'node:https';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';

import type { Clock } from '../../base/clock.ts';
import { systemClock } from '../../base/system-clock.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import { isChunked, isParseError, stopParserAfterLastRequest } from '../node-internals/http-parser.ts';
import {
  detachFromHttpServer,
  extractHttp2Preface,
  selectAlpnProtocol,
} from '../node-internals/http2-preface.ts';
import { serverTlsOptions, type TlsKeys } from '../sockets/tls-keys.ts';
import { socketLimits } from '../sockets/websocket-options.ts';
import { bindError } from './bind-error.ts';
import { ConnectionLimit } from './connection-limit.ts';
import type { HttpRejection } from './header-checks.ts';
import {
  checkHostPresent,
  checkRequestHeaders,
  checkSingleHost,
  checkUpgradeHeaders,
} from './header-checks.ts';
import type { AnyRequest, ListenerLimits, ListenerOptions, ListenerStats } from './listener-options.ts';
import { LISTENER_LIMITS } from './listener-options.ts';
import { OpenHttp2Requests } from './open-http2-requests.ts';
import { OpenWebSockets } from './open-websockets.ts';
import { trackPartialMessages } from './partial-messages.ts';
import { formatRawRejection, parserRejection, sendRejection, UNKNOWN_EXPECTATION } from './rejections.ts';
import { createSecureServer } from './secure-server.ts';
import { SmallChunkGuard } from './small-chunk-guard.ts';

const CLOSE_TIMEOUT_MS = 1_000;
/**
 * The grace period during which a new connection is protected from eviction on a full port
 * (connection-limit.ts). It is long enough for a TLS handshake while about a hundred other handshakes are in
 * progress.
 */
const EVICTION_GRACE_MS = 1_000;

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
  readonly #webSockets: OpenWebSockets;
  /** Connections that have sent neither a first frame nor a request, apart from one without credentials. */
  readonly #pending: ConnectionLimit;
  /** The HTTP connections that have sent a request, least recently used first. */
  readonly #http: ConnectionLimit;
  /** Maps each connection to the response that is still being sent on it, if any. */
  readonly #activeResponses = new WeakMap<Duplex, ServerResponse>();
  /** The unfinished responses for which a later request on the same connection is already waiting. */
  readonly #awaited = new WeakSet<ServerResponse>();
  /** The connections that serve no further request, because one was rejected or had no credentials. */
  readonly #ending = new WeakSet<Duplex>();
  /** The connections on which a request waits for `ListenerOptions.prepare`. */
  readonly #preparing = new WeakSet<Duplex>();
  readonly #recheck: ListenerOptions['recheck'];
  readonly #chunkGuard: SmallChunkGuard;
  readonly #calls: OpenHttp2Requests;
  #address: Endpoint | null = null;
  /**
   * The file descriptors for connections that have sent something. WebSockets and HTTP connections share
   * them.
   */
  #maxEstablished = Number.POSITIVE_INFINITY;
  #maxWebSockets: number;
  #displaced = 0;
  #webSocketsOverLimit = 0;
  #rejected = 0;
  #invalidRequests = 0;
  #closing: Promise<void> | null = null;

  constructor(options: ListenerOptions) {
    this.#options = options;
    this.#limits = { ...LISTENER_LIMITS, ...options.limits };
    this.#clock = options.clock ?? systemClock;
    this.#recheck = options.recheck ?? options.reject;
    this.#webSockets = new OpenWebSockets(this.#clock, this.#limits, this.#recheck);
    this.#pending = new ConnectionLimit(this.#limits.maxPendingConnections, this.#clock, EVICTION_GRACE_MS);
    this.#http = new ConnectionLimit(options.maxConnections, this.#clock, 0);
    this.#maxWebSockets = options.maxConnections;
    this.#calls = new OpenHttp2Requests(
      this.#clock,
      (request) => this.#recheck?.(request, 'response') ?? null,
    );
    this.#chunkGuard = new SmallChunkGuard({
      clock: this.#clock,
      isForNodes: options.onRequest === undefined,
      httpConnections: () => [...this.#http.all(), ...this.#pending.all()],
      isResponsePending: (socket) => this.#activeResponses.get(socket)?.headersSent === false,
      onClose: () => {
        this.#invalidRequests += 1;
      },
    });
    this.#upgrader = new WebSocketServer({
      ...socketLimits(options.maxFrameBytes),
      noServer: true,
      clientTracking: false,
      handleProtocols: () => options.subprotocol,
    });
    this.#server = this.#createServer();
  }

  #createServer(): Server | SecureServer {
    const { tls } = this.#options;
    const { maxHeaderBytes, headersTimeoutMs, requestTimeoutMs } = this.#limits;
    const options = {
      maxHeaderSize: maxHeaderBytes,
      headersTimeout: headersTimeoutMs,
      // Limits the time for receiving a whole request. `#armBodyTimeout` aborts a request sooner if its body
      // stalls.
      requestTimeout: requestTimeoutMs,
      keepAliveTimeout: this.#limits.idleTimeoutMs,
      // How often Node.js looks for requests that are too slow. The default is 30 s.
      connectionsCheckingInterval: Math.ceil(headersTimeoutMs / 5),
      noDelay: true,
      // Node.js would reject such a request itself, and go on parsing the connection.
      requireHostHeader: false,
      // Java's HTTP client and `curl --http2` offer another protocol, which a server may ignore (RFC 9110,
      // section 7.8).
      shouldUpgradeCallback: ({ headers }: IncomingMessage) => headers.upgrade?.toLowerCase() === 'websocket',
    };
    const server =
      tls === undefined
        ? createServer(options)
        : createSecureServer(
            {
              ...options,
              ...serverTlsOptions(tls),
              ...(this.#options.onHttp2 === undefined ? {} : { ALPNCallback: selectAlpnProtocol }),
            },
            { clock: this.#clock, handshakeTimeoutMs: this.#limits.tlsHandshakeTimeoutMs },
            {
              onSecured: (socket, before) => {
                if (this.#pending.remove(before)) this.#onConnection(socket);
                this.#chunkGuard.monitorTlsRecords(socket);
              },
              onHttp2: (socket) => this.#serveHttp2(socket),
              onHandshakeError: () => {
                this.#invalidRequests += 1;
              },
            },
          );
    server.timeout = this.#limits.responseTimeoutMs;
    server.on('connection', (socket: Socket) => this.#onConnection(socket));
    server.on(tls === undefined ? 'connection' : 'secureConnection', (socket: Socket) => {
      stopParserAfterLastRequest(socket, () => this.#ending.has(socket) || socket.destroyed);
      this.#chunkGuard.monitorHttpParser(socket);
    });
    server.on('checkExpectation', (request, response) =>
      this.#rejectRequest(request, response, UNKNOWN_EXPECTATION),
    );
    server.on('request', (request, response) =>
      this.#whenPrepared(request, () => this.#onRequest(request, response)),
    );
    server.on('upgrade', (request, socket, head) =>
      this.#whenPrepared(request, () => this.#onUpgradeRequest(request, socket, head)),
    );
    server.on('clientError', (error, socket) => this.#onClientError(error, socket));
    return server;
  }

  async open(): Promise<void> {
    const { host, port } = this.#options;
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', (error) => reject(bindError({ host, port }, error)));
      this.#server.listen({ host, port }, resolve);
    });
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') {
      throw new Error('the listener is bound but has no TCP address');
    }
    this.#address = { host: bound.address, port: bound.port };
    // Once the port is open, server errors come from accept(2), for example when file descriptors run out.
    // Such an error affects only one incoming connection, so count it and keep listening.
    this.#server.removeAllListeners('error').on('error', () => {
      this.#rejected += 1;
    });
  }

  /**
   * Uses `keys` for new TLS connections, and closes the open connections whose credentials are no longer
   * accepted.
   */
  updateTlsKeys(keys: TlsKeys): void {
    const { tls } = this.#options;
    if (tls !== undefined && 'setSecureContext' in this.#server) {
      this.#server.setSecureContext(serverTlsOptions({ ...tls, keys }));
    }
    this.recheckCredentials();
  }

  /** Closes the open requests and connections whose credentials are no longer accepted. */
  recheckCredentials(): void {
    for (const socket of this.#http.all()) {
      const request = this.#activeResponses.get(socket)?.req;
      if (request !== undefined && this.#recheck?.(request, 'response')) socket.destroy();
    }
    this.#webSockets.recheckCredentials();
    this.#calls.recheckCredentials();
  }

  /**
   * Limits the file descriptors of all connections together, and closes the connections beyond that. Up to an
   * eighth is kept for new connections and an eighth for HTTP, so that a port full of WebSockets still
   * responds to health checks.
   */
  limitDescriptors(max: number): void {
    const eighth = Math.ceil(max / 8);
    const maxSilent = Math.min(this.#limits.maxPendingConnections, eighth);
    this.#maxEstablished = max - maxSilent;
    this.#maxWebSockets = Math.min(this.#options.maxConnections, this.#maxEstablished - eighth);
    if (this.#webSockets.size > this.#maxWebSockets) {
      this.#webSocketsOverLimit += this.#webSockets.size - this.#maxWebSockets;
      this.#webSockets.terminateOldest(this.#maxWebSockets);
    }
    this.#resizeAndEvict(this.#pending, maxSilent);
    this.#resizeHttpLimit();
  }

  /** Gives HTTP connections the file descriptors that WebSockets do not use. */
  #resizeHttpLimit(): void {
    const left = this.#maxEstablished - Math.min(this.#webSockets.size, this.#maxWebSockets);
    this.#resizeAndEvict(this.#http, Math.min(this.#options.maxConnections, left));
  }

  #resizeAndEvict(limit: ConnectionLimit, max: number): void {
    for (const socket of limit.resize(max)) {
      this.#displaced += 1;
      socket.destroy();
    }
  }

  /**
   * The bound address, including the actual port number. Throws before `open`; remains available after
   * `close`.
   */
  get address(): Endpoint {
    if (this.#address === null) throw new Error('the listener is not open');
    return this.#address;
  }

  stats(): ListenerStats {
    return {
      webSockets: this.#webSockets.size,
      maxWebSockets: this.#maxWebSockets,
      overLimit: this.#displaced + this.#webSocketsOverLimit,
      http: this.#http.size,
      silent: this.#pending.size,
      displaced: this.#displaced,
      rejected: this.#rejected,
      invalidRequests: this.#invalidRequests,
      ...this.#webSockets.stats,
    };
  }

  /**
   * Stops accepting connections and sends a close frame on every WebSocket. Destroys the connections that are
   * still open after `timeoutMs`.
   */
  close(timeoutMs: number = CLOSE_TIMEOUT_MS): Promise<void> {
    this.#closing ??= this.#close(timeoutMs);
    return this.#closing;
  }

  async #close(timeoutMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    this.#webSockets.closeAll();
    for (const socket of this.#pending.all()) socket.destroy();
    const cancel = this.#clock.schedule(timeoutMs, () => {
      this.#webSockets.terminateOldest();
      this.#server.closeAllConnections();
    });
    await closed;
    cancel();
  }

  #onConnection(socket: Socket): void {
    socket.once('close', () => {
      this.#pending.remove(socket);
      this.#http.remove(socket);
    });
    this.#resizeHttpLimit();
    this.#addAndEvictIfFull(socket, this.#pending);
  }

  #addAndEvictIfFull(socket: Socket, limit: ConnectionLimit): void {
    const displaced = limit.add(socket);
    if (displaced === null) return;
    this.#displaced += 1;
    displaced.destroy();
  }

  #whenPrepared(request: IncomingMessage, handle: () => void): void {
    const { socket } = request;
    // This request was pipelined, and could overtake the one that waits.
    if (this.#preparing.has(socket)) return void socket.destroy();
    const prepared = this.#options.prepare?.(request) ?? null;
    if (prepared === null) return handle();
    // Node.js has removed its own handler from a socket that asks for an upgrade.
    const destroy = (): void => void socket.destroy();
    socket.on('error', destroy);
    this.#preparing.add(socket);
    void prepared.finally(() => {
      this.#preparing.delete(socket);
      if (socket.destroyed) return;
      socket.off('error', destroy);
      handle();
    });
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    const before = this.#activeResponses.get(request.socket);
    // If the previous response on this connection is fully written, wait for its `close` event before
    // handling this request. Over TLS, the client's next request can arrive before that event. The listener
    // would then consider the previous response unfinished, and reject the request as pipelined.
    if (before?.writableEnded === true && !this.#awaited.has(before)) {
      this.#awaited.add(before);
      before.once('close', () => {
        if (!request.socket.destroyed) this.#onRequest(request, response);
      });
      return;
    }
    const rejection =
      checkSingleHost(request.rawHeaders) ??
      checkHostPresent(request.httpVersion, request.headers) ??
      checkRequestHeaders(request.headers, this.#options, request.method, request.url) ??
      this.#checkServesHttp() ??
      this.#options.reject?.(request, 'response') ??
      this.#checkNotPipelined(request) ??
      this.#checkAnonymousChunkedBody(request);
    if (rejection === null) this.#serveHttpRequest(request, response);
    else this.#rejectRequest(request, response, rejection);
  }

  #rejectRequest(request: IncomingMessage, response: ServerResponse, rejection: HttpRejection): void {
    this.#recordRejection(rejection);
    this.#ending.add(request.socket);
    sendRejection(response, rejection);
  }

  #recordRejection({ isUnknownName, message }: HttpRejection): void {
    this.#rejected += 1;
    if (isUnknownName) this.#options.onUnknownName?.(message);
  }

  #serveHttpRequest(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    this.#activeResponses.set(socket, response);
    response.once('close', () => this.#activeResponses.delete(socket));
    if (this.#options.isAnonymous?.(request) === true) {
      this.#ending.add(socket);
      response.setHeader('connection', 'close');
      const cancel = this.#clock.schedule(this.#limits.anonymousTimeoutMs, () => socket.destroy());
      socket.once('close', cancel);
    } else {
      this.#chunkGuard.identified.add(socket);
      this.#pending.remove(socket);
      this.#http.remove(socket);
      this.#addAndEvictIfFull(socket, this.#http);
    }
    if (hasBody(request)) this.#armBodyTimeout(request, response);
    this.#options.onRequest?.(request, response);
  }

  /** Aborts the request with status 408 if no part of its body arrives for `bodyTimeoutMs`. */
  #armBodyTimeout(request: IncomingMessage, response: ServerResponse): void {
    const { responseTimeoutMs, bodyTimeoutMs } = this.#limits;
    const { socket } = request;
    const stopped = (): void => {
      socket.setTimeout(responseTimeoutMs);
      if (request.complete) return;
      this.#invalidRequests += 1;
      if (response.headersSent) return void socket.destroy();
      const message = `request body timed out: no data for ${bodyTimeoutMs} ms`;
      sendRejection(response, { status: 408, code: 'TIMEOUT', message });
    };
    // Node.js emits `timeout` on the response when the socket has been idle for `bodyTimeoutMs`.
    socket.setTimeout(bodyTimeoutMs);
    response.once('timeout', stopped);
    request.once('end', () => {
      response.off('timeout', stopped);
      socket.setTimeout(responseTimeoutMs);
    });
  }

  #checkServesHttp(): HttpRejection | null {
    if (this.#options.onRequest !== undefined) return null;
    const message = `this port accepts only ${this.#options.subprotocol} over WebSocket; clients must use the client port`;
    return { status: 426, code: 'PROTOCOL_MISMATCH', message };
  }

  /**
   * Rejects a pipelined request, that is, one sent before the previous response was complete. Responses are
   * created immediately but sent in order, so a client that never reads could otherwise pile up hundreds of
   * them in memory.
   */
  #checkNotPipelined({ socket }: IncomingMessage): HttpRejection | null {
    if (!this.#activeResponses.has(socket)) return null;
    const message = 'HTTP pipelining is not supported: send one request at a time';
    return { status: 429, code: 'OVERLOADED', message };
  }

  /**
   * Rejects a chunked body without credentials. Its chunks can be single bytes, and each costs as much as a
   * large one.
   */
  #checkAnonymousChunkedBody(request: IncomingMessage): HttpRejection | null {
    if (!isChunked(request) || this.#options.isAnonymous?.(request) !== true) return null;
    const message = 'a request without a certificate or token requires a Content-Length';
    return { status: 411, code: 'INVALID_ARGUMENT', message };
  }

  #onUpgradeRequest(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const rejection =
      checkSingleHost(request.rawHeaders) ??
      checkUpgradeHeaders(request.headers, this.#options) ??
      this.#options.reject?.(request, 'webSocket') ??
      this.#checkWebSocketCapacity();
    if (rejection === null) {
      this.#upgrader.handleUpgrade(request, socket, head, (webSocket) =>
        this.#onWebSocketOpen(webSocket, request),
      );
      return;
    }
    this.#recordRejection(rejection);
    // If a browser fails authentication, accept its WebSocket and then close it with the reason. A web page
    // can read a close reason, but not the HTTP status of a rejected upgrade.
    if (rejection.status === 401 && request.headers.origin !== undefined) {
      return this.#upgrader.handleUpgrade(request, socket, head, (webSocket) =>
        this.#webSockets.rejectAfterUpgrade(webSocket, socket, rejection),
      );
    }
    socket.on('error', () => socket.destroy());
    socket.once('finish', () => socket.destroy());
    socket.end(formatRawRejection(rejection));
  }

  #checkWebSocketCapacity(): HttpRejection | null {
    if (this.#closing !== null) {
      return { status: 503, code: 'OVERLOADED', message: 'this node is stopping; use another node' };
    }
    if (this.#webSockets.size < this.#maxWebSockets) return null;
    this.#webSocketsOverLimit += 1;
    const limit = this.#maxWebSockets < this.#options.maxConnections ? 'open files' : 'maxConnections';
    const message = `this node has reached its limit of ${this.#maxWebSockets} connections (${limit}); use another node`;
    return { status: 503, code: 'OVERLOADED', message };
  }

  #onWebSocketOpen(webSocket: WebSocket, request: IncomingMessage): void {
    const { socket } = request;
    this.#chunkGuard.identified.add(socket);
    if (this.#http.remove(socket)) this.#addAndEvictIfFull(socket, this.#pending);
    this.#webSockets.add(webSocket, request, () => this.#pending.remove(socket));
    this.#options.onConnection(Object.assign(webSocket, { stream: socket }), request);
    if (webSocket.listenerCount('unfinished') > 0) {
      trackPartialMessages(webSocket, socket, socketLimits(this.#options.maxFrameBytes).maxFragments);
    }
  }

  #checkHttp2Request(request: AnyRequest): HttpRejection | null {
    const rejection =
      checkRequestHeaders(request.headers, this.#options, request.method) ??
      this.#options.reject?.(request, 'response') ??
      null;
    if (rejection !== null) {
      this.#rejected += 1;
    } else if (
      !this.#chunkGuard.identified.has(request.socket) &&
      this.#options.isAnonymous?.(request) !== true
    ) {
      this.#chunkGuard.identified.add(request.socket);
    }
    return rejection;
  }

  #serveHttp2(socket: Socket): void {
    this.#pending.remove(socket);
    this.#addAndEvictIfFull(socket, this.#http);
    this.#options.onHttp2?.(socket, {
      checkRequest: (request) => this.#checkHttp2Request(request),
      track: (request, end) => this.#calls.add(request, end),
    });
  }

  #onClientError(error: Error, socket: Duplex): void {
    // The connection closes after the response to its last request.
    if (this.#ending.has(socket) && isParseError(error) && !socket.readableEnded) return;
    // Over TLS, HTTP/2 must be negotiated (RFC 9113, section 3.3). `detachFromHttpServer` would also end the
    // TLS layer.
    const sent = this.#options.tls === undefined ? extractHttp2Preface(error) : null;
    if (this.#options.onHttp2 !== undefined && sent !== null && socket instanceof Socket) {
      detachFromHttpServer(socket, sent);
      socket.once('close', () => this.#http.remove(socket));
      return this.#serveHttp2(socket);
    }
    this.#invalidRequests += 1;
    if (!socket.writable) {
      socket.destroy();
      return;
    }
    socket.once('finish', () => socket.destroy());
    socket.end(formatRawRejection(parserRejection(error)));
  }
}

function hasBody(request: IncomingMessage): boolean {
  return isChunked(request) || Number(request.headers['content-length'] ?? 0) > 0;
}
