/**
 * Finds the row of an HTTP request in the table of routes (src/admin), and calls its handler. The listener
 * has already checked the login and the headers `Origin` and `Host`.
 */
import type { ServerResponse } from 'node:http';

import { PROBE_ROUTES } from '../../../admin/probe-routes.ts';
import { ROUTE_GROUPS, routeGroupOf } from '../../../admin/route.ts';
import { type RawRouteName, ROUTE_NAMES, ROUTES, type RouteName } from '../../../admin/routes.ts';
import { ETCD_VERSION } from '../../../etcd/contract/version.ts';
import type { SenderIdentity } from '../../../kv/contract/principal.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { ADMIN_REQUEST_HEADER } from '../../../wire/http/headers.ts';
import { anonymousIdentity } from '../../access/authentication/authenticator.ts';
import { callRoute, hasHandler, requirePermission } from '../../admin/call-route.ts';
import type { AdminRequest } from '../../admin/handler.ts';
import { CONTENT_TYPE } from '../../metrics/exposition.ts';
import { readBody } from './bodies.ts';
import { CONSOLE_PATHS, isConsoleRequest, serveConsole } from './console-files.ts';
import type { HttpExchange } from './exchange.ts';
import { serveKey } from './kv.ts';
import {
  CHECK_PATHS,
  serveHealth,
  serveLeaderProbe,
  serveLivenessProbe,
  serveReadinessProbe,
  serveStartupProbe,
} from './probes.ts';
import { HttpTarget } from './request-target.ts';
import { sendError, sendJson, sendNotAllowed, sendPreflightResponse, sendResponse } from './responses.ts';
import { sendAccess } from './serve-access.ts';
import { serveBackup } from './serve-backup.ts';
import { serveLog } from './serve-log.ts';

const RAW_HANDLERS: Readonly<Record<RawRouteName, (exchange: HttpExchange) => void | Promise<void>>> = {
  live: serveLivenessProbe,
  started: serveStartupProbe,
  ready: serveReadinessProbe,
  readyCheck: serveReadinessProbe,
  leads: serveLeaderProbe,
  health: serveHealth,
  version: ({ response }) => sendJson(response, 200, ETCD_VERSION),
  get: serveKey,
  scan: serveKey,
  put: serveKey,
  increment: serveKey,
  delete: serveKey,
  metrics: (exchange) => serveMetrics(exchange, exchange.caller),
  access: sendAccess,
  snapshot: serveBackup,
  log: serveLog,
};

export async function serveHttp(
  response: ServerResponse,
  parts: Omit<HttpExchange, 'response' | 'url'>,
  route = dispatch,
): Promise<void> {
  try {
    await route({ ...parts, response, url: new HttpTarget(response.req.url ?? '/') });
  } catch (error) {
    // A TCP proxy chooses a node for each connection, and a browser would send its retry on the same one.
    const isAdmin = response.req.headers[ADMIN_REQUEST_HEADER] !== undefined;
    if (isAdmin && QuorateError.is(error) && error.code === 'NO_QUORUM') response.shouldKeepAlive = false;
    sendError(response, QuorateError.is(error) ? error : toInvalidArgument(error));
  }
  parts.bodies.trackUnsent(response, parts.caller.principal);
}

/**
 * Serves a request on the metrics port. All its clients share one principal, and so one share of the node's
 * time.
 */
export function serveMetricsPort(
  response: ServerResponse,
  parts: Pick<HttpExchange, 'admin' | 'bodies'>,
): Promise<void> {
  return serveHttp(response, { ...parts, caller: anonymousIdentity('0.0.0.0') }, async (exchange) => {
    const [name] = routesAt(exchange.url.path);
    if (name === undefined || hasHandler(name) || (name !== 'metrics' && !(name in PROBE_ROUTES))) {
      return sendResponse(response, 404, 'this port serves only /metrics and health checks\n');
    }
    if (!methodsOf(name).includes(response.req.method ?? '')) return sendNotAllowed(response, 'GET, HEAD');
    await (name === 'metrics' ? serveMetrics(exchange, null) : RAW_HANDLERS[name](exchange));
  });
}

async function serveMetrics(
  { response, admin, caller }: HttpExchange,
  viewer: SenderIdentity | null,
): Promise<void> {
  // Building the page takes milliseconds, and more if the jobs of many queues must be counted again.
  await admin.node.waitForLongStep(caller.principal);
  if (!response.destroyed) sendResponse(response, 200, admin.metricsPage.render(viewer), CONTENT_TYPE);
}

