/**
 * The HTTP routes of the client port: health checks, status, metrics, and keys for curl. The listener has already
 * checked the headers `Origin` and `Host`.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ETCD_VERSION } from '../../../etcd/contract/version.ts';
import { MAX_ACCESS_BYTES } from '../../../kv/access/access-table.ts';
import type { AccessRight } from '../../../kv/access/required-rights.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { ADMIN_REQUEST_HEADER } from '../../../wire/versions.ts';
import { isError } from '../../../wire/thrown.ts';
import { sumUsage } from '../../loop/clients/client-usage.ts';
import type { DrillRequest, Drills } from '../../admin/drills.ts';
import { FAULT_MS, FAULTS } from '../../runtime/host/faults.ts';
import { readBody } from './bodies.ts';
import { runAudited } from '../../admin/run-audited.ts';
import { placementAuditTarget, servePlacement } from './serve-placement.ts';
import { sendAccess, sendRights, serveAccessChange } from './serve-access.ts';
import { serveBackup, serveBackupOutcome } from './serve-backup.ts';
import { serveImport } from './serve-import.ts';
import { serveLog } from './serve-log.ts';
import { sendLogbook, serveDrillMeasurements } from './serve-logbook.ts';
import { isConsoleRequest, serveConsole } from './console-files.ts';
import { sendError, sendJson, sendPreflightResponse, sendNotAllowed, sendText } from './responses.ts';
import { serveCompact, serveKey } from './kv.ts';
import { checkParamNames, booleanParam, integerParam, invalidArgumentError } from './params.ts';
import { HttpTarget } from './request-target.ts';
import { CONTENT_TYPE } from '../../runtime/metrics/exposition.ts';
import { PROBES } from './probes.ts';
import { routeIndex } from './route-list.ts';
import { parseRecoveryRequest } from '../../restore/recovery/steps.ts';
import type { HttpNode } from '../../admin/http-node.ts';
import { listMembers, serveMemberChange } from './serve-members.ts';
import { probeFailure } from '../../status/phases.ts';

export async function serveHttp(
  request: IncomingMessage,
  response: ServerResponse,
  node: HttpNode,
): Promise<void> {
  await dispatch(request, response, node);
  node.bodies.trackUnsent(response, node.principal);
}

async function dispatch(request: IncomingMessage, response: ServerResponse, node: HttpNode): Promise<void> {
  try {
    const url = new HttpTarget(request.url ?? '/');
    // Allow the calling web page to read the response (CORS). The listener has already checked the page's origin.
    const { origin } = request.headers;
    if (origin !== undefined) response.setHeader('access-control-allow-origin', origin);
    if (origin !== undefined && request.method === 'OPTIONS') {
      // The console asks the leader for a transfer, and any member for a backup.
      const isConsole = CONSOLE_PATHS.has(url.path) && node.isConsole(origin, request.headers.host);
      return sendPreflightResponse(response, isConsole ? 'console' : 'other');
    }
    if (url.path.startsWith('/v1/kv/')) return await serveKey(request, response, url, node);
    if (url.path === '/v1/members' && request.method === 'GET') return await listMembers(response, url, node);
    if (url.path === '/v1/logbook' && request.method === 'GET') return await sendLogbook(response, url, node);
    const isAccessRead = url.path === '/v1/access' && request.method === 'GET';
    const route = isAccessRead ? ACCESS_READ : ADMIN_ROUTES.get(url.path);
    if (route !== undefined) {
      if (rejectUnsafeAdminRequest(request, response, route.method)) return;
      const isSurvey = route.operation === 'recover' && url.searchParams.get('step') === 'survey';
      node.require(route.requiredRight, isSurvey ? 'survey' : route.operation);
      return await serveAdminRoute(route, response, url, node);
    }
    if (request.method !== 'GET' && request.method !== 'HEAD') return sendNotAllowed(response, 'GET, HEAD');
    if (isConsoleRequest(request, url.path)) return serveConsole(response, url.path);
    if (OBSERVE_PATHS.has(url.path)) node.require({ right: 'observe' }, url.path);
    if (url.path === '/v1/rights') return await sendRights(response, node);
    const probe = PROBES.get(url.path);
    if (probe !== undefined) return await probe(response, url, node);
    return serveHealth(response, url, node);
  } catch (error) {
    return sendError(response, QuorateError.is(error) ? error : toInvalidArgument(error));
  }
}

interface AdminRoute {
  /** The name of the operation in the audit trail. */
  readonly operation: string;
  readonly method: 'GET' | 'POST';
  readonly requiredRight: AccessRight;
  /**
   * Returns the target of the action, such as a node name, for the audit record. Returns null to skip the record,
   * because the request changes nothing or because it is audited elsewhere.
   */
  readonly target: (url: HttpTarget) => string | null;
  readonly serve: (response: ServerResponse, url: HttpTarget, node: HttpNode) => void | Promise<void>;
}

