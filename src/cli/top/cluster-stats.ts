/** Polls the status and metrics of all nodes for `quorate top`, and computes rates from two consecutive polls. */
import { leaderlessDurationMs } from '../../health/leaderless.ts';
import type { Finding } from '../../health/finding-causes.ts';
import { diagnose } from '../../health/diagnose.ts';
import {
  type ClusterReport,
  type NodeReport,
  displayStateOf,
  progressOf,
  statusesOf,
  currentVoters,
} from '../../health/report.ts';
import type { ClusterReportPoller } from '../cluster/follow-cluster.ts';
import type { ConnectionSettings } from '../cluster/connection.ts';
import { withIndirectStatuses } from '../cluster/fetch-status.ts';
import { nodeClient } from '../cluster/node-client.ts';
import { type NodeCounters, parseCounters, type RequestRates, ratesBetween } from './counters.ts';

export interface ClusterSample {
  readonly report: ClusterReport;
  readonly counters: ReadonlyMap<string, NodeCounters>;
}

/**
 * Reads the status and metrics of all nodes. `nodeIdsByAddress` maps addresses to node ids, so that the result can name
 * a node that does not respond.
 */
export async function pollCluster(
  follower: ClusterReportPoller,
  timeoutMs: number,
  nodeIdsByAddress: ReadonlyMap<string, string>,
): Promise<ClusterSample> {
  const direct = await follower.report(timeoutMs, nodeIdsByAddress);
  const report = await withIndirectStatuses(follower.connection, direct, timeoutMs);
  // Nodes do not relay metrics.
  const up = report.nodes.filter(({ status, relayedBy }) => status !== null && relayedBy === undefined);
  const counters = await Promise.all(
    up.map(({ client }) => fetchCounters(follower.connection, client, timeoutMs)),
  );
  return { report, counters: new Map(counters.filter((each) => each !== null)) };
}

/** Returns the counters with the ID of the node that has sent them, which a load balancer chooses anew for each request. */
async function fetchCounters(
  connection: ConnectionSettings,
  client: string,
  timeoutMs: number,
): Promise<readonly [id: string, NodeCounters] | null> {
  try {
    const metrics = await nodeClient(connection).call('metrics', {}, { node: client, timeoutMs });
    const [, id = ''] = /^quorate_node_info\{id="([^"]*)"/mu.exec(metrics) ?? [];
    return [id, parseCounters(metrics, performance.now())];
  } catch {
    // The metrics request failed, so show no metrics for this node. If the node is down, the next refresh shows that.
    return null;
  }
}

export interface NodeStats {
  readonly id: string;
  readonly client: string;
  /** The node's role or phase, as in the STATE column of `quorate status`. */
  readonly state: string;
  readonly hasVote: boolean;
  /** The number of committed entries that the node has not applied; null if it does not respond. */
  readonly lag: number | null;
  /** The node's request rates and latencies; null until there are two readings of its metrics. */
  readonly rates: RequestRates | null;
  /** The median duration of log syncs in the last minute; null if there were none. */
  readonly syncMs: number | null;
  readonly memoryBytes: number | null;
}

export interface ObservedLeaderChange {
  readonly leader: string;
  readonly term: number;
  readonly msAgo: number;
  readonly leaderlessMs: number;
}

export interface ClusterStats {
  readonly cluster: string;
  readonly leader: string | null;
  readonly term: number;
  readonly revision: number;
  readonly keys: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly errorsPerSecond: number;
  /** See `ClusterHealth.partition`. */
  readonly partition: string | null;
  readonly nodes: readonly NodeStats[];
  readonly findings: readonly Finding[];
  /** The latest changes of leader, newest first. */
  readonly leaderChanges: readonly ObservedLeaderChange[];
}

const MAX_CHANGES = 5;

export function computeClusterStats(now: ClusterSample, before: ClusterSample | null): ClusterStats {
  const { nodes, term } = now.report;
  const { leader, findings, partition } = diagnose(now.report);
  const statuses = statusesOf(nodes);
  const voters = new Set(currentVoters(now.report));
  const stats = nodes.map((node) => {
    const state = displayStateOf(now.report, node);
    return { ...computeNodeStats(node, now, before), state, hasVote: voters.has(node) };
  });
  const sum = (of: (rates: RequestRates) => number): number =>
    stats.reduce((all, { rates }) => all + (rates === null ? 0 : of(rates)), 0);
  return {
    cluster: statuses[0]?.cluster ?? '',
    leader,
    term,
    revision: Math.max(0, ...statuses.map(({ revision }) => revision)),
    keys: statuses.find(({ id }) => id === leader)?.keyCount ?? statuses[0]?.keyCount ?? 0,
    readsPerSecond: sum(({ readsPerSecond }) => readsPerSecond),
    writesPerSecond: sum(({ writesPerSecond }) => writesPerSecond),
    errorsPerSecond: sum(({ errorsPerSecond }) => errorsPerSecond),
    partition,
    nodes: stats,
    findings,
    leaderChanges: mergeLeaderChanges(nodes),
  };
}

function computeNodeStats(
  { id, client, status }: NodeReport,
  now: ClusterSample,
  before: ClusterSample | null,
): Omit<NodeStats, 'state' | 'hasVote'> {
  if (status === null) return { id, client, lag: null, rates: null, syncMs: null, memoryBytes: null };
  const counters = now.counters.get(id);
  const earlier = before?.counters.get(id);
  const syncs = status.recent.syncs;
  return {
    id,
    client,
    lag: progressOf(now.report, status).lag,
    rates: counters === undefined || earlier === undefined ? null : ratesBetween(earlier, counters),
    syncMs: syncs === undefined || syncs.count === 0 ? null : syncs.medianMs,
    memoryBytes: status.residentBytes,
  };
}

/**
 * Merges the leader changes that all nodes report, because a node that has just started knows only the latest change.
 * The node that learned of a leader first knows best when it took over.
 */
function mergeLeaderChanges(nodes: readonly NodeReport[]): readonly ObservedLeaderChange[] {
  const all = nodes
    .flatMap(({ status }) => status?.leaderChanges ?? [])
    .toSorted((a, b) => b.term - a.term || b.msAgo - a.msAgo);
  const firsts = all.filter(({ term }, index) => term !== all[index - 1]?.term).slice(0, MAX_CHANGES);
  return firsts.map(({ leader, term, msAgo }) => {
    const sightings = all.flatMap((each) =>
      each.term === term ? { at: -each.msAgo, leaderlessMs: each.leaderlessMs } : [],
    );
    return { leader, term, msAgo, leaderlessMs: leaderlessDurationMs(sightings) };
  });
}
