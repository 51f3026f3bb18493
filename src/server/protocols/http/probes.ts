/**
 * The health checks. `/livez`, `/readyz` and `/health` have the checks, parameters and responses of etcd 3.5.
 */
import type { ServerResponse } from 'node:http';

import { parseQuery } from '../../../admin/params.ts';
import { ROUTES } from '../../../admin/routes.ts';
import type { NodeStatus } from '../../../admin/status.ts';
import { probeFailure } from '../../status/phases.ts';
import { READY_CHECKS, type ReadyCheck, readyCheckFailure } from '../../status/readiness.ts';
import type { HttpExchange } from './exchange.ts';
import type { HttpTarget } from './request-target.ts';
import { sendJson, sendResponse } from './responses.ts';

type CheckResult = readonly [name: ReadyCheck, failure: string | null];

/** Passes while the process responds, whatever the phase of the node: a restart would not help it. */
export function serveLivenessProbe({ response, url }: HttpExchange): void {
  sendChecks(response, url, [['serializable_read', null]]);
}

/** The paths that make only one check. */
export const CHECK_PATHS: ReadonlyMap<string, 'live' | 'readyCheck'> = new Map([
  ['/livez/serializable_read', 'live'],
  ...READY_CHECKS.map((name) => [`/readyz/${name}`, 'readyCheck'] as const),
]);

export async function serveReadinessProbe({ response, url, admin }: HttpExchange): Promise<void> {
  const names = READY_CHECKS.filter((name) => url.path === ROUTES.ready.path || url.path.endsWith(name));
  // etcd ignores unknown parameters. A misspelled bound would let a balancer use a node that is far behind.
  const bounds = new URLSearchParams([...url.searchParams].filter(([name]) => /lag/iu.test(name)));
  const { maxLagMs = null } = parseQuery({ maxLagMs: ROUTES.ready.params.maxLagMs }, bounds);
  const status = await admin.probeStatus.read();
  sendChecks(
    response,
    url,
    names.map((name) => [name, readyCheckFailure(name, status, maxLagMs)]),
  );
}

export function serveStartupProbe({ response, admin }: HttpExchange): void {
  sendProbeResult(response, probeFailure('hasStarted', admin.status()));
}

export function serveLeaderProbe({ response, admin }: HttpExchange): void {
  const { role, leader } = admin.status();
  sendProbeResult(response, role === 'leader' ? null : `the leader is ${leader ?? 'unknown'}`);
}

function sendProbeResult(response: ServerResponse, rejection: string | null): void {
  if (rejection === null) sendResponse(response, 200, 'ok\n');
  else sendResponse(response, 503, `${rejection}\n`);
}

function sendChecks(
  response: ServerResponse,
  { path, searchParams }: HttpTarget,
  all: readonly CheckResult[],
): void {
  const excluded = searchParams.getAll('exclude');
  const results = all.filter(([name]) => path.endsWith(name) || !excluded.includes(name));
  const lines = results
    .map(([name, failure]) => (failure === null ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`))
    .join('');
  if (results.some(([, failure]) => failure !== null)) sendResponse(response, 503, `${lines}\n`);
  else sendResponse(response, 200, searchParams.has('verbose') ? `${lines}ok\n` : 'ok\n');
}

export async function serveHealth({ response, url, admin }: HttpExchange): Promise<void> {
  const reason = unhealthyReason(await admin.probeStatus.read(), url.searchParams);
  sendJson(response, reason === null ? 200 : 503, { health: String(reason === null), reason: reason ?? '' });
}

function unhealthyReason(status: NodeStatus, params: URLSearchParams): string | null {
  const excluded = params.getAll('exclude');
  const failureOf = (name: ReadyCheck): string | null => readyCheckFailure(name, status, null);
  if (status.rejectsGrowth && !excluded.includes('NOSPACE')) return 'ALARM NOSPACE';
  if (failureOf('data_corruption') !== null && !excluded.includes('CORRUPT')) return 'ALARM CORRUPT';
  if (params.get('serializable') === 'true') return failureOf('serializable_read');
  if (status.phase === 'serving' && status.leader === null) return 'RAFT NO LEADER';
  return failureOf('linearizable_read') ?? failureOf('non_learner');
}
