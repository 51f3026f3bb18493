/** `/livez`, `/readyz` and `/health`, with the checks, parameters and responses of etcd 3.5. */
import type { ServerResponse } from 'node:http';
import type { NodeStatus } from '../../status/node-status.ts';
import { READY_CHECKS, type ReadyCheck, readyCheckFailure } from '../../status/readiness.ts';
import type { HttpNode } from '../../admin/http-node.ts';
import { integerParam, invalidArgumentError } from './params.ts';
import type { HttpTarget } from './request-target.ts';
import { sendJson, sendText } from './responses.ts';

type ProbedNode = Pick<HttpNode, 'statusForProbe'>;
type Probe = (response: ServerResponse, url: HttpTarget, node: ProbedNode) => void | Promise<void>;
type CheckResult = readonly [name: ReadyCheck, failure: string | null];

/** Passes while the process answers, whatever the phase of the node: a restart would not help it. */
const serveLive: Probe = (response, url) => sendChecks(response, url, [['serializable_read', null]]);

export const PROBES: ReadonlyMap<string, Probe> = new Map([
  ['/livez', serveLive],
  ['/livez/serializable_read', serveLive],
  ['/readyz', readyProbe(READY_CHECKS)],
  ...READY_CHECKS.map((name) => [`/readyz/${name}`, readyProbe([name])] as const),
  ['/health', serveHealth],
]);

function readyProbe(names: readonly ReadyCheck[]): Probe {
  return async (response, url, node) => {
    // etcd ignores unknown parameters. A misspelt bound would let a balancer use a node that is far behind.
    const misspelt = [...url.searchParams.keys()].find((name) => name !== 'maxLagMs' && /lag/iu.test(name));
    if (misspelt !== undefined)
      throw invalidArgumentError(`unknown parameter "${misspelt}"; allowed: maxLagMs`);
    const maxLagMs = integerParam(url, 'maxLagMs', 0);
    const status = await node.statusForProbe();
    sendChecks(
      response,
      url,
      names.map((name) => [name, readyCheckFailure(name, status, maxLagMs)]),
    );
  };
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
  if (results.some(([, failure]) => failure !== null)) sendText(response, 503, `${lines}\n`);
  else sendText(response, 200, searchParams.has('verbose') ? `${lines}ok\n` : 'ok\n');
}

async function serveHealth(response: ServerResponse, url: HttpTarget, node: ProbedNode): Promise<void> {
  const reason = unhealthyReason(await node.statusForProbe(), url.searchParams);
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
