/**
 * Computes which nodes receive each other's messages, for the faults that affect the whole network. Pure
 * functions for both back ends.
 */

/**
 * @typedef {(to: string, from: string) => boolean} Reachability
 * @typedef {readonly string[]} Ids
 */

/**
 * Groups may overlap. Nodes that share a group are connected.
 * @param {readonly Ids[]} groups
 * @returns {Reachability}
 */
export function partitioned(groups) {
  return (to, from) => groups.some((group) => group.includes(to) && group.includes(from));
}

/**
 * Two halves of the other nodes, and one node that is connected with all of them.
 * @param {Ids} ids
 * @param {string} bridge
 */
export function bridged(ids, bridge) {
  const others = ids.filter((id) => id !== bridge);
  const half = Math.floor(others.length / 2);
  return partitioned([
    [...others.slice(0, half), bridge],
    [bridge, ...others.slice(half)],
  ]);
}

/** @param {Ids} ids @returns {Reachability} */
export function inRing(ids) {
  if (ids.length < 4) throw new Error(`a ring of ${ids.length} is no fault: everybody hears everybody`);
  return (to, from) => {
    const apart = Math.abs(ids.indexOf(to) - ids.indexOf(from));
    return apart === 1 || apart === ids.length - 1;
  };
}

/** @param {Ids} order */
export function inChain(order) {
  return partitioned(order.slice(1).map((id, place) => [order[place] ?? id, id]));
}
