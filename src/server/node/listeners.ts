/** The ports of a node: one for clients and HTTP, one for other nodes, and optionally one for metrics. */
import type { IncomingHttpHeaders } from 'node:http2';
import type { Socket } from 'node:net';

import type { Cancel, Clock } from '../../base/clock.ts';
import { systemClock } from '../../base/system-clock.ts';
import { firstMetadataValue } from '../../etcd/contract/metadata.ts';
import type { AnyRequest, HttpRejection, Listener, ListenerOptions } from '../../transport/index.ts';
import { listen } from '../../transport/index.ts';
import { maxClientFrameBytes, maxPeerFrameBytes } from '../../wire/defaults.ts';
import { CLIENT_SUBPROTOCOL, PEER_SUBPROTOCOL } from '../../wire/http/handshake.ts';
import type { NodeCertificates } from '../access/certificates/node-certificates.ts';
import { rejectExposedPorts } from '../config/resolve.ts';
import type { NodeSettings } from '../config/settings.ts';
import type {
  AuthenticateCall,
  AuthenticationService,
  BoundListeners,
  ListenerHandlers,
} from '../host/listening.ts';
import { acceptsAnyHost, ClientGate, rejectUnknownPath } from '../protocols/client-gate.ts';

/** How often the ports look for credentials that have expired, and renew the login tokens that are in use. */
const EXPIRY_CHECK_MS = 1_000;
/**
 * How long the connections of a revoked credential stay open, so that the request that has revoked it gets
 * its response. The event loop rejects all their further requests meanwhile.
 */
const CLOSE_DELAY_MS = 200;

/**
 * Opens the ports of a node. `certificates` is null without TLS; then every process that reaches the peer
 * port can act as a node.
 */
export async function bindPorts(
  settings: NodeSettings,
  handlers: ListenerHandlers,
  authentication: AuthenticationService,
  certificates: NodeCertificates | null = null,
  clock: Clock = systemClock,
): Promise<BoundListeners> {
  // Check again that no port is exposed without protection. An application that embeds the node may have
  // changed the settings since they were validated.
  if (certificates === null) rejectExposedPorts(settings);
  certificates?.setRevokedSerials(authentication.access.state?.rules.revokedSerials ?? new Set());
  const gate = new ClientGate(authentication, certificates, settings.trustedProxies);
  // The handshake knows nothing of revocations, and is not repeated when a CA is removed.
  const demandCertificate = (request: AnyRequest): HttpRejection | null => {
    const problem = settings.requireClientCertificate
      ? (certificates?.problemOfClient(request) ?? null)
      : null;
    if (problem === null) return null;
    return {
      status: 401,
      code: 'UNAUTHENTICATED',
      message: `a client certificate is required; ${problem}`,
    };
  };
  const onUnknownName = (message: string): void => authentication.failures.recordUnknownName(message);
  const client = await listen({
    ...clientPortOptions(settings, handlers),
    ...tlsOptions(settings, certificates, 'client'),
    prepare: gate.checkPassword,
    reject: (request, wants) =>
      demandCertificate(request) ?? gate.admit(request, wants) ?? rejectUnknownPath(request, wants),
    recheck: (request, wants) => demandCertificate(request) ?? gate.recheck(request, wants),
    isAnonymous: gate.isAnonymous,
    onUnknownName,
    onConnection: (socket, request) => handlers.onClient(socket, gate.callerOf(request)),
    onRequest: (request, response) => handlers.onHttp(request, response, gate.callerOf(request)),
    onHttp2: (socket, calls) => {
      const authenticate: AuthenticateCall = (headers) => {
        const request = grpcCallToRequest(socket, headers);
        const rejection = calls.checkRequest(request);
        if (rejection !== null) return rejection;
        const caller = gate.callerOf(request);
        // If a login becomes necessary, the event loop rejects the further requests of an anonymous call.
        return { caller, follow: caller.credential === '' ? undefined : (end) => calls.track(request, end) };
      };
      handlers.onHttp2?.(socket, authenticate, gate.ownerOf(socket));
    },
  });
  let metrics: Listener | null = null;
  try {
    metrics = await bindMetricsPort(settings, handlers);
    const peer =
      settings.standalone === true
        ? null
        : await listen({
            ...peerPortOptions(settings),
            ...tlsOptions(settings, certificates, 'peer'),
            onUnknownName,
            ...(certificates !== null && {
              reject: (request) => rejectNonPeer(request, certificates, authentication),
            }),
            onConnection: (socket, request) => {
              const identified = certificates?.identifyPeer(request);
              if (identified !== undefined && 'problem' in identified) socket.terminate();
              else handlers.onPeer(socket, identified);
            },
          });
    const stop = followCredentials({ client, peer, gate, authentication, certificates, clock });
    const close = async (): Promise<void> => {
      stop();
      await Promise.all([peer?.close(), metrics?.close()]);
    };
    return { client, peer: { address: peer?.address ?? settings.peerListen, close } };
  } catch (error) {
    await Promise.all([client.close(), metrics?.close()]);
    throw error;
  }
}

/**
 * Opens the metrics port, if one is configured. Every request is anonymous, so its connection has a deadline.
 */
async function bindMetricsPort(settings: NodeSettings, handlers: ListenerHandlers): Promise<Listener | null> {
  if (settings.metrics === null) return null;
  const message = 'this port serves only metrics and health checks; clients must use the client port';
  return await listen({
    ...settings.metrics,
    subprotocol: CLIENT_SUBPROTOCOL,
    allowedOrigins: [],
    allowedHosts: [],
    // Prometheus uses the names of its service discovery, and this port shows the same to everyone who
    // reaches it.
    acceptsAnyHost: () => true,
    maxFrameBytes: 0,
    maxConnections: 0,
    limits: { maxPendingConnections: MAX_METRICS_CONNECTIONS },
    isAnonymous: () => true,
    reject: (_, wants) => (wants === 'response' ? null : { status: 400, code: 'PROTOCOL_MISMATCH', message }),
    onConnection: (socket) => socket.terminate(),
    onRequest: (_, response) => handlers.onMetricsRequest?.(response),
  });
}

