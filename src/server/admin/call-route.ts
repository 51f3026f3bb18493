/**
 * Does for a request what its row says: checks the permission and the parameters, runs the handler here or on
 * another node, and writes the audit record. The node that the client has asked writes that record, because
 * it knows the client's address.
 */
import { formatQuery, parseQuery } from '../../admin/params.ts';
import { isMutation, isRelayable, type Route } from '../../admin/route.ts';
import { ROUTES } from '../../admin/routes.ts';
import { DEFAULT_TIMEOUT_MS } from '../../wire/defaults.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import type { RouteCall } from '../../wire/messages/peer-protocol.ts';
import type { PeersDeps } from '../cluster/peers-deps.ts';
import type { AdminRequest, HandledRouteName } from './handler.ts';
import { HANDLERS } from './handlers.ts';
import type { AdminCaller, NodeAdmin } from './node-admin.ts';

/** A peer connection does not report when a message has left, so `onSent` waits this long instead. */
const SEND_MS = 50;

export function hasHandler(name: string): name is HandledRouteName {
  return Object.hasOwn(HANDLERS, name);
}

/** Resolves with the JSON of the response. */
export async function callRoute(
  name: HandledRouteName,
  query: URLSearchParams,
  request: AdminRequest,
): Promise<unknown> {
  const route: Route = ROUTES[name];
  const { admin, caller } = request;
  requirePermission(route, query, request);
  const params = parseQuery(route.params, query);
  const { node, ...others } = params;
  if (isRelayable(route) && typeof node === 'string' && node !== admin.status().id) {
    admin.require(caller, { permission: 'observe' }, name);
    const call = { type: 'route', name, query: formatQuery(others) } as const;
    const json = await admin.node.requirePeers().relay.callRoute(node, call, caller);
    await admin.node.waitForLongStep(caller.principal);
    return JSON.parse(json);
  }
  const run = async (): Promise<unknown> => {
    if (route.to !== 'leader' || admin.status().role === 'leader') return await handle(name, params, request);
    const call = { type: 'route', name, query: query.toString() } as const;
    const timeoutMs = Number(params['timeoutMs'] ?? DEFAULT_TIMEOUT_MS);
    return JSON.parse(await admin.node.requirePeers().leaderRequests.callRoute(call, caller, timeoutMs));
  };
  const target = route.auditTarget === undefined ? describeQuery(query) : route.auditTarget(params);
  if (target === null || !isMutation(route, params)) return await run();
  return await admin.runAudited(caller, operationOf(route, query), target, run);
}

/**
 * Throws PERMISSION_DENIED if the caller lacks the route's permission. Logins and permissions to keys are not
 * checked here: the listener has checked the login, and the event loop checks the keys.
 */
export function requirePermission(
  route: Route,
  query: URLSearchParams,
  { admin, caller }: Pick<AdminRequest, 'admin' | 'caller'>,
): void {
  const { permission } = route;
  if (permission === 'none' || permission === 'any' || permission === 'read' || permission === 'write') {
    return;
  }
  admin.require(caller, { permission }, operationOf(route, query));
}

/** Returns how the node checks and runs the requests of its peers. It never passes one on again. */
export function createPeerTasks(admin: NodeAdmin): PeersDeps['admin'] {
  return {
    report: (call, caller) => reportToPeer(admin, call, caller),
    authorize: async (caller, timeoutMs, task) => {
      await admin.catchUp(timeoutMs);
      if (task.type !== 'route') admin.require(caller, { permission: 'all' }, 'members');
      else requirePermission(ROUTES[leaderRouteOf(task)], new URLSearchParams(task.query), { admin, caller });
    },
    handle: async (call, caller) => {
      const name = leaderRouteOf(call);
      const params = parseQuery<Route['params']>(ROUTES[name].params, new URLSearchParams(call.query));
      return JSON.stringify(await handle(name, params, createInternalRequest(admin, caller)));
    },
  };
}

/**
 * Responds to a request that another node relays. It checks the permission again, because that node's rules
 * may be old.
 */
export async function reportToPeer(
  admin: NodeAdmin,
  { name, query }: RouteCall,
  caller: AdminCaller,
): Promise<string> {
  if (!hasHandler(name) || !isRelayable(ROUTES[name])) {
    throw invalidArgumentError(`the request "${name}" cannot be relayed`);
  }
  await admin.node.waitForLongStep(caller.principal);
  admin.require(caller, { permission: 'observe' }, name);
  const params = parseQuery<Route['params']>(ROUTES[name].params, new URLSearchParams(query));
  return JSON.stringify(await handle(name, params, createInternalRequest(admin, caller)));
}

/** Returns a request that has come from a peer or through etcd's API. It goes on if its client leaves. */
export function createInternalRequest(admin: NodeAdmin, caller: AdminCaller): AdminRequest {
  return {
    admin,
    caller,
    client: admin.clientFor(caller),
    body: () => Promise.resolve(Buffer.alloc(0)),
    onHangUp: () => {},
    onSent: (listener) => void admin.node.clock.schedule(SEND_MS, listener),
  };
}

function leaderRouteOf({ name }: RouteCall): HandledRouteName {
  if (hasHandler(name) && ROUTES[name].to === 'leader') return name;
  throw invalidArgumentError(`the leader does not accept forwarded "${name}" requests`);
}

/**
 * `params` must come from the schemas of the same route. The compiler cannot see that for a name that varies.
 */
function handle(name: HandledRouteName, params: object, request: AdminRequest): unknown {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see above
  return HANDLERS[name](params as never, request);
}

function operationOf(route: Route, query: URLSearchParams): string {
  return route.operation?.(query) ?? route.path.slice(route.path.lastIndexOf('/') + 1);
}

function describeQuery(query: URLSearchParams): string {
  return [...query]
    .flatMap(([name, value]) => (name === 'timeoutMs' ? [] : `${name} ${value}`.trim()))
    .join(' ');
}
