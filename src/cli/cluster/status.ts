/** Requests the status of every node over HTTP. This works even if the cluster has no quorum. */
import type { IncomingMessage } from 'node:http';
import * as v from 'valibot';
import { QuorateError, formatEndpoint, parseEndpoints, tlsFailure } from '../../server/cli-exports.ts';
import { askAt, refusalOf } from './http-request.ts';
import type { Reach } from './http-request.ts';
import { ONE_CLUSTER, twoClusters } from './two-clusters.ts';

export const memberSchema = v.looseObject({
  id: v.string(),
  client: v.string(),
  peer: v.optional(v.string(), ''),
  role: v.optional(v.string(), 'voter'),
  linked: v.optional(v.boolean(), true),
});

/** The fields that this command reads from a node's status. A newer node may send more. */
const statusSchema = v.looseObject({
  id: v.string(),
  phase: v.string(),
  waitingFor: v.string(),
  awaitsInit: v.optional(v.boolean()),
  cluster: v.string(),
  clusterId: v.nullable(v.string()),
  incarnation: v.optional(v.string()),
  role: v.string(),
  term: v.number(),
  leader: v.nullable(v.string()),
  commitIndex: v.number(),
  appliedIndex: v.number(),
  revision: v.number(),
  keyCount: v.number(),
  freeBytes: v.optional(v.nullable(v.number()), null),
  shortOfSpace: v.optional(v.array(v.string()), []),
  shortOfMemory: v.optional(v.array(v.string()), []),
  heap: v.optional(v.nullable(v.looseObject({ survivedBytes: v.number(), limitBytes: v.number() })), null),
  refusesGrowth: v.optional(v.boolean(), false),
  contested: v.optional(v.array(v.string()), []),
  forks: v.optional(v.array(v.looseObject({ stopped: v.nullable(v.string()), message: v.string() })), []),
  values: v.optional(v.looseObject({ memoryBytes: v.number(), coldBytes: v.number() }), {
    memoryBytes: 0,
    coldBytes: 0,
  }),
  integrity: v.optional(
    v.looseObject({ undecided: v.nullable(v.string()), damaged: v.optional(v.array(v.string()), []) }),
    { undecided: null, damaged: [] },
  ),
  hasVote: v.optional(v.boolean()),
  members: v.array(memberSchema),
});

export type KnownStatus = v.InferOutput<typeof statusSchema>;
export type Member = KnownStatus['members'][number];

/** The status of one member. */
export interface NodeReport {
  readonly id: string;
  /** The node's client address; empty if it is unknown. */
  readonly client: string;
  readonly status: KnownStatus | null;
  /** Why the status request failed; null if it succeeded. */
  readonly error: string | null;
  /** When the request was sent and answered, in milliseconds since 1970. */
  readonly asked?: { readonly fromMs: number; readonly untilMs: number };
}

export interface ClusterReport {
  readonly nodes: readonly NodeReport[];
  readonly leader: string | null;
  readonly term: number;
}

/** The result of a status request to one address. */
export interface Answer extends Omit<NodeReport, 'id'> {
  /** Set if the request failed for a permanent TLS reason, such as an untrusted certificate. */
  readonly refusal?: QuorateError | null;
}

/** The error text for a node that does not answer before the timeout. */
export const NO_ANSWER = 'no answer in time';

const BODY_BYTES_MAX = 1024 * 1024;

export async function askNode(reach: Reach, client: string, timeoutMs: number): Promise<Answer> {
  const signal = AbortSignal.timeout(timeoutMs);
  const fromMs = Date.now();
  try {
    const parsed = v.safeParse(statusSchema, JSON.parse(await bodyOf(reach, client, '/v1/status', signal)));
    if (!parsed.success) throw new Error('it is not a Quorate node, or one of another version');
    return { client, status: parsed.output, error: null, asked: { fromMs, untilMs: Date.now() } };
  } catch (error) {
    const refusal = error instanceof Error ? tlsFailure(error, reach.tls !== undefined) : null;
    const why = signal.aborted ? NO_ANSWER : (refusal?.message ?? reasonOf(error));
    return { client, status: null, error: why, refusal };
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
    return { client: answer.client, status: null, error: `a node of another cluster answers: ${clusterId}` };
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
  const term = up.reduce((newest, { status }) => Math.max(newest, status?.term ?? 0), 0);
  const leader = up.find(({ status }) => status?.role === 'leader' && status.term === term)?.id ?? null;
  const absent = missing(up, membersIn({ nodes: up, leader }), silent, homes);
  const nodes = [...up, ...absent].toSorted((a, b) => a.id.localeCompare(b.id));
  return { nodes, leader, term };
}

/**
 * Returns the leader's list of members. If there is no leader, returns the list of the node with the highest applied
 * index, because a node that is behind may still list a removed member.
 */
export function membersIn({ nodes, leader }: Pick<ClusterReport, 'nodes' | 'leader'>): readonly Member[] {
  const up = nodes.flatMap(({ status }) => (status === null ? [] : [status]));
  const [furthest] = up.toSorted((one, other) => other.appliedIndex - one.appliedIndex);
  return (up.find(({ id }) => id === leader) ?? furthest)?.members ?? [];
}

/** Returns the voters. A learner, or a member that is being removed, does not count for a majority. */
export function votersIn(report: ClusterReport): readonly NodeReport[] {
  const members = membersIn(report);
  // No node has reported a membership, so treat every node as a voter.
  if (members.length === 0) return report.nodes;
  const voters = new Set(members.flatMap(({ id, role }) => (role === 'voter' ? [id] : [])));
  return report.nodes.filter(({ id }) => voters.has(id));
}

/**
 * Returns a node's state for display:
 * - `learner` or `leaving` for a non-voting member
 * - `down` for a voter that did not answer
 * - the Raft role for a voter that is serving clients
 * - the phase, such as `starting`, for any other voter
 */
export function stateOf(report: ClusterReport, { id, status }: NodeReport): string {
  const part = membersIn(report).find((member) => member.id === id)?.role ?? 'voter';
  if (part !== 'voter' && status?.role !== 'leader') return part;
  if (status === null) return 'down';
  return status.phase === 'serving' ? status.role : status.phase;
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
    if (found !== undefined) return { id, client: found.client, status: null, error: found.error };
    const tried = others.map(({ client, error }) => `${client} ${error}`).join(', ');
    const error = `no other node is connected to it${tried === '' ? '' : ` (tried ${tried})`}`;
    return { id, client: '', status: null, error };
  });
}
