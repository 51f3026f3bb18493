/** Requests the status of every node over HTTP. This works even if the cluster has no quorum. */
import { requestFailureKind } from '../../admin/failures.ts';
import { isConnectedTo, type MemberStatus } from '../../admin/status.ts';
import { describeSplitBrain, SPLIT_BRAIN_HINT } from '../../health/cluster-identity.ts';
import type { ClusterReport, NodeReport } from '../../health/report.ts';
import { buildClusterReport, currentMembers, NO_RESPONSE } from '../../health/report.ts';
import { isProxyError } from '../../network/proxy-failures.ts';
import { TLS_UNSUPPORTED } from '../../network/tls-failures.ts';
import { errorWithHint, QuorateError } from '../../wire/errors.ts';
import {
  allowsDiscovery,
  describeFailures,
  formatEndpoint,
  parseEndpoints,
} from '../../wire/names/endpoints.ts';
import { findRecoveredCluster, type Lineage } from '../../wire/names/lineage.ts';
import { type ConnectionSettings, isSecure, sendsPlaintextPassword } from './connection.ts';
import { nodeClient } from './node-client.ts';
import { isTlsMismatch } from './tls-mismatch.ts';

/** The result of a status request to one address. */
export interface StatusResult extends Omit<NodeReport, 'id'> {
  /** Set if the request failed for a permanent TLS reason, such as an untrusted certificate. */
  readonly rejection?: QuorateError | null;
}

const ACCESS_DENIED_CODES: ReadonlySet<string> = new Set(['UNAUTHENTICATED', 'PERMISSION_DENIED']);

export async function fetchNodeStatus(
  connection: ConnectionSettings,
  client: string,
  timeoutMs: number,
  { signal, relayTo }: { readonly signal?: AbortSignal; readonly relayTo?: string } = {},
): Promise<StatusResult> {
  const fromMs = Date.now();
  try {
    const status = await nodeClient(connection).call(
      'status',
      { node: relayTo },
      { node: client, timeoutMs, signal },
    );
    return { client, status, error: null, requestTime: { fromMs, untilMs: Date.now() } };
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    const rejection = requestFailureKind(error) === null ? error : null;
    // A node that denies this principal its status, or disagrees about TLS, has still shown that it runs. An
    // error with a cause comes from this side of the connection.
    const isDenied = error.cause === undefined && ACCESS_DENIED_CODES.has(error.code);
    const hasTlsMismatch = await isTlsMismatch(error, client, timeoutMs);
    const isIncompatible = rejection?.code === 'PROTOCOL_MISMATCH' && error.message !== TLS_UNSUPPORTED;
    const isRunning = isDenied || hasTlsMismatch || isIncompatible;
    const isUntrusted = !isDenied && rejection?.code === 'UNAUTHENTICATED';
    return {
      client,
      status: null,
      error: describeError(error),
      rejection,
      isRunning,
      isUntrusted,
      hasTlsMismatch,
    };
  }
}

function describeError(error: QuorateError): string {
  const { cause } = error;
  switch (requestFailureKind(error)) {
    case null:
      return error.message;
    case 'late':
      return NO_RESPONSE;
    case 'malformed':
      return cause instanceof SyntaxError
        ? 'response is not valid JSON'
        : 'not a Quorate node, or an incompatible version';
    case 'unreachable':
      if (!Error.isError(cause)) return String(cause);
      return 'code' in cause && typeof cause.code === 'string' ? cause.code : cause.message;
  }
}

/**
 * Requests the status from the given endpoints, and then from all members that those nodes list.
 * `nodeIdsByAddress` maps client addresses to node ids, so that the report can name a node that does not
 * respond.
 *
 * The report describes one cluster. Throws WRONG_CLUSTER if the given endpoints belong to several. A node of
 * another cluster at the address of a member counts as not responding, and so does one of a cluster that a
 * recovery has replaced.
 */
export async function fetchClusterReport(
  connection: ConnectionSettings,
  timeoutMs: number,
  nodeIdsByAddress: ReadonlyMap<string, string> = new Map(),
): Promise<ClusterReport> {
  const responses = excludeSuperseded(await fetchAllStatuses(connection, timeoutMs), []);
  return buildSingleClusterReport(connection, responses, nodeIdsByAddress);
}

