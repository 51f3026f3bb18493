/** Calculates which directed links between hosts a network fault blocks or slows down. */
import type { DirectedPair, Host, LatePair } from '../../network/weather.ts';
import type { Harm } from './faults.ts';

export interface Hosts {
  readonly nodes: readonly Host[];
  readonly clients: readonly Host[];
  readonly watchers: readonly Host[];
}

/** Returns the directed links that the fault blocks. `self` is the host of the node that the fault targets. */
export function blockedPairs(harm: Harm, self: Host, hosts: Hosts): readonly DirectedPair[] {
  const hostsOf = (numbers: readonly number[]): Host[] => hosts.nodes.filter((_, i) => numbers.includes(i));
  switch (harm.kind) {
    case 'partition': {
      const group = hostsOf(harm.group);
      const rest = hosts.nodes.filter((host) => !group.includes(host));
      return between(group, harm.clientsToo ? [...rest, ...hosts.clients.slice(0, 2)] : rest);
    }
    case 'older copies': {
      const group = hostsOf([...harm.group, ...harm.behind]);
      return between(
        group,
        hosts.nodes.filter((host) => !group.includes(host)),
      );
    }
    case 'isolate':
      return isolation(self, harm.way, hosts);
    case 'flap':
    case 'crash in truncation':
      return isolation(self, 'both', hosts);
    case 'stale leader':
      return minority(self, harm.companions, hosts);
    case 'bridge': {
      const group = hostsOf(harm.group);
      const rest = hosts.nodes.filter((host, i) => !group.includes(host) && i !== harm.bridge);
      return between(group, rest);
    }
    case 'ring':
      return allButRing(hosts);
    case 'one-way':
      return directedPairs(harm.pairs, hosts);
    case 'deaf clients': {
      const deaf = [...hosts.clients, ...hosts.watchers].filter((_, i) => harm.places.includes(i));
      return deaf.flatMap((to) => hosts.nodes.map((from) => ({ from, to })));
    }
    case 'crash':
    case 'crash at step':
    case 'left behind':
    case 'stop':
    case 'sleep':
    case 'clog':
    case 'climate':
    case 'slow disk':
    case 'stuck disk':
    case 'failing disk':
    case 'clock':
    case 'clock jump':
    case 'damage':
    case 'slow links':
    case 'late farewell':
    case 'late copies':
    case 'lost answers':
    case 'resets':
    case 'copied directory':
    case 'short disk':
    case 'lying disk':
    case 'flood':
    case 'broken transfer':
    case 'other members':
    case 'other version':
    case 'growth':
    case 'second init':
    case 'emptied directories':
    case 'rolling replacement':
    case 'restored backup':
      return [];
  }
}

/** Returns the links in both directions between every host of the first list and every host of the second. */
function between(these: readonly Host[], those: readonly Host[]): readonly DirectedPair[] {
  return these.flatMap((a) =>
    those.flatMap((b) => [
      { from: a, to: b },
      { from: b, to: a },
    ]),
  );
}

function isolation(self: Host, way: 'both' | 'in' | 'out', { nodes }: Hosts): readonly DirectedPair[] {
  const others = nodes.filter((node) => node !== self);
  const inward = others.map((from) => ({ from, to: self }));
  const outward = others.map((to) => ({ from: self, to }));
  if (way === 'in') return inward;
  return way === 'out' ? outward : [...inward, ...outward];
}

/** Returns the links to block so that the nodes form a ring, in which each reaches only its two neighbours. */
function allButRing({ nodes }: Hosts): readonly DirectedPair[] {
  return nodes.flatMap((from, i) =>
    nodes.flatMap((to, j) => {
      const distance = Math.abs(i - j);
      const isNeighbour = distance === 1 || distance === nodes.length - 1;
      return i === j || isNeighbour ? [] : [{ from, to }];
    }),
  );
}

/** Returns the links to block so that `self` and `companions` other nodes are cut off from the remaining nodes. */
function minority(self: Host, companions: number, { nodes }: Hosts): readonly DirectedPair[] {
  const others = nodes.filter((node) => node !== self);
  return between([self, ...others.slice(0, companions)], others.slice(companions));
}

function directedPairs(
  pairs: readonly (readonly [number, number])[],
  { nodes }: Hosts,
): readonly DirectedPair[] {
  return pairs.map(([from, to]) => ({ from: nodes[from] ?? '', to: nodes[to] ?? '' }));
}

/** Returns the directed links to which the fault adds latency. `self` is the host of the fault's target node. */
export function latePairs(harm: Harm, self: Host, sinceMs: number, hosts: Hosts): readonly LatePair[] {
  if (harm.kind === 'slow links') {
    return slowLinks(harm, hosts).map((pair) => ({ ...pair, lateMs: harm.lateMs, sinceMs }));
  }
  if (harm.kind !== 'late farewell') return [];
  const hearers = hosts.nodes.filter((host, i) => host !== self && harm.group.includes(i));
  return hearers.map((to) => ({ from: self, to, lateMs: harm.lateMs, sinceMs }));
}

/**
 * Returns the links that a "slow links" fault delays. With `clientsToo`, for each slow link from node i to node j, the
 * link from client i to node j is slow as well.
 */
function slowLinks(harm: Extract<Harm, { kind: 'slow links' }>, hosts: Hosts): readonly DirectedPair[] {
  const { clients, nodes } = hosts;
  const ofNodes = directedPairs(harm.pairs, hosts);
  const asked = harm.clientsToo ? harm.pairs : [];
  const ofClients = asked.flatMap(([from, to]): DirectedPair[] => {
    const [client, node] = [clients[from], nodes[to]];
    return client === undefined || node === undefined ? [] : [{ from: client, to: node }];
  });
  return [...ofNodes, ...ofClients];
}