/** The paths that require the right `observe`, because they reveal more than whether the node is ready. */
const OBSERVE_PATHS: ReadonlySet<string> = new Set(['/metrics', '/v1/status', '/v1/events', '/v1/clients']);

const CONSOLE_PATHS: ReadonlySet<string> = new Set(['/v1/transfer', '/v1/snapshot']);

const ALL: AccessRight = { right: 'all' };

const ACCESS_READ: AdminRoute = {
  operation: 'access',
  method: 'GET',
  requiredRight: ALL,
  target: () => null,
  serve: sendAccess,
};

/**
 * The administrative routes, which affect the whole cluster or cause much work. They require `ADMIN_REQUEST_HEADER` as
 * a protection against cross-site request forgery.
 */
const ADMIN_ROUTES: ReadonlyMap<string, AdminRoute> = new Map<string, AdminRoute>([
  [
    '/v1/init',
    { operation: 'init', method: 'POST', requiredRight: ALL, target: () => null, serve: serveInit },
  ],
  [
    '/v1/recover',
    {
      operation: 'recover',
      method: 'POST',
      requiredRight: ALL,
      target: ({ searchParams }) => (searchParams.get('step') === 'survey' ? null : searchParams.get('step')),
      serve: serveRecoveryStep,
    },
  ],
  ['/v1/access', { ...ACCESS_READ, method: 'POST', serve: serveAccessChange }],
  [
    '/v1/import',
    { operation: 'import', method: 'POST', requiredRight: ALL, target: () => null, serve: serveImport },
  ],
  [
    '/v1/compact',
    { operation: 'compact', method: 'POST', requiredRight: ALL, target: () => null, serve: serveCompact },
  ],
  [
    '/v1/drill',
    {
      operation: 'drill',
      method: 'POST',
      requiredRight: ALL,
      target: (url) => (booleanParam(url, 'dryRun') ? null : url.searchParams.get('fault')),
      serve: (response, url, { drills }) => serveDrill(response, url, drills),
    },
  ],
  [
    '/v1/logbook',
    {
      operation: 'drill',
      method: 'POST',
      requiredRight: ALL,
      target: () => null,
      serve: serveDrillMeasurements,
    },
  ],
  [
    '/v1/transfer',
    {
      operation: 'transfer',
      method: 'POST',
      requiredRight: ALL,
      target: ({ searchParams }) => searchParams.get('to') ?? 'any node',
      serve: serveLeaderTransfer,
    },
  ],
  [
    '/v1/members',
    {
      operation: 'members',
      method: 'POST',
      requiredRight: ALL,
      target: () => null,
      serve: serveMemberChange,
    },
  ],
  [
    '/v1/placement',
    {
      operation: 'placement',
      method: 'POST',
      requiredRight: ALL,
      target: placementAuditTarget,
      serve: servePlacement,
    },
  ],
  // The snapshot route does not support HEAD, because the content length is known only after taking the snapshot.
  [
    '/v1/snapshot',
    {
      operation: 'snapshot',
      method: 'GET',
      requiredRight: { right: 'snapshot' },
      target: () => 'all keys',
      serve: serveBackup,
    },
  ],
  [
    '/v1/backup',
    {
      operation: 'snapshot',
      method: 'POST',
      requiredRight: { right: 'snapshot' },
      target: () => null,
      serve: serveBackupOutcome,
    },
  ],
  [
    '/v1/log',
    {
      operation: 'log',
      method: 'GET',
      requiredRight: { right: 'snapshot' },
      target: () => null,
      serve: serveLog,
    },
  ],
]);