/**
 * Turns the responses of replaced clusters into failures. Their recovered clusters have responded too, or are
 * `known`.
 */
export function excludeSuperseded(
  responses: readonly StatusResult[],
  known: readonly Lineage[],
): readonly StatusResult[] {
  const lineages = [...known, ...responses.flatMap(({ status }) => status ?? [])];
  return responses.map((response) => {
    const clusterId = response.status?.clusterId ?? null;
    const recoveredCluster = findRecoveredCluster(lineages, clusterId);
    if (clusterId === null || recoveredCluster === undefined) return response;
    const error = `superseded by recovered cluster ${recoveredCluster.clusterId}`;
    return { client: response.client, status: null, error, otherClusterId: clusterId };
  });
}

/** See `fetchClusterReport`. */
export function buildSingleClusterReport(
  connection: ConnectionSettings,
  responses: readonly StatusResult[],
  nodeIdsByAddress: ReadonlyMap<string, string>,
): ClusterReport {
  const endpoints = listEndpoints(connection);
  const given = responses.filter(({ client }) => endpoints.includes(client));
  const [own, ...others] = new Set(given.flatMap(({ status }) => status?.clusterId ?? []));
  const conflict = describeSplitBrain(distinctNodes(responses));
  if (conflict === null) return buildReport(responses, nodeIdsByAddress);
  const hasOneId = responses.every(({ status }) => (status?.clusterId ?? own) === own);
  if (own === undefined || others.length > 0 || hasOneId) {
    throw errorWithHint('WRONG_CLUSTER', conflict, SPLIT_BRAIN_HINT);
  }
  const ofOwn = responses.map((response): StatusResult => {
    const clusterId = response.status?.clusterId ?? own;
    if (clusterId === own) return response;
    const error = `node belongs to a different cluster: ${clusterId}`;
    return { client: response.client, status: null, error, otherClusterId: clusterId };
  });
  return buildReport(ofOwn, nodeIdsByAddress);
}

/**
 * Like `fetchClusterReport`, but reports every node that responds, even if they belong to several clusters.
 * Each node also checks its next start now.
 */
export async function fetchFullClusterReport(
  connection: ConnectionSettings,
  timeoutMs: number,
): Promise<ClusterReport> {
  const direct = buildReport(await fetchAllStatuses(connection, timeoutMs), new Map());
  const report = await withIndirectStatuses(connection, direct, timeoutMs);
  const nodes = await Promise.all(report.nodes.map((node) => withNextStart(connection, node, timeoutMs)));
  // Behind a proxy that terminates TLS, nodes that differ from this client agree with each other.
  const isTlsProxied =
    isSecure(connection) && nodes.some(({ status }) => status?.certificateValidMs === null);
  return {
    ...report,
    nodes: isTlsProxied ? nodes.map((node) => ({ ...node, hasTlsMismatch: false })) : nodes,
  };
}

/**
 * Adds the status of members that are reachable only through another node, as with a port-forward, or at
 * their last known address, as across a partition. A member that is one of the given endpoints, or that
 * rejected the request, stays a failure because applications would get the same error.
 *
 * The relayed request also verifies the peer's connection, which outlasts a dead host by a few seconds.
 */
