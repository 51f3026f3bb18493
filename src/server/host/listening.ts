/** The interface between a node and the listeners of its client port and its peer port. */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';

import type { OpenConnection } from '../../api/connection.ts';
import type { KvClient } from '../../api/local-client.ts';
import type { Cancel } from '../../base/clock.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import type { ClientPrincipal } from '../../kv/contract/principal.ts';
import type { CertificateCheckResult, FrameSocket, HttpRejection, Listener } from '../../transport/index.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';

/** The sender of a request. `address` is its IP address, even behind a trusted proxy. */
export interface Caller {
  readonly principal: ClientPrincipal;
  /** See kv/access/credentials.ts; '' without a login. */
  readonly credential: string;
  readonly address: string;
}

/** A login token whose signature is right. The ids are hashes, from which the token cannot be made. */
export interface VerifiedLogin {
  readonly id: bigint;
  readonly user: string;
  readonly userId: bigint;
  readonly passwordHash: string;
  /** The expiry in the token itself, in milliseconds since 1970. */
  readonly expiresAtMs: number;
}

export interface ClientIdentity extends Caller {
  /** When open connections and streams end, in milliseconds since 1970. */
  readonly validUntilMs: number;
  /** The login token, which an open connection or stream keeps valid. */
  readonly login?: VerifiedLogin;
}

/** What a request has brought, apart from a password. */
export interface PresentedCredentials {
  readonly certificate: CertificateCheckResult;
  readonly token: string | null;
  /**
   * True for a request of `quorate init` to a node without rules. A node's certificate then counts as root.
   */
  readonly isBootstrapping?: boolean;
  readonly address: string;
}

/** The sender of a password. */
export interface LoginClient {
  readonly address: string;
  /** The same object for all requests of one connection. */
  readonly connection: object;
  /** Whether the client has disconnected, or has cancelled the request. */
  readonly hasLeft: () => boolean;
}

export type CredentialKind = 'none' | 'certificate' | 'token' | 'password';

/** What the ports need to know their clients. authentication/authenticator.ts implements it. */
export interface AuthenticationService {
  readonly access: {
    readonly state: AccessState | null;
    readonly source: 'none' | 'corrupt file' | 'file' | 'runtime';
    readonly needsLogin: boolean;
    subscribe(listener: () => void): Cancel;
  };
  readonly failures: {
    record(credential: CredentialKind, address: string, message: string): void;
    recordUnknownName(message: string): void;
    logSummary(): void;
  };
  identify(presented: PresentedCredentials): ClientIdentity | string;
  identifyPassword(name: string, password: string, client: LoginClient): Promise<ClientIdentity | null>;
  isStillValid(identity: ClientIdentity): boolean;
  /**
   * Counts a request, new or still open, as a use of its credential. Returns when it must be checked again.
   */
  keepOpen(identity: ClientIdentity): number;
  /** Tells the other nodes which login tokens are in use. Call it about once a second. */
  renewLogins(): Promise<void>;
}

/** Authenticates an HTTP/2 (gRPC) call by its headers. Returns its sender, or the rejection. */
export type AuthenticateCall = (headers: IncomingHttpHeaders) => HttpRejection | AuthenticatedCall;

export interface AuthenticatedCall {
  readonly caller: Caller;
  /**
   * Watches the sender's credentials during a long call: `end` is called when they expire or are revoked.
   * Returns a function that stops watching, to be called when the call ends normally. Undefined if the call
   * has no credentials.
   */
  readonly follow: ((end: () => void) => () => void) | undefined;
}

/** The sender of a peer connection, whose certificate is from the CA for peers and allows `server auth`. */
export interface AuthenticatedPeer {
  readonly name: string;
  /** Whether `quorate certs` has made the certificate for a node. */
  readonly isMarkedAsNode: boolean;
}

/** Callbacks for accepted connections and requests. */
export interface ListenerHandlers {
  onClient(socket: FrameSocket, caller: Caller): void;
  /**
   * Called for a new peer connection. `certified` is the node that the peer's certificate names; missing
   * without TLS.
   */
  onPeer(socket: FrameSocket, certified?: AuthenticatedPeer): void;
  onHttp(request: IncomingMessage, response: ServerResponse, caller: Caller): void;
  /** Called for each request on the metrics port. */
  readonly onMetricsRequest?: (response: ServerResponse) => void;
  /**
   * Called for a connection that speaks HTTP/2, which only etcd's gRPC clients do. `owner` is the principal
   * that the connection itself identifies: by its certificate, or where no login is needed by its address.
   * null if its calls need tokens.
   */
  readonly onHttp2?: (socket: Socket, authenticate: AuthenticateCall, owner: ClientPrincipal | null) => void;
  /**
   * Returns true if web pages of this origin may read over HTTP. This allows neither writes nor WebSockets.
   */
  isOriginAllowed(origin: string): boolean;
  /** Returns true for the console of a member, whose page may do all that its user may. */
  readonly isConsole?: (origin: string, host: string | undefined) => boolean;
}

/**
 * Adds what the etcd and HTTP adapters use. The simulator, which has no HTTP server, runs the adapters on it.
 */
export interface NodeHandlers extends ListenerHandlers {
  readonly connect: OpenConnection;
  httpClient(caller: Caller, response: EventEmitter): KvClient;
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
