/**
 * Computes which nodes receive each other's messages, for the faults that affect the whole network. Pure
 * functions for both back ends.
 */

export type Reachability = (to: string, from: string) => boolean;

export type Ids = readonly string[];

/** Groups may overlap. Nodes that share a group are connected. */
export function partitioned(groups: readonly Ids[]): Reachability {
  return (to, from) => groups.some((group) => group.includes(to) && group.includes(from));
}

/** Two halves of the other nodes, and one node that is connected with all of them. */
export function bridged(ids: Ids, bridge: string): Reachability {
  const others = ids.filter((id) => id !== bridge);
  const half = Math.floor(others.length / 2);
  return partitioned([
    [...others.slice(0, half), bridge],
    [bridge, ...others.slice(half)],
  ]);
}

export function inRing(ids: Ids): Reachability {
  if (ids.length < 4) throw new Error(`a ring of ${ids.length} is no fault: everybody hears everybody`);
  return (to, from) => {
    const apart = Math.abs(ids.indexOf(to) - ids.indexOf(from));
    return apart === 1 || apart === ids.length - 1;
  };
}

export function inChain(order: Ids): Reachability {
  return partitioned(order.slice(1).map((id, place) => [order[place] ?? id, id]));
}
