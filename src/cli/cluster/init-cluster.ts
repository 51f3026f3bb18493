/** Sends `init` to one of the endpoints, after it has checked that none of them belongs to a cluster. */

import { withOutcome } from '../../admin/failures.ts';
import { withLoopbackHint } from '../../admin/loopback-names.ts';
import { type ResponseOf, ROUTES } from '../../admin/routes.ts';
import { systemClock } from '../../base/system-clock.ts';
import { sleep } from '../../base/wait.ts';
import { describePeerMismatch, formatMemberIds, SPLIT_BRAIN_HINT } from '../../health/cluster-identity.ts';
import { STATUS_TIMEOUT_MS } from '../../wire/defaults.ts';
import { errorWithHint, QuorateError } from '../../wire/errors.ts';
import {
  DEFAULT_ENDPOINTS,
  describeFailures,
  formatEndpoint,
  parseEndpoints,
} from '../../wire/names/endpoints.ts';
import type { ConnectionSettings } from './connection.ts';
import { fetchNodeStatus, type StatusResult } from './fetch-status.ts';
import { nodeClient } from './node-client.ts';

export type InitResult = ResponseOf<'init'>;

export interface InitClusterOptions {
  readonly timeoutMs: number;
  /** How long every node must have run. @default the node's own default */
  readonly minUptimeMs?: number;
  /** The text of the first access rules. */
  readonly access?: string | undefined;
  readonly signal?: AbortSignal;
}

const RETRY_DELAY_MS = 100;
/**
 * The node fails the request at the deadline. Its response, which has the reason, may take this much longer.
 */
const RESPONSE_GRACE_MS = 2_000;
/** The errors of a node that is starting or restarting. */
const TRANSIENT_CODES: ReadonlySet<string> = new Set(['UNAVAILABLE', 'SHUTTING_DOWN', 'TIMEOUT']);

/**
 * Bootstraps a cluster, or returns the one that exists. Waits until the deadline for nodes that are starting.
 */
export async function initCluster(
  connection: ConnectionSettings,
  options: InitClusterOptions,
): Promise<InitResult> {
  const untilMs = performance.now() + options.timeoutMs;
  for (let mayHaveBootstrapped = false; ;) {
    const responses = await fetchEndpointStatuses(connection);
    const result = await tryInit(connection, responses, options, untilMs);
    // After a lost response, the cluster that the nodes now have is the one that this command has asked for.
    if (!QuorateError.is(result)) return { ...result, isNew: result.isNew || mayHaveBootstrapped };
    mayHaveBootstrapped ||= result.outcome === 'unknown' && !responses.some(knowsOfCluster);
    const isOver = performance.now() + RETRY_DELAY_MS >= untilMs || options.signal?.aborted === true;
    if (isOver || !TRANSIENT_CODES.has(result.code)) {
      throw mayHaveBootstrapped
        ? withOutcome(result, 'unknown', result.details.hint ?? ROUTES.init.unknownHint)
        : withLoopbackHint(
            result,
            responses.flatMap(({ status }) => status ?? []),
          );
    }
    await sleep(systemClock, RETRY_DELAY_MS);
  }
}

/**
 * A node that is still opening its files does not await `init` either, but it has no connection to a peer
 * yet.
 */
function knowsOfCluster({ status }: StatusResult): boolean {
  if (status === null || status.awaitsInit) return false;
  return status.clusterId !== null || status.members.some(({ id, linked }) => linked && id !== status.id);
}

/** Requests the status of each endpoint. */
export async function fetchEndpointStatuses(
  connection: ConnectionSettings,
): Promise<readonly StatusResult[]> {
  const clients = new Set(parseEndpoints(connection.endpoints).map(formatEndpoint));
  return await Promise.all(
    [...clients].map((client) => fetchNodeStatus(connection, client, STATUS_TIMEOUT_MS)),
  );
}

async function tryInit(
  connection: ConnectionSettings,
  responses: readonly StatusResult[],
  options: InitClusterOptions,
  untilMs: number,
): Promise<InitResult | QuorateError> {
  const [clusterId, ...others] = new Set(responses.flatMap(({ status }) => status?.clusterId ?? []));
  if (others.length > 0) {
    return new QuorateError(
      'WRONG_CLUSTER',
      `the endpoints belong to different clusters (${[clusterId, ...others].join(', ')})`,
      { details: { hint: SPLIT_BRAIN_HINT } },
    );
  }
  if (clusterId !== undefined && options.access === undefined) return { clusterId, isNew: false };
  // A member tells whether its cluster was bootstrapped with these rules.
  const member = responses.find(({ status }) => (status?.clusterId ?? null) !== null);
  const target = member?.client ?? chooseInitEndpoint(connection, responses);
  if (QuorateError.is(target)) return target;
  const timeoutMs = Math.max(0, Math.round(untilMs - performance.now()));
  const { minUptimeMs, access: body = '', signal } = options;
  const call = { node: target, body, signal, timeoutMs: timeoutMs + RESPONSE_GRACE_MS };
  try {
    return await nodeClient(connection).call('init', { timeoutMs, minUptimeMs }, call);
  } catch (error) {
    if (QuorateError.is(error)) return error;
    throw error;
  }
}

/** Returns the endpoint to send `init` to, or why there is none. No endpoint has reported a cluster. */
function chooseInitEndpoint(
  { endpoints }: ConnectionSettings,
  responses: readonly StatusResult[],
): string | QuorateError {
  const rejection = responses.find((response) => (response.rejection ?? null) !== null)?.rejection ?? null;
  if (rejection !== null) return rejection;
  // A node that has not opened its data directory yet may still turn out to be a member.
  const open = responses.flatMap(({ client, status }) =>
    status === null || status.incarnation === '' ? [] : [{ client, status }],
  );
  const unresponsive = responses.filter(({ client }) => !open.some((each) => each.client === client));
  const tried = describeFailures(
    unresponsive.map(({ client, status, error }) => [client, String(error ?? status?.waitingFor)]),
    ' ',
  );
  // Prefer a node that will reject: it has heard of a cluster, or it denies this principal. It then gives the
  // reason.
  const rejecting =
    open.find(({ status }) => !status.awaitsInit) ??
    unresponsive.find(({ error }) => error === 'PERMISSION_DENIED');
  if (rejecting !== undefined) return rejecting.client;
  const [first] = open;
  if (first === undefined) return new QuorateError('UNAVAILABLE', `no node responded (tried ${tried})`);
  const difference = describePeerMismatch(open.map(({ status }) => status));
  if (difference !== null) {
    const hint = 'start all nodes with the same --peers, then rerun init';
    return errorWithHint('NOT_BOOTSTRAPPED', `cannot bootstrap a cluster: ${difference}`, hint);
  }
  // More endpoints than peers suggest that the cluster has grown since `--peers` was written.
  if (
    endpoints !== DEFAULT_ENDPOINTS &&
    unresponsive.length > 0 &&
    responses.length > first.status.members.length
  ) {
    const message = `cannot bootstrap a cluster: ${first.status.id} lists only the peers ${formatMemberIds(first.status)}, and additional endpoints are not responding (${tried})`;
    const hint =
      'if they are members of its cluster, start them and do not run init; otherwise remove them from --endpoints';
    return errorWithHint('UNAVAILABLE', message, hint);
  }
  return first.client;
}
