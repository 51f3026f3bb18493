/** The two ports of a node: one for clients and HTTP, one for other nodes. */
import type { IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';
import { listen, systemClock } from '../../transport/index.ts';
import type { AnyRequest, Clock, ListenerOptions } from '../../transport/index.ts';
import { clientFrameBytesMax, peerFrameBytesMax } from '../../wire/defaults.ts';
import { CLIENT_SUBPROTOCOL, PEER_SUBPROTOCOL } from '../../wire/versions.ts';
import type { Access } from '../access/access.ts';
import { Callers } from '../access/callers.ts';
import { refuseOpenPorts } from '../config/resolve.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { ListenerHandlers, BoundListeners, SenderOfCall } from '../contract/listening.ts';

/**
 * Opens the client port and the peer port. `access` is null without TLS; then every process that reaches the ports has
 * full access.
 */
export async function bindBoth(
  settings: NodeSettings,
  handlers: ListenerHandlers,
  access: Access | null = null,
  clock: Clock = systemClock,
): Promise<BoundListeners> {
  // Check again that no port is exposed without protection. A program that embeds the node may have changed the
  // settings since they were validated.
  if (access === null) refuseOpenPorts(settings);
  const callers = new Callers(access, settings.trustedProxies ?? []);
  const isAnonymous = (request: Pick<AnyRequest, 'socket' | 'headers'>): boolean =>
    access?.callerOf(request) === null;
  const client = await listen({
    ...clientPort(settings, handlers),
    ...behindTls(access, 'client'),
    ...(access === null ? {} : { refuse: refusalOfClient(access, callers), isAnonymous }),
    onConnection: (socket, request) =>
      handlers.onClient(socket, callers.of(request), callers.addressOf(request)),
    onRequest: (request, response) =>
      handlers.onHttp(request, response, callers.of(request), callers.addressOf(request)),
    onHttp2: (socket, calls) => {
      const senderOf: SenderOfCall = (headers) => {
        const request = callOver(socket, headers);
        return (
          calls.refusalOf(request) ?? {
            caller: callers.of(request),
            address: callers.addressOf(request),
            follow: (end) => calls.follow(request, end),
          }
        );
      };
      const connection = { socket, headers: {} };
      handlers.onHttp2?.(socket, senderOf, isAnonymous(connection) ? null : callers.of(connection));
    },
  });
  try {
    const peer = await listen({
      ...peerPort(settings),
      ...behindTls(access, 'peer'),
      onConnection: (socket, request) => handlers.onPeer(socket, access?.peerOf(request)),
    });
    if (access === null) return { client, peer };
    access.follow(clock, () => {
      client.renew(access.keys);
      peer.renew(access.keys);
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
function callOver(socket: Socket, headers: IncomingHttpHeaders): AnyRequest {
  const { ':authority': host, ':path': url, token } = headers;
  if (token !== undefined) headers.authorization = `Bearer ${String(token)}`;
  return { socket, url, method: 'POST', headers: Object.assign(headers, { host }) };
}

/**
 * Returns the function that checks a client's credentials. The listener calls it for each new request, and again for
 * open connections after credentials were renewed or revoked.
 */
function refusalOfClient(access: Access, callers: Callers): NonNullable<ListenerOptions['refuse']> {
  return (request, wants) => {
    const refusal = access.refusalOfClient(request, wants);
    if (refusal !== null || !callers.hasChanged(request)) return refusal;
    const message = 'the certificate or token with which this connection began is no longer valid';
    return { status: 401, code: 'UNAUTHENTICATED', message };
  };
}

function clientPort(
  settings: NodeSettings,
  handlers: ListenerHandlers,
): Omit<ListenerOptions, 'onConnection'> {
  const { allowedOrigins, limits, clientListen, clientAdvertise } = settings;
  return {
    ...clientListen,
    subprotocol: CLIENT_SUBPROTOCOL,
    allowedOrigins,
    allowedHosts: [...allowedHosts(settings), clientAdvertise.host],
    frameBytesMax: clientFrameBytesMax(limits.requestBytesMax),
    connectionsMax: limits.connectionsMax,
    limits: { silentMax: CLIENTS_ARRIVING_MAX },
    mayRead: (origin) => handlers.mayRead(origin),
  };
}

function peerPort(settings: NodeSettings): Omit<ListenerOptions, 'onConnection'> {
  return {
    ...settings.peerListen,
    subprotocol: PEER_SUBPROTOCOL,
    allowedOrigins: [],
    allowedHosts: allowedHosts(settings),
    frameBytesMax: peerFrameBytesMax(settings.limits.requestBytesMax),
    connectionsMax: PEER_CONNECTIONS_MAX,
  };
}

/**
 * Returns the names that a `Host` header may contain, as a defence against DNS rebinding. The peers' host names are
 * safe to allow: they point to nodes of this cluster, so an attacker cannot serve a web page under them.
 */
function allowedHosts(settings: NodeSettings): readonly string[] {
  return [...settings.allowedHosts, ...settings.peers.map(({ address }) => address.host)];
}

function behindTls(
  access: Access | null,
  port: 'client' | 'peer',
): Pick<ListenerOptions, 'tls' | 'refuse' | 'limits' | 'isOwnHost'> {
  if (access === null) return {};
  const { keys } = access;
  const isOwnHost = (host: string): boolean => access.isOwnHost(host);
  if (port === 'peer') {
    return {
      isOwnHost,
      tls: { keys, minVersion: 'TLSv1.3' },
      refuse: (request) => access.refusalOfPeer(request),
    };
  }
  return {
    isOwnHost,
    tls: { keys, minVersion: 'TLSv1.2' },
    limits: { silentMax: SECURE_CLIENTS_ARRIVING_MAX },
  };
}

/**
 * The most client connections that may be in their handshake at once. It is high because after a failover all clients
 * of a node connect together. Each handshake needs a few kilobytes.
 */
const CLIENTS_ARRIVING_MAX = 1_024;

/**
 * The most TLS client connections that may be in their handshake at once. The limit is lower than without TLS, because
 * each handshake blocks the event loop for a millisecond. Clients beyond the limit are refused and retry.
 */
const SECURE_CLIENTS_ARRIVING_MAX = 256;

/**
 * The most connections on the peer port. Each peer needs only one; the surplus is for old connections that are still
 * closing.
 */
const PEER_CONNECTIONS_MAX = 64;
