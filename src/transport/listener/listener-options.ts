/** The options and counters of a port. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { SecureVersion } from 'node:tls';
import type { AdmissionRules, HttpRefusal } from './admission.ts';
import type { Clock } from '../sockets/clock.ts';
import type { FrameSocket } from '../sockets/frame-socket.ts';
import type { Keys } from '../sockets/keys.ts';

export interface ListenerOptions extends AdmissionRules {
  readonly host: string;
  /** 0 selects any free port. */
  readonly port: number;
  readonly frameBytesMax: number;
  /** The limit for WebSocket connections. Further ones get 503. */
  readonly connectionsMax: number;
  /**
   * Called with each new WebSocket, before any frame is read. The listener itself handles socket errors and the timeout
   * for the first frame.
   */
  readonly onConnection: (socket: FrameSocket, request: IncomingMessage) => void;
  /** Handles HTTP requests. Without it every request gets 426. */
  readonly onRequest?: (request: IncomingMessage, response: ServerResponse) => void;
  /**
   * Takes over a connection that speaks HTTP/2, and closes it. Without this function such connections get 400.
   */
  readonly onHttp2?: (socket: Socket, calls: CallRules) => void;
  /** The port's TLS keys and minimum version. If absent, the port is not encrypted. */
  readonly tls?: PortTls;
  /**
   * A further check, such as of credentials, for requests that have passed `AdmissionRules`. Returns null to accept.
   */
  readonly refuse?: (request: AnyRequest, wants: 'answer' | 'webSocket') => HttpRefusal | null;
  readonly limits?: Partial<ListenerLimits>;
  readonly clock?: Clock;
}

/** The rules for the requests of an HTTP/2 connection. */
export interface CallRules {
  /** Must be called for each request. Returns why it is refused, or null if it is accepted. */
  readonly refusalOf: (request: AnyRequest) => HttpRefusal | null;
  /**
   * Registers a request that may outlive its credentials. `end` is called if they stop being accepted. Returns a
   * function to call when the request ends normally.
   */
  readonly follow: (request: AnyRequest, end: () => void) => () => void;
}

/** What is known of a request over HTTP/1.1 or HTTP/2. */
export type AnyRequest = Pick<IncomingMessage, 'headers' | 'socket' | 'url' | 'method'>;

export interface PortTls {
  readonly keys: Keys;
  readonly minVersion: SecureVersion;
}

export interface ListenerLimits {
  /**
   * The limit for connections that have sent neither a request nor a first frame. Beyond it, one of them is closed
   * (connection-limit.ts).
   */
  readonly silentMax: number;
  /** How long the headers of a request may take to arrive. The TLS handshake has the same timeout. */
  readonly headersTimeoutMs: number;
  /** How long a whole request may take to arrive, even if its bytes keep coming. */
  readonly requestTimeoutMs: number;
  /** How long a request's body may make no progress. */
  readonly bodyTimeoutMs: number;
  /** A client that reads nothing of its response for this long is disconnected. */
  readonly answerTimeoutMs: number;
  readonly firstFrameTimeoutMs: number;
  readonly headerBytesMax: number;
}

export const LISTENER_LIMITS: ListenerLimits = {
  silentMax: 64,
  headersTimeoutMs: 5_000,
  requestTimeoutMs: 300_000,
  bodyTimeoutMs: 5_000,
  // This timeout is long because the kernel buffers several megabytes, so a client that reads 50 KB a second may show
  // no progress for minutes.
  answerTimeoutMs: 300_000,
  firstFrameTimeoutMs: 5_000,
  headerBytesMax: 16 * 1024,
};

export interface ListenerStats {
  readonly webSockets: number;
  readonly silent: number;
  /** The number of connections that were closed to make room for new ones. */
  readonly displaced: number;
  /** Requests that were refused for their `Host`, `Origin` or subprotocol, or because the port was full. */
  readonly refused: number;
  /** Requests that were not HTTP, too slow or too large. */
  readonly invalidRequests: number;
  /** Frames that violate the WebSocket protocol or its limits. Each closed its connection. */
  readonly invalidFrames: number;
  readonly firstFrameTimeouts: number;
}
