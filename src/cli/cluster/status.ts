/** Requests the status of every node over HTTP. This works even if the cluster has no quorum. */
import type { IncomingMessage } from 'node:http';
import { ONE_CLUSTER, twoClusters } from '../../health/clusters.ts';
import { clusterReportOf, membersIn, NO_ANSWER } from '../../health/report.ts';
import type { ClusterReport, NodeReport } from '../../health/report.ts';
import { type Member, readStatus } from '../../health/status.ts';
import { QuorateError, formatEndpoint, parseEndpoints, tlsFailure } from '../../server/cli-exports.ts';
import { askAt, refusalOf } from './http-request.ts';
import type { Reach } from './http-request.ts';

/** The result of a status request to one address. */
export interface Answer extends Omit<NodeReport, 'id'> {
  /** Set if the request failed for a permanent TLS reason, such as an untrusted certificate. */
  readonly refusal?: QuorateError | null;
}

const BODY_BYTES_MAX = 1024 * 1024;
const DENIED: ReadonlySet<string> = new Set(['UNAUTHENTICATED', 'PERMISSION_DENIED']);

export async function askNode(reach: Reach, client: string, timeoutMs: number): Promise<Answer> {
  const signal = AbortSignal.timeout(timeoutMs);
  const fromMs = Date.now();
  try {
    const status = readStatus(JSON.parse(await bodyOf(reach, client, '/v1/status', signal)));
    if (status === null) throw new Error('it is not a Quorate node, or one of another version');
    return { client, status, error: null, asked: { fromMs, untilMs: Date.now() } };
  } catch (error) {
    const refusal = error instanceof Error ? tlsFailure(error, reach.tls !== undefined) : null;
    const why = signal.aborted ? NO_ANSWER : (refusal?.message ?? reasonOf(error));
    // A node that denies this caller its status has still shown that it runs.
    const isRunning = QuorateError.is(error) && DENIED.has(error.code);
    return { client, status: null, error: why, refusal, isRunning };
  }
}

/** Sends an HTTP request to a node and returns the response body. Rejects with the node's error unless it is a 200. */
export async function bodyOf(
  reach: Reach,
  client: string,
  path: string,
  signal: AbortSignal,
  method: 'GET' | 'POST' = 'GET',
): Promise<string> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    askAt(reach, client, path, signal, resolve, method).on('error', reject);
  });
  if (response.statusCode !== 200) throw await refusalOf(response);
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    if (!Buffer.isBuffer(chunk)) continue;
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > BODY_BYTES_MAX) throw new Error('its answer is too long for a Quorate node');
  }
  return Buffer.concat(chunks).toString('utf8');
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof SyntaxError) return 'its answer is not JSON';
  return 'code' in error && typeof error.code === 'string' ? error.code : error.message;
}

/**
 * Requests the status from the given endpoints, and then from all members that those nodes list. `homes` maps client
 * addresses to node ids, so that the report can name a node that does not answer.
 *
 * The report describes one cluster. Throws WRONG_CLUSTER if the given endpoints belong to several. A node of another
 * cluster at the address of a member counts as not answering.
 */
export async function askCluster(
  reach: Reach,
  timeoutMs: number,
  homes: ReadonlyMap<string, string> = new Map(),
): Promise<ClusterReport> {
  const answers = await askAll(reach, timeoutMs);
  const endpoints = endpointsIn(reach);
  const given = answers.filter(({ client }) => endpoints.includes(client));
  const [own, ...others] = new Set(given.flatMap(({ status }) => status?.clusterId ?? []));
  const conflict = twoClusters(distinct(answers));
  if (conflict === null) return reportOf(answers, homes);
  const hasOneId = answers.every(({ status }) => (status?.clusterId ?? own) === own);
  if (own === undefined || others.length > 0 || hasOneId) {
    throw new QuorateError('WRONG_CLUSTER', conflict, { details: { hint: ONE_CLUSTER } });
  }
  const ofOwn = answers.map((answer): Answer => {
    const clusterId = answer.status?.clusterId ?? own;
    if (clusterId === own) return answer;
    const error = `a node of another cluster answers: ${clusterId}`;
    return { client: answer.client, status: null, error, otherClusterId: clusterId };
  });
  return reportOf(ofOwn, homes);
}

