import type { StateMachine } from '../../src/kv/state-machine.ts';
import { NodeAccess } from '../../src/server/access/authentication/node-access.ts';
import { RecentEvents } from '../../src/server/activity/recent-events.ts';
import { NodeAdmin } from '../../src/server/admin/node-admin.ts';
import type { AdminRuntime, NodeAdminDeps } from '../../src/server/admin/node-admin-deps.ts';
import { ConsoleOrigins } from '../../src/server/cluster/console-origins.ts';
import { LeaderView } from '../../src/server/contract/leader-view.ts';
import { NodeMetrics } from '../../src/server/metrics/node-metrics.ts';
import { systemHost } from '../../src/server/node/system-host.ts';
import { QuorateError } from '../../src/wire/errors.ts';
import { asMemberId } from '../../src/wire/names/member-id.ts';
import { DEFAULT_LIMITS } from '../../src/wire/node-defaults.ts';
import { accessStateOf } from './access-rules.ts';
import { httpBodies } from './http-bodies.ts';
import { knownStatus } from './known-status.ts';

const SILENT = { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} };

function unavailable(): never {
  throw new QuorateError('UNAVAILABLE', 'this node has no cluster');
}

/** Returns the administration of a node that says it leads, and has no core unless `parts` gives it one. */
export function nodeAdmin(parts: Partial<NodeAdminDeps> = {}, rules = 'auth off'): NodeAdmin {
  const access = new NodeAccess({ hasTls: false });
  access.update(accessStateOf(rules));
  const { clock } = systemHost;
  const status = knownStatus('n1');
  const node: NodeAdminDeps = {
    access,
    clock,
    current: { serving: null },
    status: () => status,
    condition: () => status,
    events: new RecentEvents(SILENT, clock),
    consoleOrigins: new ConsoleOrigins(false),
    faults: undefined,
    accessSaved: () => Promise.resolve(),
    waitForLongStep: () => Promise.resolve(),
    requirePeers: () => ({
      leaderRequests: { changeMembers: () => Promise.resolve(false), callRoute: unavailable },
      relay: { callRoute: unavailable },
    }),
    ports: unavailable,
    init: unavailable,
    recover: unavailable,
    connect: unavailable,
    ...parts,
  };
  return new NodeAdmin(node, DEFAULT_LIMITS);
}

/** Returns a runtime that has this state, and no clients, log or snapshots. */
export function adminRuntime(machine: StateMachine, parts: Partial<AdminRuntime> = {}): AdminRuntime {
  const clients = { usage: () => [], watches: { count: 0 } };
  return {
    machine,
    meters: new NodeMetrics(),
    raft: { status: () => ({ peers: [] }), clusterTimeMs: 0 },
    loop: { access: machine.access, view: new LeaderView(asMemberId('n1'), 0), clients },
    snapshots: { take: unavailable, pinLog: unavailable },
    readLog: unavailable,
    post: () => {},
    ...parts,
  };
}

/** Returns what `serveHttp` needs for the requests of one user. */
export function httpParts(admin: NodeAdmin) {
  return {
    admin,
    bodies: httpBodies(),
    caller: { principal: 'user:app', credential: 'certificate:1F' },
  } as const;
}
