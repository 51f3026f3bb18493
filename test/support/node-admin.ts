import { NodeAccess } from '../../src/server/access/authentication/node-access.ts';
import { NodeAdmin } from '../../src/server/admin/node-admin.ts';
import type { NodeAdminDeps } from '../../src/server/admin/node-admin-deps.ts';
import { systemHost } from '../../src/server/node/system-host.ts';
import { RecentEvents } from '../../src/server/runtime/events/recent-events.ts';
import { QuorateError } from '../../src/wire/errors.ts';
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
    runtime: () => null,
    status: () => status,
    condition: () => status,
    events: new RecentEvents(SILENT, clock, { tls: null }),
    faults: undefined,
    hasState: () => true,
    accessSaved: () => Promise.resolve(),
    waitForLongStep: () => Promise.resolve(),
    leaderRequests: () => ({ changeMembers: () => Promise.resolve(false), callRoute: unavailable }),
    relay: unavailable,
    ports: unavailable,
    init: unavailable,
    recover: unavailable,
    connect: unavailable,
    ...parts,
  };
  return new NodeAdmin(node, DEFAULT_LIMITS);
}

/** Returns what `serveHttp` needs for the requests of one user. */
export function httpParts(admin: NodeAdmin) {
  return {
    admin,
    bodies: httpBodies(),
    caller: { principal: 'user:app', credential: 'certificate:1F' },
  } as const;
}