export async function withIndirectStatuses(
  connection: ConnectionSettings,
  report: ClusterReport,
  timeoutMs: number,
): Promise<ClusterReport> {
  const relayFor = (node: NodeReport): string | undefined => {
    // A node that is connected to a responding one has a TLS mismatch only because a proxy terminates TLS.
    const hasRejected = node.isRunning === true && node.hasTlsMismatch !== true;
    const hasResponded = node.status !== null || hasRejected || node.isUntrusted === true;
    if (hasResponded || node.otherClusterId !== undefined) return undefined;
    return report.nodes.find(({ status }) => status !== null && isConnectedTo(status, node.id))?.client;
  };
  const lastAddressOf = (node: NodeReport): string | undefined => {
    if (!allowsDiscovery(connection.endpoints)) return undefined;
    const address = currentMembers(report).find(({ id }) => id === node.id)?.lastClient;
    return node.client !== '' || listEndpoints(connection).includes(address ?? '') ? undefined : address;
  };
  if (report.nodes.every((node) => (relayFor(node) ?? lastAddressOf(node)) === undefined)) return report;
  // Reachable nodes are queried again. Their status may be a full timeout old, which would look like
  // replication lag.
  const query = async (node: NodeReport): Promise<NodeReport> => {
    const relayedBy = relayFor(node);
    const client = lastAddressOf(node) ?? node.client;
    if (node.status === null && relayedBy === undefined && client === node.client) return node;
    // Any process may have taken over a last known address, and only TLS would detect that.
    const isUnverified = client !== node.client && sendsPlaintextPassword(connection);
    const sender = isUnverified ? { endpoints: client } : connection;
    const result = await fetchNodeStatus(sender, relayedBy ?? client, timeoutMs, { relayTo: node.id });
    if (result.hasTlsMismatch === true && relayedBy === undefined) return { ...node, ...result };
    if (isUnverified) return node;
    if (result.status === null) {
      const isSilent = result.error === NO_RESPONSE || result.rejection?.code === 'UNAVAILABLE';
      return relayedBy !== undefined && isSilent ? { ...node, hasRelayFailed: true } : node;
    }
    if (relayedBy !== undefined && listEndpoints(connection).includes(node.client)) return node;
    // A node of another cluster may have taken over the last known address.
    const isOwn = report.nodes.some(({ status }) => status?.clusterId === result.status?.clusterId);
    return isOwn || client === node.client ? { ...node, ...result, client, relayedBy } : node;
  };
  return buildClusterReport(await Promise.all(report.nodes.map(query)));
}

async function withNextStart(
  connection: ConnectionSettings,
  node: NodeReport,
  timeoutMs: number,
): Promise<NodeReport> {
  if (node.status?.startProblems === undefined) return node;
  try {
    // The request names the node even at its own address, which may be that of a load balancer.
    const params = { node: node.id };
    const options = { node: node.relayedBy ?? node.client, timeoutMs };
    const { problems } = await nodeClient(connection).call('nextStart', params, options);
    return { ...node, status: { ...node.status, startProblems: problems } };
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    return { ...node, startCheckError: describeError(error) };
  }
}

export function listEndpoints({ endpoints }: ConnectionSettings): readonly string[] {
  return parseEndpoints(endpoints).map(formatEndpoint);
}

export async function fetchAllStatuses(
  connection: ConnectionSettings,
  timeoutMs: number,
  more: readonly string[] = [],
): Promise<readonly StatusResult[]> {
  const asked = new Map<string, StatusResult>();
  const discovers = allowsDiscovery(connection.endpoints);
  let next = [...listEndpoints(connection), ...(discovers ? more : [])];
  while (next.length > 0) {
    const responses = await Promise.all(
      [...new Set(next)].map((client) => fetchNodeStatus(connection, client, timeoutMs)),
    );
    for (const response of responses) asked.set(response.client, response);
    const named = responses.flatMap(({ status }) => status?.members ?? []).map(({ client }) => client);
    next = named.filter((client) => discovers && client !== '' && !asked.has(client));
  }
  const results = [...asked.values()];
  // If a node has responded although its own certificate is not trusted, a proxy terminates TLS. The members'
  // own addresses then count as unreachable, so that their statuses are relayed.
  const isBehindProxy = results.some(({ status }) => {
    const own = status?.members.find(({ id }) => id === status.id);
    return asked.get(own?.client ?? '')?.isUntrusted === true;
  });
  return isBehindProxy ? results.map((result) => ({ ...result, isUntrusted: false })) : results;
}

/**
 * Combines the responses into a report with one entry for each node. Throws if no node responded. If every
 * member responded at some address, the addresses that did not respond are left out of the report.
 */
