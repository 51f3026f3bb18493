/** Finds nodes that are not connected, from what both of them report. A partition is one finding. */
import { isConnectedTo } from '../admin/status.ts';
import type { Finding } from './finding-causes.ts';
import {
  availableVoters,
  findPeerRejection,
  type HealthCheckInput,
  type RespondingNode,
} from './health-check-input.ts';
import { probePeerCommand } from './suggested-commands.ts';

const NETWORK_ADVICE = 'check firewall rules, routing and the peer addresses';
/** A node that was restarted or resumed may run this long without connections, although the network works. */
export const RECONNECT_GRACE_MS = 2_000;

function linkableNodes(facts: HealthCheckInput): readonly RespondingNode[] {
  // Skip nodes that are still starting or are empty, because they have not connected to their peers yet. A
  // retired node keeps no connection.
  return facts.responding.filter(
    ({ status: { phase, clusterId, forks } }) =>
      phase !== 'starting' && phase !== 'retired' && clusterId !== null && forks.length === 0,
  );
}

export function checkLinks(facts: HealthCheckInput): readonly Finding[] {
  const nodes = linkableNodes(facts);
  const findings: Finding[] = [];
  const missing: (readonly [string, string])[] = [];
  for (const [index, one] of nodes.entries()) {
    for (const other of nodes.slice(index + 1)) {
      const found = checkLinkBetween(facts, one, other);
      if (found === 'missing') missing.push([one.id, other.id]);
      else if (found !== null) findings.push(found);
    }
  }
  const within = missing.filter(([one, other]) => groupOf(facts, one).includes(other));
  const distinct = new Map(findings.map((finding) => [finding.what, finding]));
  return [...describePartition(facts), ...describeMissingLinks(facts, within), ...distinct.values()];
}

function checkLinkBetween(
  facts: HealthCheckInput,
  one: RespondingNode,
  other: RespondingNode,
): Finding | 'missing' | null {
  const there = isLinkedOrUnlisted(one, other.id);
  const back = isLinkedOrUnlisted(other, one.id);
  if (there && back) return null;
  const nodes = [one.id, other.id];
  const rejection = findPeerRejection(facts, one.id, other.id);
  if (rejection !== undefined) {
    const what = `${one.id} and ${other.id} reject each other: ${rejection}`;
    return { cause: 'link-missing', nodes, what, command: null };
  }
  if (there === back) return 'missing';
  if (!lists(one, other.id) || !lists(other, one.id)) return describeMissedChange(facts, one, other);
  const [connected, disconnected] = there ? [one, other] : [other, one];
  const what = `the connection from ${connected.id} to ${disconnected.id} is half-open: packets are being dropped in one direction`;
  return {
    cause: 'link-one-way',
    nodes,
    what,
    command: probePeerCommand(facts, disconnected.id, connected.id),
  };
}

function lists({ status }: RespondingNode, member: string): boolean {
  return status.members.some(({ id }) => id === member);
}

/** Describes two unconnected nodes that disagree about the members. It is the same for all peers of a node. */
function describeMissedChange(facts: HealthCheckInput, one: RespondingNode, other: RespondingNode): Finding {
  const [stale, current] = one.status.membersIndex < other.status.membersIndex ? [one, other] : [other, one];
  const what = `${stale.id} has missed a membership change, and is not connected to the new members. If this persists, restart it with the current members in --peers, or ${NETWORK_ADVICE}`;
  const command = probePeerCommand(facts, facts.leader ?? current.id, stale.id);
  return { cause: 'link-missing', nodes: [stale.id], what, command };
}

/** A node that does not list `to` as a member yet is not expected to be connected to it. */
function isLinkedOrUnlisted({ status }: RespondingNode, to: string): boolean {
  return status.members.find(({ id }) => id === to)?.linked !== false;
}

/**
 * Returns the nodes that `first` reaches, also through others, sorted. A rejection shows that the network
 * works.
 */
function groupOf(facts: HealthCheckInput, first: string): readonly string[] {
  const reports = (from: string, to: string): boolean =>
    facts.responding.some(({ id, status }) => id === from && isConnectedTo(status, to));
  const group = new Set([first]);
  for (const member of group) {
    for (const { id } of facts.report.nodes) {
      if (group.has(id)) continue;
      if (reports(member, id) || reports(id, member) || findPeerRejection(facts, member, id) !== undefined) {
        group.add(id);
      }
    }
  }
  return [...group].toSorted();
}

