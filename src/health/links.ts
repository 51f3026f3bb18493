/** Finds nodes that are not connected, from what both of them report. A partition is one finding. */
import { isConnectedTo } from '../admin/status.ts';
import type { Finding } from './finding-causes.ts';
import { probePeerCommand } from './suggested-commands.ts';
import { type HealthCheckInput, findPeerRejection, type RespondingNode } from './health-check-input.ts';

const NETWORK_ADVICE = 'check firewall rules, routing and the peer addresses';

export function checkLinks(facts: HealthCheckInput): readonly Finding[] {
  // Skip nodes that are still starting or are empty, because they have not connected to their peers yet. A retired node
  // keeps no connection.
  const nodes = facts.responding.filter(
    ({ status: { phase, clusterId, forks } }) =>
      phase !== 'starting' && phase !== 'retired' && clusterId !== null && forks.length === 0,
  );
  const findings: Finding[] = [];
  const missing: (readonly [string, string])[] = [];
  for (const [index, one] of nodes.entries()) {
    for (const other of nodes.slice(index + 1)) {
      const found = checkLinkBetween(facts, one, other);
      if (found === 'missing') missing.push([one.id, other.id]);
      else if (found !== null) findings.push(found);
    }
  }
  const across = missing.filter(([one, other]) => !groupOf(facts, one).includes(other));
  const within = missing.filter((pair) => !across.includes(pair));
  return [...describePartition(facts, across.flat()), ...describeMissingLinks(facts, within), ...findings];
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
  const [connected, disconnected] = there ? [one, other] : [other, one];
  const what = `the connection from ${connected.id} to ${disconnected.id} is half-open: packets are being dropped in one direction`;
  return {
    cause: 'link-one-way',
    nodes,
    what,
    command: probePeerCommand(facts, disconnected.id, connected.id),
  };
}

/** A node that does not list `to` as a member yet is not expected to be connected to it. */
function isLinkedOrUnlisted({ status }: RespondingNode, to: string): boolean {
  return status.members.find(({ id }) => id === to)?.linked !== false;
}

/** Returns the nodes that `first` reaches, also through others, sorted. A rejection shows that the network works. */
function groupOf(facts: HealthCheckInput, first: string): readonly string[] {
  const reports = (from: string, to: string): boolean =>
    facts.responding.some(({ id, status }) => id === from && isConnectedTo(status, to));
  const group = new Set([first]);
  for (const member of group) {
    for (const { id } of facts.report.nodes) {
      if (group.has(id)) continue;
      if (reports(member, id) || reports(id, member) || findPeerRejection(facts, member, id) !== undefined)
        group.add(id);
    }
  }
  return [...group].toSorted();
}

/** The affected nodes are those outside the leader's group, or without a leader outside the largest group. */
function describePartition(facts: HealthCheckInput, ids: readonly string[]): readonly Finding[] {
  const groups = new Map(ids.map((id) => groupOf(facts, id)).map((group) => [group.join(), group]));
  const leads = (group: readonly string[]): number => Number(group.includes(facts.leader ?? ''));
  const [main, ...others] = [...groups.values()].toSorted(
    (a, b) => leads(b) - leads(a) || b.length - a.length,
  );
  if (main === undefined) return [];
  const nodes = others.flat();
  const sides = [main, ...others].map((group) => `(${group.join(', ')})`).join(' and ');
  const what = `network partition: ${sides} are running but cannot reach each other: ${NETWORK_ADVICE}`;
  return [
    {
      cause: 'network-partition',
      nodes,
      what,
      command: probePeerCommand(facts, nodes[0] ?? '', main[0] ?? ''),
    },
  ];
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

/** Names each pair of nodes once. If all pairs have a node in common, it comes first, since it is the likely cause. */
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