async function serveAdminRoute(
  { operation, target: targetOf, serve }: AdminRoute,
  response: ServerResponse,
  url: HttpTarget,
  node: HttpNode,
): Promise<void> {
  const target = targetOf(url);
  if (target === null) return await serve(response, url, node);
  await runAudited(node, operation, target, async () => await serve(response, url, node));
}

/**
 * Refuses an administrative request that has the wrong method or lacks `ADMIN_REQUEST_HEADER`. Returns true if it
 * refused.
 *
 * The header prevents cross-site request forgery. A web page can make a browser send GET and POST requests to any
 * address. A custom header, however, needs the node's permission in a CORS preflight, and the node grants it only to
 * the consoles of its members. Checking the browser's own headers is not enough: browsers omit `Origin` for a GET, and omit
 * `Sec-Fetch-Site` for plain HTTP addresses other than localhost.
 */
function rejectUnsafeAdminRequest(
  { method, headers }: IncomingMessage,
  response: ServerResponse,
  wanted: AdminRoute['method'],
): boolean {
  if (method !== wanted) {
    sendNotAllowed(response, wanted);
    return true;
  }
  if (headers[ADMIN_REQUEST_HEADER] !== undefined) return false;
  const message = `this request needs the header "${ADMIN_REQUEST_HEADER}: 1", which web pages cannot add (curl -H '${ADMIN_REQUEST_HEADER}: 1')`;
  sendJson(response, 403, new QuorateError('INVALID_ARGUMENT', message));
  return true;
}

async function serveLeaderTransfer(response: ServerResponse, url: HttpTarget, node: HttpNode): Promise<void> {
  checkParamNames('transfer', url);
  const to = url.searchParams.get('to');
  const ids = node.status().members.map(({ id }) => id);
  if (to !== null && !ids.includes(to))
    throw new QuorateError('INVALID_ARGUMENT', `unknown node "${to}"; the nodes are ${ids.join(', ')}`);
  const outcome = await node.transfer(to);
  if (!outcome.ok) throw new QuorateError('TRANSFER_REJECTED', outcome.reason);
  const { leader, term, leaderlessMs } = outcome;
  return sendJson(response, 200, { leader, term, leaderlessMs });
}

function serveHealth(response: ServerResponse, url: HttpTarget, node: HttpNode): void {
  const status = node.status();
  switch (url.path) {
    case '/':
      return sendText(response, 200, routeIndex());
    case '/startupz':
      return sendProbeResult(response, probeFailure('hasStarted', status));
    case '/version':
      return sendJson(response, 200, ETCD_VERSION);
    case '/leader':
      return sendProbeResult(
        response,
        status.role === 'leader' ? null : `the leader is ${status.leader ?? 'unknown'}`,
      );
    case '/metrics':
      return sendText(response, 200, node.metrics(), CONTENT_TYPE);
    case '/v1/status':
      return sendJson(response, 200, status);
    case '/v1/events':
      checkParamNames('events', url);
      return sendJson(response, 200, node.eventsSince(integerParam(url, 'sinceMs', 0) ?? 0));
    case '/v1/clients':
      checkParamNames('clients', url);
      return sendJson(response, 200, sumUsage(node.clientUsage()));
    case '/v1/ages':
      return sendJson(response, 200, { ages: revisionsParam(url).map((revision) => node.ageOf(revision)) });
    default:
      return sendText(response, 404, `unknown path ${url.path}; GET / lists all paths\n`);
  }
}

