/** The interface between a node and the listeners of its client port and its peer port. */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import type { OpenConnection } from '../../api/connection.ts';
import type { KvClient } from '../../api/local-client.ts';
import type { ClientPrincipal } from '../../kv/contract/principal.ts';
import type { FrameSocket, HttpRejection, Listener } from '../../transport/index.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';

/** Authenticates an HTTP/2 (gRPC) call by its headers. Returns its sender, or the rejection. */
export type AuthenticateCall = (headers: IncomingHttpHeaders) => HttpRejection | AuthenticatedCall;

export interface AuthenticatedCall {
  readonly principal: ClientPrincipal;
  readonly address: string;
  /**
   * Watches the sender's credentials during a long call: `end` is called when they expire or are revoked. Returns a
   * function that stops watching, to be called when the call ends normally. Undefined without TLS, where
   * there are no credentials.
   */
  readonly follow: ((end: () => void) => () => void) | undefined;
}

/**
 * Callbacks for accepted connections and requests. `address` is the client's IP address, even behind a trusted proxy.
 */
export interface ListenerHandlers {
  onClient(socket: FrameSocket, principal: ClientPrincipal, address: string): void;
  /**
   * Called for a new peer connection. `certified` is the node that the peer's certificate names; missing without TLS.
   */
  onPeer(socket: FrameSocket, certified?: string): void;
  onHttp(
    request: IncomingMessage,
    response: ServerResponse,
    principal: ClientPrincipal,
    address: string,
  ): void;
  /**
   * Called for a connection that speaks HTTP/2, which only etcd's gRPC clients do. `owner` is the principal that the
   * connection itself identifies: by its certificate, or without TLS by its address. null if its calls need tokens.
   */
  readonly onHttp2?: (socket: Socket, authenticate: AuthenticateCall, owner: ClientPrincipal | null) => void;
  /** Returns true if web pages of this origin may read over HTTP. This allows neither writes nor WebSockets. */
  isOriginAllowed(origin: string): boolean;
}

/** Adds what the etcd and HTTP adapters use. The simulator, which has no HTTP server, runs the adapters on it. */
export interface NodeHandlers extends ListenerHandlers {
  readonly connect: OpenConnection;
  httpClient(principal: ClientPrincipal, address: string, response: EventEmitter): KvClient;
}

export interface BoundPort {
  readonly address: Endpoint;
  close(): Promise<void>;
}

/** The limits of a port whose connections use file descriptors. A simulated port has none. */
export type PortLimits = Pick<Listener, 'limitDescriptors' | 'stats'>;

export interface BoundListeners {
  readonly client: BoundPort & Partial<PortLimits>;
  readonly peer: BoundPort;
}

export function hasLimits(port: Partial<PortLimits>): port is PortLimits {
  return port.limitDescriptors !== undefined && port.stats !== undefined;
}

/** Closes both ports at the same time, so that their timeouts do not add up. */
export async function closePorts({ client, peer }: BoundListeners): Promise<void> {
  await Promise.all([client.close(), peer.close()]);
}
