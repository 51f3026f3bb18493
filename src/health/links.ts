/** Finds pairs of nodes that are not connected, from what both of them report. */
import type { Finding } from './finding-causes.ts';
import { probePeerCommand } from './suggested-commands.ts';
import { type ClusterFacts, rejectionBetween, type RespondingNode } from './cluster-facts.ts';

export function checkLinks(facts: ClusterFacts): readonly Finding[] {
  // Skip nodes that are still starting or are empty, because they have not connected to their peers yet.
  const nodes = facts.responding.filter(
    ({ status }) => status.phase !== 'starting' && status.clusterId !== null && status.forks.length === 0,
  );
  return nodes.flatMap((one, index) =>
    nodes.slice(index + 1).flatMap((other) => checkLinkBetween(facts, one, other)),
  );
}

function checkLinkBetween(
  facts: ClusterFacts,
  one: RespondingNode,
  other: RespondingNode,
): readonly Finding[] {
  const there = isLinkedOrUnlisted(one, other.id);
  const back = isLinkedOrUnlisted(other, one.id);
  if (there && back) return [];
  const nodes = [one.id, other.id];
  const rejection = rejectionBetween(facts, one.id, other.id);
  if (rejection !== undefined)
    return [
      {
        cause: 'link-missing',
        nodes,
        what: `${one.id} and ${other.id} reject each other: ${rejection}`,
        command: null,
      },
    ];
  if (there === back) {
    const what = `${one.id} and ${other.id} are running but not connected: check the firewall, the routes and the addresses in peers`;
    return [{ cause: 'link-missing', nodes, what, command: probePeerCommand(facts, one.id, other.id) }];
  }
  const [connected, disconnected] = there ? [one, other] : [other, one];
  const what = `${connected.id} sees the connection to ${disconnected.id} as open, ${disconnected.id} does not: packets are lost in one direction`;
  return [
    { cause: 'link-one-way', nodes, what, command: probePeerCommand(facts, disconnected.id, connected.id) },
  ];
}

/** A node that does not list `to` as a member yet is not expected to be connected to it. */
function isLinkedOrUnlisted({ status }: RespondingNode, to: string): boolean {
  return status.members.find(({ id }) => id === to)?.linked !== false;
}