function revisionsParam(url: HttpTarget): readonly number[] {
  checkParamNames('ages', url);
  const list = url.searchParams.get('revisions') ?? '';
  if (/^\d{1,15}(?:,\d{1,15}){0,99}$/u.test(list)) return list.split(',').map(Number);
  throw invalidArgumentError('revisions must be 1 to 100 revisions with commas between them');
}

function sendProbeResult(response: ServerResponse, rejection: string | null): void {
  if (rejection === null) sendText(response, 200, 'ok\n');
  else sendText(response, 503, `${rejection}\n`);
}

function toInvalidArgument(error: unknown): QuorateError {
  const isMalformed = isError(error) && (error.name === 'URIError' || error.name === 'TypeError');
  const message = isMalformed ? error.message : String(error);
  return new QuorateError('INVALID_ARGUMENT', message, { cause: error });
}

/** `/v1/drill`: makes the leader fail for a while. */
async function serveDrill(response: ServerResponse, url: HttpTarget, drills: Drills): Promise<void> {
  checkParamNames('drill', url);
  const request = parseDrillRequest(url);
  if (booleanParam(url, 'dryRun')) return sendJson(response, 200, await drills.check(request));
  const begun = await drills.begin(request);
  // Inject the fault only after the response was sent, so that the client can measure the outage from that moment. If
  // the client disconnects before the response is sent, no fault is injected.
  response.once('finish', () => drills.injectFault(request));
  sendJson(response, 200, begun);
}

function parseDrillRequest(url: HttpTarget): DrillRequest {
  const named = url.searchParams.get('fault');
  const fault = FAULTS.find((each) => each === named);
  if (fault === undefined) throw invalidArgumentError(`POST needs ?fault=${FAULTS.join(' or ?fault=')}`);
  const forMs = integerParam(url, 'forMs', FAULT_MS.min) ?? FAULT_MS.default;
  if (forMs <= FAULT_MS.max) return { fault, forMs };
  throw invalidArgumentError(`forMs=${forMs}: must be from ${FAULT_MS.min} to ${FAULT_MS.max}`);
}

/** `/v1/init`: founds a cluster. */
async function serveInit(response: ServerResponse, url: HttpTarget, node: HttpNode): Promise<void> {
  checkParamNames('init', url);
  const timeoutMs = integerParam(url, 'timeoutMs', 0) ?? undefined;
  const minUptimeMs = integerParam(url, 'minUptimeMs', 0) ?? undefined;
  // End the request with its connection. Otherwise a command that was interrupted could found a cluster later.
  const hungUp = new AbortController();
  response.once('close', () => hungUp.abort());
  const record = { operation: 'init', target: node.status().cluster };
  try {
    // Tokens travel through browsers and proxies.
    if (node.credential.startsWith('token:'))
      throw new QuorateError(
        'PERMISSION_DENIED',
        'init needs the certificate root; an access token is not enough',
      );
    const body = await readBody(response.req, node, MAX_ACCESS_BYTES);
    const access = body.length === 0 ? undefined : body.toString();
    const result = await node.init({ timeoutMs, minUptimeMs, access, signal: hungUp.signal });
    node.audit({ ...record, outcome: result.isNew ? 'applied' : 'not-applied' });
    sendJson(response, 200, result);
  } catch (error) {
    if (QuorateError.is(error)) node.audit({ ...record, outcome: error.outcome, code: error.code });
    throw error;
  }
}

/** `/v1/recover`: one step of a recovery. */
async function serveRecoveryStep(response: ServerResponse, url: HttpTarget, node: HttpNode): Promise<void> {
  checkParamNames('recover', url);
  const request = parseRecoveryRequest(url.searchParams.get('step'), url.searchParams.get('request'));
  sendJson(response, 200, await node.recover(request));
}
