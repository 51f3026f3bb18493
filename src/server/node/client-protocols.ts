/**
 * Connects the protocols of the client port (WebSocket, HTTP and etcd's) and their authentication to a node.
 */
import type { OpenConnection } from '../../api/connection.ts';
import { AuthFailureLog } from '../access/authentication/auth-failures.ts';
import { Authenticator } from '../access/authentication/authenticator.ts';
import type { NodeAccess } from '../access/authentication/node-access.ts';
import { changeAccess } from '../admin/access.ts';
import type { NodeAdmin } from '../admin/node-admin.ts';
import type { ClusterMembers } from '../cluster/members/cluster-members.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { NodeHandlers } from '../host/listening.ts';
import type { Logger } from '../host/logger.ts';
import type { NodeHost } from '../host/node-host.ts';
import { isGatewayRequest } from '../protocols/client-gate.ts';
import { EtcdPort } from '../protocols/etcd/etcd-port.ts';
import { HttpBodies } from '../protocols/http/bodies.ts';
import { serveHttp, serveMetricsPort } from '../protocols/http/routes.ts';
import { serveWebSocket } from '../protocols/websocket/websocket-adapter.ts';
import { readyStateOf } from '../status/readiness.ts';
import type { ClientServices } from './client-services.ts';
import type { RuntimeSlot } from './node-runtime.ts';

/** How long the node waits for its own change of the access rules, or renewal of login tokens. */
const OWN_CHANGE_TIMEOUT_MS = 5_000;

interface ClientProtocolParts {
  readonly settings: NodeSettings;
  readonly host: NodeHost;
  readonly log: Logger;
  readonly access: NodeAccess;
  readonly clients: ClientServices;
  readonly admin: NodeAdmin;
  readonly connect: OpenConnection;
  readonly current: RuntimeSlot;
  /** Returns undefined while the node does not know its members. */
  readonly members: () => Pick<ClusterMembers, 'hasHeardOf' | 'numbering' | 'level'> | undefined;
}

export interface ClientProtocols {
  readonly authenticator: Authenticator;
  readonly etcd: EtcdPort;
  readonly handlers: Omit<NodeHandlers, 'onPeer' | 'isOriginAllowed'>;
}

export function createClientProtocols(parts: ClientProtocolParts): ClientProtocols {
  const { settings, host, access, clients, admin, connect, current } = parts;
  const authenticator = new Authenticator({
    ...host,
    access,
    isNodeName: (name) => parts.members()?.hasHeardOf(name) ?? settings.peers.some(({ id }) => id === name),
    level: () => parts.members()?.level,
    failures: new AuthFailureLog(parts.log, host.audit),
    logins: {
      ttlMs: settings.loginTtlMs,
      expiryOf: (id) => current.serving?.machine.loginExpiry(id) ?? null,
      isReady: () => readyStateOf(current.serving) === 'ready',
      write: (operation) => admin.ownClient.write({ operation, timeoutMs: OWN_CHANGE_TIMEOUT_MS }),
    },
    catchUp: (timeoutMs) => admin.catchUp(timeoutMs),
    change: (changes, ifRevision) =>
      changeAccess(admin.ownClient, changes, { ifRevision, timeoutMs: OWN_CHANGE_TIMEOUT_MS }),
  });
  const etcd = new EtcdPort({
    name: settings.id,
    numbering: () => parts.members()?.numbering,
    connect,
    current,
    watchProgressMs: settings.watchProgressMs,
    admin,
    authenticator,
    clock: host.clock,
    randomBytes: (count) => host.randomBytes(count),
    io: clients.scheduler.io,
    memory: clients.memory,
    isSecure: access.hasTls,
    limits: settings.limits,
  });
  const bodies = new HttpBodies(clients.memory, clients.scheduler.io);
  const handlers: ClientProtocols['handlers'] = {
    onClient: (socket, caller) =>
      serveWebSocket(socket, { ...caller, protocol: 'websocket' }, connect, clients.intake),
    onHttp: (request, response, caller) => {
      if (isGatewayRequest(request)) etcd.handleRequest(request, response, caller);
      else void serveHttp(response, { admin, bodies, caller });
    },
    onMetricsRequest: (response) => void serveMetricsPort(response, { admin, bodies }),
    isConsole: (origin, name) => admin.isConsole(origin, name),
    onHttp2: (...connection) => etcd.serve(...connection),
    connect,
    httpClient: (caller, response) => admin.clientFor(caller, response),
  };
  return { authenticator, etcd, handlers };
}
