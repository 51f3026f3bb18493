/** Sends `init` to one of the endpoints, after it has checked that none of them belongs to a cluster. */
import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import { differentPeers, peersOf } from '../../health/clusters.ts';
import { DEFAULT_ENDPOINTS, formatEndpoint, parseEndpoints, QuorateError } from '../../server/cli-exports.ts';
import type { Reach } from './http-request.ts';
import { type Answer, askNode, bodyOf } from './status.ts';

const resultSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ clusterId: v.string(), isNew: v.boolean() }),
);

export type Founded = v.InferOutput<typeof resultSchema>;

export interface FoundingOrder {
  readonly timeoutMs: number;
  /** How long every node must have run. @default the node's own default */
  readonly minUptimeMs?: number;
  readonly signal?: AbortSignal;
}

const STATUS_TIMEOUT_MS = 2_000;
const AGAIN_MS = 100;
/** The node ends the request at the deadline. Its answer, which has the reason, may take this much longer. */
const ANSWER_MS = 2_000;
/** The errors of a node that is starting or restarting. */
const PASSING: ReadonlySet<string> = new Set(['UNAVAILABLE', 'SHUTTING_DOWN', 'TIMEOUT']);

/** Founds a cluster, or returns the one that exists. Waits until the deadline for nodes that are starting. */
export async function foundCluster(reach: Reach, order: FoundingOrder): Promise<Founded> {
  const untilMs = performance.now() + order.timeoutMs;
  for (;;) {
    const ending = await attempt(reach, order, untilMs);
    if (!QuorateError.is(ending)) return ending;
    const isOver = performance.now() + AGAIN_MS >= untilMs || order.signal?.aborted === true;
    if (isOver || !PASSING.has(ending.code)) throw ending;
    await sleep(AGAIN_MS);
  }
}

/** Requests the status of each endpoint. */
export async function askEndpoints(reach: Reach): Promise<readonly Answer[]> {
  const clients = new Set(parseEndpoints(reach.endpoints).map(formatEndpoint));
  return await Promise.all([...clients].map((client) => askNode(reach, client, STATUS_TIMEOUT_MS)));
}

async function attempt(reach: Reach, order: FoundingOrder, untilMs: number): Promise<Founded | QuorateError> {
  const answers = await askEndpoints(reach);
  const [clusterId, ...others] = new Set(answers.flatMap(({ status }) => status?.clusterId ?? []));
  if (others.length > 0)
    return new QuorateError(
      'WRONG_CLUSTER',
      `nothing was changed: the endpoints belong to different clusters (${[clusterId, ...others].join(', ')})`,
    );
  if (clusterId !== undefined) return { clusterId, isNew: false };
  const target = targetOf(reach, answers);
  if (QuorateError.is(target)) return target;
  const timeoutMs = Math.max(0, Math.round(untilMs - performance.now()));
  const uptime = order.minUptimeMs === undefined ? '' : `&minUptimeMs=${order.minUptimeMs}`;
  const signal = AbortSignal.any([
    AbortSignal.timeout(timeoutMs + ANSWER_MS),
    ...(order.signal ? [order.signal] : []),
  ]);
  try {
    return v.parse(
      resultSchema,
      await bodyOf(reach, target, `/v1/init?timeoutMs=${timeoutMs}${uptime}`, signal, 'POST'),
    );
  } catch (cause) {
    if (QuorateError.is(cause)) return cause;
    const details = { hint: 'repeat init: it finishes what has begun' };
    return new QuorateError('UNAVAILABLE', `${target} did not answer init`, {
      cause,
      outcome: 'unknown',
      details,
    });
  }
}

/** Returns the endpoint to send `init` to, or why there is none. No endpoint has reported a cluster. */
function targetOf({ endpoints }: Reach, answers: readonly Answer[]): string | QuorateError {
  const refusal = answers.find((answer) => (answer.refusal ?? null) !== null)?.refusal ?? null;
  if (refusal !== null) return refusal;
  // A node that has not opened its data directory yet may still turn out to be a member.
  const open = answers.flatMap(({ client, status }) =>
    status === null || status.incarnation === '' ? [] : [{ client, status }],
  );
  const silent = answers.filter(({ client }) => !open.some((each) => each.client === client));
  const tried = silent
    .map(({ client, status, error }) => `${client} ${error ?? status?.waitingFor}`)
    .join(', ');
  // Prefer a node that will refuse: it has heard of a cluster, or it denies this caller. It then gives the reason.
  const refusing =
    open.find(({ status }) => !status.awaitsInit) ??
    silent.find(({ error }) => error === 'PERMISSION_DENIED');
  if (refusing !== undefined) return refusing.client;
  const [first] = open;
  if (first === undefined) return new QuorateError('UNAVAILABLE', `no node answers (tried ${tried})`);
  const difference = differentPeers(open.map(({ status }) => status));
  if (difference !== null) {
    const details = { hint: 'start all nodes with the same --peers, and repeat init' };
    return new QuorateError('NOT_FOUNDED', `no cluster was founded: ${difference}`, { details });
  }
  // More endpoints than peers suggest that the cluster has grown since `--peers` was written.
  if (endpoints !== DEFAULT_ENDPOINTS && silent.length > 0 && answers.length > first.status.members.length) {
    const message = `no cluster was founded: ${first.status.id} has only the peers ${peersOf(first.status)}, and further endpoints do not answer (${tried})`;
    const hint =
      'if they are members of its cluster, start them and do not run init; otherwise leave them out of --endpoints';
    return new QuorateError('UNAVAILABLE', message, { details: { hint } });
  }
  return first.client;
}
