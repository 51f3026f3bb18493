/** The options, limits and statistics of a `Listener`, which serves one TCP port. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { SecureVersion } from 'node:tls';

import type { Clock } from '../../base/clock.ts';
import type { FrameSocket } from '../sockets/frame-socket.ts';
import type { TlsKeys } from '../sockets/tls-keys.ts';
import type { HeaderRules, HttpRejection } from './header-checks.ts';

export interface ListenerOptions extends HeaderRules {
  readonly host: string;
  /** 0 selects any free port. */
  readonly port: number;
  readonly maxFrameBytes: number;
  /** The maximum number of WebSocket connections. Further upgrade requests get HTTP status 503. */
  readonly maxConnections: number;
  /**
   * Called with each new WebSocket, before any frame is read. The listener itself handles socket errors and
   * the timeout for the first frame.
   */
  readonly onConnection: (socket: FrameSocket, request: IncomingMessage) => void;
  /** Handles plain HTTP requests. If it is absent, they are rejected with status 426 (Upgrade Required). */
  readonly onRequest?: (request: IncomingMessage, response: ServerResponse) => void;
  /**
   * Takes ownership of a connection that speaks HTTP/2, and must eventually close it. If this handler is
   * absent, such connections are rejected with status 400.
   */
  readonly onHttp2?: (socket: Socket, calls: Http2AccessChecks) => void;
  /** The port's TLS keys and minimum version. If absent, the port is not encrypted. */
  readonly tls?: ListenerTls;
  /**
   * An additional check, such as authentication, for requests that have passed `HeaderRules`. Returns the
   * rejection, or null to accept the request.
   */
  readonly reject?: (request: AnyRequest, wants: 'response' | 'webSocket') => HttpRejection | null;
  /**
   * Like `reject`, for a request or WebSocket that is still open at `recheckCredentials`.
   * @default `reject`
   */
  readonly recheck?: (request: AnyRequest, wants: 'response' | 'webSocket') => HttpRejection | null;
  /**
   * Returns a promise if `reject` cannot check the request immediately, such as one with a password. The
   * promise must not be rejected. Not called for HTTP/2.
   */
  readonly prepare?: (request: AnyRequest) => Promise<void> | null;
  /**
   * Returns true for an HTTP/1.1 request that `reject` has accepted although it has no credentials, such as a
   * health check. Its connection serves no further request, and does not take the place of a client with
   * credentials.
   */
  readonly isAnonymous?: (request: AnyRequest) => boolean;
  /** Called for each HTTP/1.1 request or WebSocket that is rejected for its `Host` or `Origin`. */
  readonly onUnknownName?: (message: string) => void;
  readonly limits?: Partial<ListenerLimits>;
  readonly clock?: Clock;
}

/** The access checks that the HTTP/2 handler must apply to the requests on its connection. */
export interface Http2AccessChecks {
  /** Returns why the request is rejected, or null if it is accepted. Must be called for each request. */
  readonly checkRequest: (request: AnyRequest) => HttpRejection | null;
  /**
   * Registers a long-running request. If the request's credentials stop being accepted, `end` is called to
   * abort it. Returns a function that unregisters the request; call it when the request completes.
   */
  readonly track: (request: AnyRequest, end: () => void) => () => void;
}

/** The fields that HTTP/1.1 and HTTP/2 requests have in common. */
export type AnyRequest = Pick<IncomingMessage, 'headers' | 'socket' | 'url' | 'method'>;

export interface ListenerTls {
  readonly keys: TlsKeys;
  readonly minVersion: SecureVersion;
  /** Whether the handshake fails without a certificate of the CA. @default false */
  readonly demandsCertificate?: boolean;
}

export interface ListenerLimits {
  /**
   * The maximum number of connections that have not yet sent a request or a WebSocket frame. Beyond the
   * limit, one of these connections is closed (connection-limit.ts).
   */
  readonly maxPendingConnections: number;
  /**
   * How long the headers of a request may take from their first byte. The wait for that byte has the same
   * timeout.
   */
  readonly headersTimeoutMs: number;
  /**
   * How long a TLS handshake may take. After a failed connection, Python's gRPC library does one step of the
   * handshake every 5 s, so with a short timeout it would never connect again.
   */
  readonly tlsHandshakeTimeoutMs: number;
  /** How long a whole request may take to arrive, even if its bytes keep coming. */
  readonly requestTimeoutMs: number;
  /** The longest allowed pause while the body of a request is being received. */
  readonly bodyTimeoutMs: number;
  /** A client that reads nothing of its response for this long is disconnected. */
  readonly responseTimeoutMs: number;
  /** How long an HTTP/1.1 connection stays open between two requests. */
  readonly idleTimeoutMs: number;
  /** How long a request without credentials may take, from its headers to the end of its response. */
  readonly anonymousTimeoutMs: number;
  readonly firstFrameTimeoutMs: number;
  readonly maxHeaderBytes: number;
}

export const LISTENER_LIMITS: ListenerLimits = {
  maxPendingConnections: 64,
  headersTimeoutMs: 5_000,
  tlsHandshakeTimeoutMs: 20_000,
  requestTimeoutMs: 300_000,
  bodyTimeoutMs: 5_000,
  // The timeout for a client that stops reading is long on purpose. The kernel buffers several megabytes, so
  // a client that reads 50 KB per second may appear to make no progress for minutes.
  responseTimeoutMs: 300_000,
  // A load balancer must be the one that closes an idle connection, or it may send a request into a closing
  // one. nginx and AWS keep idle connections for 60 s, Go for 90 s, and Caddy for 120 s.
  idleTimeoutMs: 130_000,
  anonymousTimeoutMs: 10_000,
  firstFrameTimeoutMs: 5_000,
  maxHeaderBytes: 16 * 1024,
};

export interface ListenerStats {
  readonly webSockets: number;
  /** The current limit of WebSockets: `maxConnections`, or less if the port has too few file descriptors. */
  readonly maxWebSockets: number;
  /** The number of connections that were closed or rejected because the port was at one of its limits. */
  readonly overLimit: number;
  readonly http: number;
  readonly silent: number;
  /** The number of connections that were closed to make room for new ones. */
  readonly displaced: number;
  /** Requests that were rejected for their `Host`, `Origin` or subprotocol, or because the port was full. */
  readonly rejected: number;
  /** Requests that were not HTTP, too slow or too large. */
  readonly invalidRequests: number;
  /**
   * The number of frames that violated the WebSocket protocol or its limits. Such a frame closes its
   * connection.
   */
  readonly invalidFrames: number;
  readonly firstFrameTimeouts: number;
}
