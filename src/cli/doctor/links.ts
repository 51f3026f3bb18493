/** Finds pairs of nodes that are not connected, from what both of them report. */
import type { Finding } from './causes.ts';
import { reachLine } from './commands.ts';
import type { ClusterFacts, Present } from './cluster-facts.ts';

export function links(patient: ClusterFacts): readonly Finding[] {
  // Skip nodes that are still starting, because they have not connected to their peers yet.
  const nodes = patient.present.filter(({ facts }) => facts.phase !== 'starting' && facts.forks.length === 0);
  return nodes.flatMap((one, place) =>
    nodes.slice(place + 1).flatMap((other) => between(patient, one, other)),
  );
}

function between(patient: ClusterFacts, one: Present, other: Present): readonly Finding[] {
  const there = isLinked(one, other.id);
  const back = isLinked(other, one.id);
  if (there && back) return [];
  const nodes = [one.id, other.id];
  if (there === back) {
    const what = `${one.id} and ${other.id} are running but not connected: check the firewall, the routes and the addresses in peers`;
    return [{ cause: 'link-missing', nodes, what, command: reachLine(patient, one.id, other.id) }];
  }
  const [hears, deaf] = there ? [one, other] : [other, one];
  const what = `${hears.id} sees the connection to ${deaf.id} as open, ${deaf.id} does not: packets are lost in one direction`;
  return [{ cause: 'link-one-way', nodes, what, command: reachLine(patient, deaf.id, hears.id) }];
}

function isLinked({ facts }: Present, to: string): boolean {
  return facts.members.find(({ id }) => id === to)?.linked !== false;
}