export interface NetworkPartition {
  /**
   * Two or more groups of running nodes. The first has quorum; failing that, the leader or the most nodes.
   */
  readonly sides: readonly (readonly string[])[];
  /** Whether the first side has quorum. */
  readonly hasQuorum: boolean;
  /** The nodes on the sides without quorum. */
  readonly isolated: readonly string[];
}

/** Returns null unless nodes on different sides respond, because a silent node may be dead. */
function findPartition(facts: HealthCheckInput): NetworkPartition | null {
  const nodes = linkableNodes(facts);
  const groups = new Map<string, readonly string[]>();
  for (const one of nodes) {
    const group = groupOf(facts, one.id);
    if (
      nodes.some((other) => !group.includes(other.id) && checkLinkBetween(facts, one, other) === 'missing')
    ) {
      groups.set(group.join(), group);
    }
  }
  const hasQuorum = (group: readonly string[]): boolean =>
    availableVoters(facts).filter(({ id }) => group.includes(id)).length >= facts.needed;
  const rank = (group: readonly string[]): number =>
    hasQuorum(group) ? 2 : Number(group.includes(facts.leader ?? ''));
  const sides = [...groups.values()].toSorted((a, b) => rank(b) - rank(a) || b.length - a.length);
  const [main] = sides;
  if (main === undefined) return null;
  return { sides, hasQuorum: hasQuorum(main), isolated: sides.filter((side) => !hasQuorum(side)).flat() };
}

export function formatSides(sides: NetworkPartition['sides']): string {
  return sides.map((side) => `(${side.join(', ')})`).join(' and ');
}

function describePartition(facts: HealthCheckInput): readonly Finding[] {
  const partition = findPartition(facts);
  if (partition === null) return [];
  const { sides, hasQuorum } = partition;
  const nodes = sides.slice(1).flat();
  const what = `network partition: ${formatSides(sides)} are running but cannot reach each other, and ${hasQuorum ? 'the first' : 'no reachable'} side has quorum: ${NETWORK_ADVICE}`;
  const command = probePeerCommand(facts, nodes[0] ?? '', sides[0]?.[0] ?? '');
  return [{ cause: 'network-partition', nodes, what, command }];
}

/** Returns the partition once it has lasted longer than a restarted node needs to reconnect; otherwise null. */
export function findSettledPartition(facts: HealthCheckInput): NetworkPartition | null {
  const partition = findPartition(facts);
  const isSettled = (id: string): boolean =>
    id === facts.leader ||
    facts.responding.some((node) => node.id === id && node.status.leaderlessMs >= RECONNECT_GRACE_MS);
  if (partition === null || partition.sides.filter((side) => side.some(isSettled)).length < 2) return null;
  return partition;
}

function describeMissingLinks(
  facts: HealthCheckInput,
  pairs: readonly (readonly [string, string])[],
): readonly Finding[] {
  const [first] = pairs;
  if (first === undefined) return [];
  const nodes = [...new Set(pairs.flat())].toSorted();
  const what = `no connection ${formatPairs(pairs)}, although the nodes are running: ${NETWORK_ADVICE}`;
  return [{ cause: 'link-missing', nodes, what, command: probePeerCommand(facts, ...first) }];
}

/**
 * Names each pair of nodes once. If all pairs have a node in common, it comes first, since it is the likely
 * cause.
 */
export function formatPairs(pairs: readonly (readonly string[])[]): string {
  const ids = [...new Set(pairs.flat())].toSorted();
  const common = ids.find((id) => pairs.every((pair) => pair.includes(id)));
  if (common !== undefined) return `between ${common} and ${ids.filter((id) => id !== common).join(', ')}`;
  return `between ${[...new Set(pairs.map((pair) => pair.toSorted().join(' and ')))].join(', ')}`;
}

/** Leaves out the findings that only repeat that a zone is isolated, or that the network is split. */
export function suppressPartitionSymptoms(findings: readonly Finding[]): readonly Finding[] {
  const nodesOf = (cause: Finding['cause']): readonly string[] =>
    findings.flatMap((finding) => (finding.cause === cause ? finding.nodes : []));
  const inIsolatedZones = nodesOf('zone-isolated');
  const isolated = new Set([...inIsolatedZones, ...nodesOf('network-partition')]);
  return findings.filter(({ cause, nodes }) => {
    if (cause === 'network-partition') return !nodes.every((id) => inIsolatedZones.includes(id));
    return (
      !(cause === 'node-isolated' || cause === 'replication-lag') || !nodes.every((id) => isolated.has(id))
    );
  });
}