export function buildReport(
  responses: readonly StatusResult[],
  nodeIdsByAddress: ReadonlyMap<string, string>,
): ClusterReport {
  const up = distinctNodes(responses);
  const unresponsive = responses.filter(({ status }) => status === null);
  if (up.length === 0) {
    const tried = describeFailures(
      unresponsive.map(({ client, error }) => [client, String(error)]),
      ' ',
    );
    const [cause] = unresponsive.flatMap(({ rejection }) => rejection ?? []);
    const details = isProxyError(cause) ? cause.details : {};
    throw new QuorateError(cause?.code ?? 'UNAVAILABLE', `no node responded (tried ${tried})`, {
      cause,
      details,
    });
  }
  const absent = buildMissingMemberReports(
    up,
    currentMembers(buildClusterReport(up)),
    unresponsive,
    nodeIdsByAddress,
  );
  return buildClusterReport([...up, ...absent].toSorted((a, b) => a.id.localeCompare(b.id)));
}

/**
 * Returns the nodes that responded. A node that responded at two addresses is listed once, with the one that
 * it advertises: the other may be that of a load balancer, which sends the next request to another node.
 */
function distinctNodes(responses: readonly StatusResult[]): readonly NodeReport[] {
  const nodes = new Map<string, NodeReport>();
  for (const { status, ...response } of responses) {
    if (status === null) continue;
    const key = `${status.clusterId} ${status.id}`;
    const isAdvertised = status.members.some(
      ({ id, client }) => id === status.id && client === response.client,
    );
    if (isAdvertised || !nodes.has(key)) nodes.set(key, { ...response, id: status.id, status });
  }
  return [...nodes.values()].map((node) => withCopy(node, responses));
}

/**
 * Finds a second process that responds as `node`. Returns the one that has the peer address which the other
 * nodes know, with the client address of the other one.
 */
function withCopy(node: NodeReport, responses: readonly StatusResult[]): NodeReport {
  const { id } = node;
  const entryIn = ({ status }: StatusResult): MemberStatus | undefined =>
    status?.members.find((member) => member.id === id);
  const ofCluster = responses.filter(({ status }) => status?.clusterId === node.status?.clusterId);
  const twin = ofCluster.find(
    (other) =>
      other.status?.id === id &&
      other.status.incarnation === node.status?.incarnation &&
      entryIn(other)?.client !== entryIn(node)?.client,
  );
  if (twin === undefined) return node;
  const isKnown = ofCluster.some(
    (other) => other.status?.id !== id && entryIn(other)?.peer === entryIn(node)?.peer,
  );
  return isKnown ? { ...node, copyAt: twin.client } : { ...twin, id, copyAt: node.client };
}

/**
 * Returns a report for each member that did not respond. A report may lack the member's client address,
 * because only the nodes that are connected to a member know that address.
 */
function buildMissingMemberReports(
  up: readonly NodeReport[],
  members: readonly MemberStatus[],
  unresponsive: readonly StatusResult[],
  nodeIdsByAddress: ReadonlyMap<string, string>,
): readonly NodeReport[] {
  const present = new Set(up.map(({ id }) => id));
  const ids = members.flatMap(({ id }) => (present.has(id) ? [] : [id]));
  const named = up
    .flatMap(({ status }) => status?.members ?? [])
    .flatMap(({ id, client }) => (client === '' || present.has(id) ? [] : [[client, id] as const]));
  const mismatched = unresponsive.flatMap(({ client, hasTlsMismatch }) =>
    hasTlsMismatch === true ? client : [],
  );
  const remembered = members.flatMap(({ id, lastClient = '' }) =>
    mismatched.includes(lastClient) ? [[lastClient, id] as const] : [],
  );
  const known = new Map([...remembered, ...nodeIdsByAddress, ...named]);
  // Forwarded ports cannot be matched to members, but there may be one that responds for each of them.
  const hasTlsMismatch = remembered.length === 0 && mismatched.length >= ids.length;
  const others = unresponsive.filter(({ client }) => !known.has(client));
  return ids.map((id) => {
    const home = unresponsive.find(({ client }) => known.get(client) === id);
    // If exactly one member did not respond, and exactly one unidentified address did not respond, assume
    // that the address belongs to that member.
    const found = home ?? (ids.length === 1 && others.length === 1 ? others[0] : undefined);
    if (found !== undefined) return { ...found, id };
    const tried = others.map(({ client, error }) => `${client} ${error}`).join(', ');
    const error = `no other node is connected to it${tried === '' ? '' : ` (tried ${tried})`}`;
    return { id, client: '', status: null, error, hasTlsMismatch };
  });
}