/** Like `askCluster`, but reports every node that answers, even if they belong to several clusters. */
export async function askEveryNode(reach: Reach, timeoutMs: number): Promise<ClusterReport> {
  return reportOf(await askAll(reach, timeoutMs), new Map());
}

function endpointsIn({ endpoints }: Reach): readonly string[] {
  return parseEndpoints(endpoints).map(formatEndpoint);
}

async function askAll(reach: Reach, timeoutMs: number): Promise<readonly Answer[]> {
  const asked = new Map<string, Answer>();
  let next = endpointsIn(reach);
  while (next.length > 0) {
    const answers = await Promise.all([...new Set(next)].map((client) => askNode(reach, client, timeoutMs)));
    for (const answer of answers) asked.set(answer.client, answer);
    const named = answers.flatMap(({ status }) => status?.members ?? []).map(({ client }) => client);
    next = named.filter((client) => client !== '' && !asked.has(client));
  }
  return [...asked.values()];
}

/**
 * Combines the answers into a report with one entry for each node. Throws if no node answered. If every member answered
 * at some address, the addresses that did not answer are left out of the report.
 */
export function reportOf(answers: readonly Answer[], homes: ReadonlyMap<string, string>): ClusterReport {
  const up = distinct(answers);
  const silent = answers.filter(({ status }) => status === null);
  if (up.length === 0) {
    const tried = silent.map(({ client, error }) => `${client} ${error}`).join(', ');
    const code = silent.find(({ refusal = null }) => refusal !== null)?.refusal?.code;
    throw new QuorateError(code ?? 'UNAVAILABLE', `no node answers (tried ${tried})`);
  }
  const absent = missing(up, membersIn(clusterReportOf(up)), silent, homes);
  return clusterReportOf([...up, ...absent].toSorted((a, b) => a.id.localeCompare(b.id)));
}

/** Returns the nodes that answered. A node that answered at two addresses is listed once. */
function distinct(answers: readonly Answer[]): readonly NodeReport[] {
  const nodes = new Map<string, NodeReport>();
  for (const { status, ...answer } of answers) {
    if (status === null) continue;
    const key = `${status.clusterId} ${status.id}`;
    if (!nodes.has(key)) nodes.set(key, { ...answer, id: status.id, status });
  }
  return [...nodes.values()];
}

/**
 * Returns a report for each member that did not answer. A report may lack the member's client address, because only the
 * nodes that are connected to a member know that address.
 */
function missing(
  up: readonly NodeReport[],
  members: readonly Member[],
  silent: readonly Answer[],
  homes: ReadonlyMap<string, string>,
): readonly NodeReport[] {
  const present = new Set(up.map(({ id }) => id));
  const ids = members.flatMap(({ id }) => (present.has(id) ? [] : [id]));
  const named = up
    .flatMap(({ status }) => status?.members ?? [])
    .flatMap(({ id, client }) => (client === '' || present.has(id) ? [] : [[client, id] as const]));
  const known = new Map([...homes, ...named]);
  const others = silent.filter(({ client }) => !known.has(client));
  return ids.map((id) => {
    const home = silent.find(({ client }) => known.get(client) === id);
    // If exactly one member did not answer, and exactly one unidentified address did not answer, assume that the
    // address belongs to that member.
    const found = home ?? (ids.length === 1 && others.length === 1 ? others[0] : undefined);
    if (found !== undefined) return { ...found, id };
    const tried = others.map(({ client, error }) => `${client} ${error}`).join(', ');
    const error = `no other node is connected to it${tried === '' ? '' : ` (tried ${tried})`}`;
    return { id, client: '', status: null, error };
  });
}