interface GuardedPorts {
  readonly client: Listener;
  /** Null on a standalone node. */
  readonly peer: Listener | null;
  readonly gate: ClientGate;
  readonly authentication: AuthenticationService;
  readonly certificates: NodeCertificates | null;
  readonly clock: Clock;
}

/**
 * Rechecks the open connections whenever the access rules or the TLS files change, or a credential expires.
 */
function followCredentials({
  client,
  peer,
  gate,
  authentication,
  certificates,
  clock,
}: GuardedPorts): Cancel {
  const { access, failures } = authentication;
  let cancelRecheck: Cancel | null = null;
  const unsubscribe = access.subscribe(() => {
    certificates?.setRevokedSerials(access.state?.rules.revokedSerials ?? new Set());
    peer?.recheckCredentials();
    cancelRecheck ??= clock.schedule(CLOSE_DELAY_MS, () => {
      cancelRecheck = null;
      client.recheckCredentials();
    });
  });
  certificates?.watch(clock, () => {
    client.updateTlsKeys(certificates.keysOf('client'));
    peer?.updateTlsKeys(certificates.keysOf('peer'));
  });
  const check = (): void => {
    if (gate.takeExpiry(Date.now())) client.recheckCredentials();
    void authentication.renewLogins();
    failures.logSummary();
    cancelCheck = clock.schedule(EXPIRY_CHECK_MS, check);
  };
  let cancelCheck = clock.schedule(EXPIRY_CHECK_MS, check);
  return () => {
    cancelCheck();
    cancelRecheck?.();
    unsubscribe();
    certificates?.stop();
  };
}

function rejectNonPeer(
  request: AnyRequest,
  certificates: NodeCertificates,
  { failures }: AuthenticationService,
): HttpRejection | null {
  const identified = certificates.identifyPeer(request);
  if ('name' in identified) return null;
  const message = `peer connections require a node certificate; ${identified.problem}`;
  const credential = certificates.clientCertificateOf(request).kind === 'none' ? 'none' : 'certificate';
  failures.record(credential, request.socket.remoteAddress ?? '', message);
  return { status: 401, code: 'UNAUTHENTICATED', message };
}

/**
 * Presents a gRPC call of an etcd client as an HTTP request, with its `token` header as a bearer token.
 * `headers` is modified in place, because copying it would double the cost of this function.
 *
 * The request has no `Host`, because gRPC clients send any name. The check of that name protects against web
 * pages, and those cannot make a call unnoticed: every call is a POST, which a browser sends with its
 * `Origin`.
 */
function grpcCallToRequest(socket: Socket, headers: IncomingHttpHeaders): AnyRequest {
  const url = headers[':path'];
  const token = firstMetadataValue(headers, 'token');
  if (token !== undefined) headers.authorization = `Bearer ${token}`;
  if (headers.host !== undefined) delete headers.host;
  return { socket, url, method: 'POST', headers };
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
    acceptsAnyHost,
    maxFrameBytes: maxClientFrameBytes(limits.maxRequestBytes),
    maxConnections: limits.maxConnections,
    limits: { maxPendingConnections: MAX_CLIENT_HANDSHAKES },
    mayRead: (origin) => handlers.isOriginAllowed(origin),
    isConsole: (origin, host) => handlers.isConsole?.(origin, host) ?? false,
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
 * Returns the names that a `Host` header may contain, as a defence against DNS rebinding. The peers' host
 * names are safe to allow: they point to nodes of this cluster, so an attacker cannot serve a web page under
 * them.
 */
function allowedHosts(settings: NodeSettings): readonly string[] {
  return [...settings.allowedHosts, ...settings.peers.map(({ address }) => address.host)];
}

function tlsOptions(
  { requireClientCertificate }: NodeSettings,
  certificates: NodeCertificates | null,
  port: 'client' | 'peer',
): Pick<ListenerOptions, 'tls' | 'limits' | 'isOwnHost'> {
  if (certificates === null) return {};
  const keys = certificates.keysOf(port);
  const isOwnHost = (host: string): boolean => certificates.isOwnHost(host);
  if (port === 'peer') return { isOwnHost, tls: { keys, minVersion: 'TLSv1.3' } };
  return {
    isOwnHost,
    tls: { keys, minVersion: 'TLSv1.2', demandsCertificate: requireClientCertificate },
    limits: { maxPendingConnections: MAX_TLS_CLIENT_HANDSHAKES },
  };
}

/**
 * The most client connections that may be in their handshake concurrently. It is high because after a
 * failover all clients of a node connect together. Each handshake needs a few kilobytes.
 */
const MAX_CLIENT_HANDSHAKES = 1_024;

/**
 * The most TLS client connections that may be in their handshake concurrently. The limit is lower than
 * without TLS, because each handshake blocks the event loop for a millisecond. Clients beyond the limit are
 * rejected and retry.
 */
const MAX_TLS_CLIENT_HANDSHAKES = 256;

/**
 * The most connections on the peer port. Each peer needs only one; the surplus is for old connections that
 * are still closing.
 */
const MAX_PEER_CONNECTIONS = 64;

/** The most connections on the metrics port. They use reserved file descriptors (descriptor-monitor.ts). */
const MAX_METRICS_CONNECTIONS = 32;
