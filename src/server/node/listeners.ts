/** The two ports of a node: one for clients and HTTP, one for other nodes. */
import type { IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import { listen, systemClock } from '../../transport/index.ts';
import type { AnyRequest, Clock, ListenerOptions } from '../../transport/index.ts';
import { maxClientFrameBytes, maxPeerFrameBytes } from '../../wire/defaults.ts';
import { CLIENT_SUBPROTOCOL, PEER_SUBPROTOCOL } from '../../wire/versions.ts';
import type { Authenticator } from '../access/authenticator.ts';
import { PrincipalResolver } from '../access/principals.ts';
import { rejectExposedPorts } from '../config/resolve.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { ListenerHandlers, BoundListeners, AuthenticateCall } from '../host/listening.ts';

/**
 * Opens the client port and the peer port. `access` is null without TLS; then every process that reaches the ports has
 * full access.
 */
export async function bindPorts(
  settings: NodeSettings,
  handlers: ListenerHandlers,
  access: Authenticator | null = null,
  clock: Clock = systemClock,
): Promise<BoundListeners> {
  // Check again that no port is exposed without protection. A program that embeds the node may have changed the
  // settings since they were validated.
  if (access === null) rejectExposedPorts(settings);
  const principals = new PrincipalResolver(access, settings.trustedProxies ?? []);
  const isAnonymous = (request: Pick<AnyRequest, 'socket' | 'headers'>): boolean =>
    access?.principalOf(request) === null;
  const client = await listen({
    ...clientPortOptions(settings, handlers),
    ...tlsOptions(access, 'client'),
    ...(access === null ? {} : { reject: createClientAuthenticator(access, principals), isAnonymous }),
    onConnection: (socket, request) =>
      handlers.onClient(socket, principals.resolve(request), principals.addressOf(request)),
    onRequest: (request, response) =>
      handlers.onHttp(request, response, principals.resolve(request), principals.addressOf(request)),
    onHttp2: (socket, calls) => {
      const authenticate: AuthenticateCall = (headers) => {
        const request = grpcCallToRequest(socket, headers);
        return (
          calls.checkRequest(request) ?? {
            principal: principals.resolve(request),
            address: principals.addressOf(request),
            follow: access === null ? undefined : (end) => calls.track(request, end),
          }
        );
      };
      const connection = { socket, headers: {} };
      handlers.onHttp2?.(
        socket,
        authenticate,
        isAnonymous(connection) ? null : principals.resolve(connection),
      );
    },
  });
  try {
    const peer = await listen({
      ...peerPortOptions(settings),
      ...tlsOptions(access, 'peer'),
      onConnection: (socket, request) => handlers.onPeer(socket, access?.peerNameOf(request)),
    });
    if (access === null) return { client, peer };
    access.watch(clock, () => {
      client.updateTlsKeys(access.keys);
      peer.updateTlsKeys(access.keys);
    });
    const close = async (): Promise<void> => {
      access.stop();
      await peer.close();
    };
    return { client, peer: { address: peer.address, close } };
  } catch (error) {
    await client.close();
    throw error;
  }
}

/**
 * Presents a gRPC call of an etcd client as an HTTP request, with its `token` header as a bearer token. `headers` is
 * modified in place, because copying it would double the cost of this function.
 */
function grpcCallToRequest(socket: Socket, headers: IncomingHttpHeaders): AnyRequest {
  const { ':authority': host, ':path': url, token } = headers;
  if (token !== undefined) headers.authorization = `Bearer ${String(token)}`;
  return { socket, url, method: 'POST', headers: Object.assign(headers, { host }) };
}

/**
 * Returns the function that checks a client's credentials. The listener calls it for each new request, and again for
 * open connections after credentials were renewed or revoked.
 */
function createClientAuthenticator(
  access: Authenticator,
  principals: PrincipalResolver,
): NonNullable<ListenerOptions['reject']> {
  return (request, wants) => {
    const rejection = access.checkClient(request, wants);
    if (rejection !== null || !principals.hasChanged(request)) return rejection;
    const message = 'the certificate or token with which this connection began is no longer valid';
    return { status: 401, code: 'UNAUTHENTICATED', message };
  };
}

function clientPortOptions(
  settings: NodeSettings,
  handlers: ListenerHandlers,
): Omit<ListenerOptions, 'onConnection'> {
  const { allowedOrigins, limits, clientListen, clientAdvertise } = settings;
  return {
    ...clientListen,
    subprotocol: CLIENT_SUBPROTOCOL,
    allowedOrigins,
    allowedHosts: [...allowedHosts(settings), clientAdvertise.host],
    maxFrameBytes: maxClientFrameBytes(limits.maxRequestBytes),
    maxConnections: limits.maxConnections,
    limits: { maxPendingConnections: MAX_CLIENT_HANDSHAKES },
    mayRead: (origin) => handlers.isOriginAllowed(origin),
  };
}

function peerPortOptions(settings: NodeSettings): Omit<ListenerOptions, 'onConnection'> {
  return {
    ...settings.peerListen,
    subprotocol: PEER_SUBPROTOCOL,
    allowedOrigins: [],
    allowedHosts: allowedHosts(settings),
    maxFrameBytes: maxPeerFrameBytes(settings.limits.maxRequestBytes),
    maxConnections: MAX_PEER_CONNECTIONS,
  };
}

/**
 * Returns the names that a `Host` header may contain, as a defence against DNS rebinding. The peers' host names are
 * safe to allow: they point to nodes of this cluster, so an attacker cannot serve a web page under them.
 */
function allowedHosts(settings: NodeSettings): readonly string[] {
  return [...settings.allowedHosts, ...settings.peers.map(({ address }) => address.host)];
}

function tlsOptions(
  access: Authenticator | null,
  port: 'client' | 'peer',
): Pick<ListenerOptions, 'tls' | 'reject' | 'limits' | 'isOwnHost'> {
  if (access === null) return {};
  const { keys } = access;
  const isOwnHost = (host: string): boolean => access.isOwnHost(host);
  if (port === 'peer') {
    return {
      isOwnHost,
      tls: { keys, minVersion: 'TLSv1.3' },
      reject: (request) => access.checkPeer(request),
    };
  }
  return {
    isOwnHost,
    tls: { keys, minVersion: 'TLSv1.2' },
    limits: { maxPendingConnections: MAX_TLS_CLIENT_HANDSHAKES },
  };
}

/**
 * The most client connections that may be in their handshake at once. It is high because after a failover all clients
 * of a node connect together. Each handshake needs a few kilobytes.
 */
const MAX_CLIENT_HANDSHAKES = 1_024;

/**
 * The most TLS client connections that may be in their handshake at once. The limit is lower than without TLS, because
 * each handshake blocks the event loop for a millisecond. Clients beyond the limit are refused and retry.
 */
const MAX_TLS_CLIENT_HANDSHAKES = 256;

/**
 * The most connections on the peer port. Each peer needs only one; the surplus is for old connections that are still
 * closing.
 */
const MAX_PEER_CONNECTIONS = 64;
