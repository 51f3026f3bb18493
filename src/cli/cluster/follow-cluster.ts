/**
 * Keeps commands away from a cluster that a recovery has replaced, by the rule of the SDK
 * (wire/names/lineage.ts).
 */
import { SEED_TIMEOUT_MS } from '../../client/engine/rules/timeouts-and-limits.ts';
import type { ClusterReport } from '../../health/report.ts';
import { compareLineage, findRecoveredCluster, type Lineage } from '../../wire/names/lineage.ts';
import type { ConnectionSettings } from './connection.ts';
import {
  buildSingleClusterReport,
  excludeSuperseded,
  fetchAllStatuses,
  fetchNodeStatus,
  listEndpoints,
  type StatusResult,
} from './fetch-status.ts';

const MAX_KNOWN_CLUSTERS = 64;

/**
 * Builds cluster reports for a long-running command. It remembers the clusters and the members that it has
 * seen.
 */
export class ClusterReportPoller {
  readonly #connection: ConnectionSettings;
  /** The cluster of the latest report is the last. */
  #known: readonly Lineage[];
  /**
   * The client address of each member. Nodes forget the address of a partitioned member, where a recovered
   * cluster may begin.
   */
  #addresses: ReadonlyMap<string, string> = new Map();

  constructor(connection: ConnectionSettings, known: readonly Lineage[] = []) {
    this.#connection = connection;
    this.#known = known;
  }

  isReplaced(clusterId: string | null): boolean {
    return findRecoveredCluster(this.#known, clusterId) !== undefined;
  }

  /** Like `fetchClusterReport`. */
  async report(timeoutMs: number): Promise<ClusterReport> {
    const all = await fetchAllStatuses(this.#connection, timeoutMs, [...this.#addresses.values()]);
    const responses = excludeSuperseded(this.#withoutUnrelatedClusters(all), this.#known);
    const report = buildSingleClusterReport(this.#connection, responses, new Map());
    const [status] = report.nodes.flatMap((node) =>
      node.status?.clusterId === null ? [] : (node.status ?? []),
    );
    if (status === undefined) return report;
    const { clusterId, originalClusters } = status;
    const others = this.#known.filter((each) => each.clusterId !== clusterId);
    this.#known = [...others, { clusterId, originalClusters }].slice(-MAX_KNOWN_CLUSTERS);
    this.#addresses = new Map(
      report.nodes.flatMap(({ id, client, status: nodeStatus }) => {
        const address = nodeStatus === null ? (this.#addresses.get(id) ?? client) : client;
        return address === '' ? [] : [[id, address]];
      }),
    );
    return report;
  }

  /**
   * An unrelated cluster, such as a restored one, counts only if one of the given endpoints belongs to it.
   */
  #withoutUnrelatedClusters(responses: readonly StatusResult[]): readonly StatusResult[] {
    const endpoints = listEndpoints(this.#connection);
    const given = responses.flatMap(({ client, status }) =>
      endpoints.includes(client) && status?.clusterId !== null ? (status ?? []) : [],
    );
    const wanted = [...this.#known.slice(-1), ...given];
    if (wanted.length === 0) return responses;
    return responses.filter(
      ({ status }) => status === null || wanted.some((each) => compareLineage(each, status) !== 'unrelated'),
    );
  }
}

/**
 * Returns the endpoints to which a request may go. Like the SDK, it waits only briefly for the others once a
 * node has responded. Throws WRONG_CLUSTER if they lead to unrelated clusters.
 */
export async function eligibleEndpoints(
  connection: ConnectionSettings,
  timeoutMs: number,
): Promise<readonly string[]> {
  const endpoints = listEndpoints(connection);
  if (endpoints.length === 1) return endpoints;
  const settled = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const ask = async (client: string): Promise<StatusResult> => {
    const response = await fetchNodeStatus(connection, client, timeoutMs, { signal: settled.signal });
    if (response.status !== null || response.isRunning === true) {
      timer ??= setTimeout(() => settled.abort(), SEED_TIMEOUT_MS);
    }
    return response;
  };
  const responses = excludeSuperseded(await Promise.all(endpoints.map(ask)), []);
  clearTimeout(timer);
  const up = responses.filter(({ status }) => status !== null);
  if (up.length === 0) return endpoints;
  const { nodes } = buildSingleClusterReport(connection, up, new Map());
  // After a recovery, an endpoint that is unresponsive now may be an old node.
  const isRecovered = nodes.some(({ status }) => status !== null && status.originalClusters.length > 0);
  return isRecovered ? up.map(({ client }) => client) : endpoints;
}
