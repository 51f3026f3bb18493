/** Finds pairs of nodes that are not connected, from what both of them report. */
import type { Finding } from './causes.ts';
import { reachLine } from './commands.ts';
import type { ClusterFacts, Present } from './cluster-facts.ts';

export function links(facts: ClusterFacts): readonly Finding[] {
  // Skip nodes that are still starting, because they have not connected to their peers yet.
  const nodes = facts.present.filter(
    ({ status }) => status.phase !== 'starting' && status.forks.length === 0,
  );
  return nodes.flatMap((one, place) => nodes.slice(place + 1).flatMap((other) => between(facts, one, other)));
}

function between(facts: ClusterFacts, one: Present, other: Present): readonly Finding[] {
  const there = seesLink(one, other.id);
  const back = seesLink(other, one.id);
  if (there && back) return [];
  const nodes = [one.id, other.id];
  if (there === back) {
    const what = `${one.id} and ${other.id} are running but not connected: check the firewall, the routes and the addresses in peers`;
    return [{ cause: 'link-missing', nodes, what, command: reachLine(facts, one.id, other.id) }];
  }
  const [hears, deaf] = there ? [one, other] : [other, one];
  const what = `${hears.id} sees the connection to ${deaf.id} as open, ${deaf.id} does not: packets are lost in one direction`;
  return [{ cause: 'link-one-way', nodes, what, command: reachLine(facts, deaf.id, hears.id) }];
}

/** A node that does not list `to` as a member yet is not expected to be connected to it. */
function seesLink({ status }: Present, to: string): boolean {
  return status.members.find(({ id }) => id === to)?.linked !== false;
}
