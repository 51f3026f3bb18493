/**
 * Which nodes receive each other's messages, as a graph of working one-way links. `A>B` is in the set when B
 * receives A's messages.
 */
export type Links = ReadonlySet<string>;

export function link(from: string, to: string): string {
  return `${from}>${to}`;
}

/** All links, in a fixed order, so that a number can represent a graph. */
export function allLinks(names: readonly string[]): Links {
  return new Set(names.flatMap((from) => names.filter((to) => to !== from).map((to) => link(from, to))));
}

/** The links whose bit is set, numbered as in `allLinks`. */
export function linksByBits(names: readonly string[], bits: number): Links {
  return new Set([...allLinks(names)].filter((_, place) => ((bits >> place) & 1) === 1));
}

/** Every node is connected with the hub, and with no other node. */
export function star(names: readonly string[], hub: string): Links {
  return new Set(names.flatMap((name) => (name === hub ? [] : [link(hub, name), link(name, hub)])));
}

/**
 * Returns true if one node is connected in both directions with enough nodes for a majority that includes
 * itself. Then the cluster can have a leader.
 */
export function hasHub(names: readonly string[], links: Links): boolean {
  return names.some((hub) => {
    const both = names.filter((peer) => links.has(link(hub, peer)) && links.has(link(peer, hub)));
    return (both.length + 1) * 2 > names.length;
  });
}