async function dispatch(exchange: HttpExchange): Promise<void> {
  const { response, url, admin } = exchange;
  const { method = '', headers } = response.req;
  const names = routesAt(url.path);
  // Allow the calling web page to read the response (CORS). The listener has already checked the page's
  // origin.
  if (headers.origin !== undefined) response.setHeader('access-control-allow-origin', headers.origin);
  if (headers.origin !== undefined && method === 'OPTIONS') {
    const isConsole =
      names.some((name) => ROUTES[name].isForConsole) && admin.isConsole(headers.origin, headers.host);
    return sendPreflightResponse(response, isConsole ? 'console' : 'other');
  }
  if (names.length === 0) return servePage(exchange);
  const name = names.find((each) => methodsOf(each).includes(method));
  if (name === undefined) return sendNotAllowed(response, names.flatMap(methodsOf).join(', '));
  if (routeGroupOf(ROUTES[name]) === 'Administer' && headers[ADMIN_REQUEST_HEADER] === undefined) {
    return sendHeaderMissing(response);
  }
  if (hasHandler(name)) {
    return sendJson(response, 200, await callRoute(name, url.searchParams, adminRequestOf(exchange)));
  }
  requirePermission(ROUTES[name], url.searchParams, exchange);
  await RAW_HANDLERS[name](exchange);
}

/** Returns the routes that have this path, one for each method. `serveKey` tells a scan from a get. */
function routesAt(path: string): readonly RouteName[] {
  const check = CHECK_PATHS.get(path);
  if (check !== undefined) return [check];
  const pattern = path.startsWith(ROUTES.scan.path) ? ROUTES.get.path : path;
  return ROUTE_NAMES.filter((name) => ROUTES[name].path === pattern && name !== 'readyCheck');
}

/** An administrative route does not take HEAD, because it would do all its work for the headers alone. */
function methodsOf(name: RouteName): readonly string[] {
  const route = ROUTES[name];
  return route.method === 'GET' && routeGroupOf(route) !== 'Administer' ? ['GET', 'HEAD'] : [route.method];
}

function adminRequestOf({ response, admin, caller, bodies }: HttpExchange): AdminRequest {
  return {
    admin,
    caller,
    client: admin.clientFor(caller, response),
    body: (maxBytes) => readBody(response.req, { bodies, principal: caller.principal }, maxBytes),
    onHangUp: (listener) => void response.once('close', listener),
    onSent: (listener) => void response.once('finish', listener),
  };
}

/** Serves what has no row: the files of the console, and the list of routes. */
function servePage({ response, url: { path } }: HttpExchange): void {
  const { method } = response.req;
  if (!CONSOLE_PATHS.includes(path)) {
    sendResponse(response, 404, `unknown path ${path}; GET / lists all paths\n`);
  } else if (method !== 'GET' && method !== 'HEAD') {
    sendNotAllowed(response, 'GET, HEAD');
  } else if (isConsoleRequest(response.req, path)) {
    serveConsole(response, path);
  } else {
    sendResponse(response, 200, routeIndex());
  }
}

/**
 * The header prevents cross-site request forgery. A web page can make a browser send GET and POST requests to
 * any address. A custom header, however, needs the node's permission in a CORS preflight, and the node grants
 * it only to the consoles of its members. Checking the browser's own headers is not enough: browsers omit
 * `Origin` for a GET, and omit `Sec-Fetch-Site` for plain HTTP addresses other than localhost.
 */
function sendHeaderMissing(response: ServerResponse): void {
  const message = `this request requires the header "${ADMIN_REQUEST_HEADER}: 1" for CSRF protection (curl -H '${ADMIN_REQUEST_HEADER}: 1')`;
  sendJson(response, 403, invalidArgumentError(message));
}

/** Returns the response to `GET /` for a client that is not a browser. */
function routeIndex(): string {
  const lines = ROUTE_GROUPS.flatMap((group) => [
    `\n${group}:`,
    ...Object.values(ROUTES)
      .filter((route) => routeGroupOf(route) === group)
      .flatMap(({ method, path, about, params }) => [
        `${method.padEnd(7)}${path.padEnd(14)} ${about}`,
        ...(Object.keys(params).length === 0 ? [] : [`${' '.repeat(22)}?${Object.keys(params).join(' ?')}`]),
      ]),
  ]);
  return `Quorate node. Open this URL in a browser for the console. See docs/reference/http.md for parameters.
${lines.join('\n')}

Routes in the last group require this header for CSRF protection:
curl -H '${ADMIN_REQUEST_HEADER}: 1' -o FILE http://HOST:PORT/v1/snapshot
`;
}

function toInvalidArgument(error: unknown): QuorateError {
  const isMalformed = Error.isError(error) && (error.name === 'URIError' || error.name === 'TypeError');
  const message = isMalformed ? error.message : String(error);
  return new QuorateError('INVALID_ARGUMENT', message, { cause: error });
}
