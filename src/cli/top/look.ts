/** Polls the status and metrics of all nodes for `quorate top`, and computes rates from two consecutive polls. */
import type { Finding } from '../../health/causes.ts';
import { diagnose } from '../../health/diagnose.ts';
import { type ClusterReport, type NodeReport, stateOf, statusesOf, votersIn } from '../../health/report.ts';
import { askCluster, bodyOf } from '../cluster/status.ts';
import type { Reach } from '../cluster/http-request.ts';
import { type Counters, countersIn, type Rates, ratesBetween } from './counters.ts';

export interface Look {
  readonly report: ClusterReport;
  readonly counters: ReadonlyMap<string, Counters>;
}

/**
 * Reads the status and metrics of all nodes. `homes` maps addresses to node ids, so that the result can name a node
 * that does not answer.
 */
export async function lookAt(
  reach: Reach,
  timeoutMs: number,
  homes: ReadonlyMap<string, string>,
): Promise<Look> {
  const report = await askCluster(reach, timeoutMs, homes);
  const up = report.nodes.filter(({ status }) => status !== null);
  const counters = await Promise.all(
    up.map(async ({ id, client }) => [id, await countersAt(reach, client, timeoutMs)] as const),
  );
  return {
    report,
    counters: new Map(counters.flatMap(([id, found]) => (found === null ? [] : [[id, found]]))),
  };
}

async function countersAt(reach: Reach, client: string, timeoutMs: number): Promise<Counters | null> {
  try {
    const metrics = await bodyOf(reach, client, '/metrics', AbortSignal.timeout(timeoutMs));
    return countersIn(metrics, performance.now());
  } catch {
    // The metrics request failed, so show no metrics for this node. If the node is down, the next refresh shows that.
    return null;
  }
}

export interface NodeFigures {
  readonly id: string;
  readonly client: string;
  /** The node's role or phase, as in the STATE column of `quorate status`. */
  readonly state: string;
  readonly hasVote: boolean;
  /** The number of committed entries that the node has not applied; null if it does not answer. */
  readonly lag: number | null;
  /** The node's request rates and latencies; null until there are two readings of its metrics. */
  readonly rates: Rates | null;
  /** The median duration of log syncs in the last minute; null if there were none. */
  readonly syncMs: number | null;
  readonly memoryBytes: number | null;
}

export interface LeaderChange {
  readonly leader: string;
  readonly term: number;
  readonly msAgo: number;
  readonly withoutMs: number;
}

export interface Figures {
  readonly cluster: string;
  readonly leader: string | null;
  readonly term: number;
  readonly revision: number;
  readonly keys: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly nodes: readonly NodeFigures[];
  readonly findings: readonly Finding[];
  /** The latest changes of leader, newest first. */
  readonly leaderChanges: readonly LeaderChange[];
}

const CHANGES_MAX = 5;

export function figuresOf(now: Look, before: Look | null): Figures {
  const { nodes, term } = now.report;
  const { leader, findings } = diagnose(now.report);
  const statuses = statusesOf(nodes);
  const committed = Math.max(0, ...statuses.map(({ commitIndex }) => commitIndex));
  const voters = new Set(votersIn(now.report));
  const figures = nodes.map((node) => {
    const state = stateOf(now.report, node);
    return { ...nodeFigures(node, committed, now, before), state, hasVote: voters.has(node) };
  });
  const sum = (of: (rates: Rates) => number): number =>
    figures.reduce((all, { rates }) => all + (rates === null ? 0 : of(rates)), 0);
  return {
    cluster: statuses[0]?.cluster ?? '',
    leader,
    term,
    revision: Math.max(0, ...statuses.map(({ revision }) => revision)),
    keys: statuses.find(({ id }) => id === leader)?.keyCount ?? statuses[0]?.keyCount ?? 0,
    readsPerSecond: sum(({ readsPerSecond }) => readsPerSecond),
    writesPerSecond: sum(({ writesPerSecond }) => writesPerSecond),
    nodes: figures,
    findings,
    leaderChanges: changesIn(nodes),
  };
}

function nodeFigures(
  { id, client, status }: NodeReport,
  committed: number,
  now: Look,
  before: Look | null,
): Omit<NodeFigures, 'state' | 'hasVote'> {
  if (status === null) return { id, client, lag: null, rates: null, syncMs: null, memoryBytes: null };
  const counters = now.counters.get(id);
  const earlier = before?.counters.get(id);
  const syncs = status.recent?.syncs;
  return {
    id,
    client,
    lag: Math.max(0, committed - status.appliedIndex),
    rates: counters === undefined || earlier === undefined ? null : ratesBetween(earlier, counters),
    syncMs: syncs === undefined || syncs.count === 0 ? null : syncs.medianMs,
    memoryBytes: counters?.memoryBytes ?? null,
  };
}

/**
 * Merges the leader changes that all nodes report, because a node that has just started knows only the latest change.
 * If the nodes disagree on how long a change left the cluster leaderless, the longest duration is used.
 */
function changesIn(nodes: readonly NodeReport[]): readonly LeaderChange[] {
  const byTerm = new Map<number, LeaderChange>();
  for (const { status } of nodes) {
    if (status === null) continue;
    for (const change of status.leaderChanges) {
      const known = byTerm.get(change.term);
      if (known === undefined || known.withoutMs < change.withoutMs) byTerm.set(change.term, change);
    }
  }
  return [...byTerm.values()].toSorted((a, b) => b.term - a.term).slice(0, CHANGES_MAX);
}
