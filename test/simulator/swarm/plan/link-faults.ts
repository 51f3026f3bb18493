/** Calculates which directed links between hosts a network fault blocks or slows down. */
import type { DelayedLink, DirectedLink, HostName } from '../../network/network-conditions.ts';
import type { FaultSpec } from './faults.ts';

export interface HostNames {
  readonly nodes: readonly HostName[];
  readonly clients: readonly HostName[];
  readonly watchers: readonly HostName[];
  /** The nodes of each zone; empty in a run without zones. */
  readonly zones: readonly (readonly HostName[])[];
}

/**
 * The machines of the operators of the fault `recover`: one on each side of its cut, and one that reaches
 * both.
 */
export const OPERATOR_HOSTS = { inside: 'o1', outside: 'o2', everywhere: 'o3' } as const;

/** Returns the nodes of the zone with this number. */
export function hostsInZone(zone: number, { zones }: HostNames): readonly HostName[] {
  return zones[zone % zones.length] ?? [];
}

/** Returns the links between this zone and all other nodes. */
export function zoneLinks(zone: number, hosts: HostNames): readonly DirectedLink[] {
  const inside = hostsInZone(zone, hosts);
  return linksBetween(
    inside,
    hosts.nodes.filter((host) => !inside.includes(host)),
  );
}

/**
 * Returns the directed links that the fault blocks. `self` is the host of the node that the fault targets.
 */
export function blockedLinks(spec: FaultSpec, self: HostName, hosts: HostNames): readonly DirectedLink[] {
  const hostsOf = (numbers: readonly number[]): HostName[] =>
    hosts.nodes.filter((_, i) => numbers.includes(i));
  switch (spec.kind) {
    case 'partition': {
      const group = hostsOf(spec.group);
      const rest = hosts.nodes.filter((host) => !group.includes(host));
      return linksBetween(group, spec.clientsToo ? [...rest, ...hosts.clients.slice(0, 2)] : rest);
    }
    case 'older copies': {
      const group = hostsOf([...spec.group, ...spec.behind]);
      return linksBetween(
        group,
        hosts.nodes.filter((host) => !group.includes(host)),
      );
    }
    case 'recover':
      return spec.others === 'connected' ? [] : linksOfSite(hostsOf(spec.group), hosts);
    case 'zone cut':
      return zoneLinks(spec.zone, hosts);
    case 'isolate':
      return isolationLinks(self, spec.way, hosts);
    case 'flap':
    case 'crash in truncation':
      return isolationLinks(self, 'both', hosts);
    case 'stale leader':
      return minorityCutLinks(self, spec.companions, hosts);
    case 'bridge': {
      const group = hostsOf(spec.group);
      const rest = hosts.nodes.filter((host, i) => !group.includes(host) && i !== spec.bridge);
      return linksBetween(group, rest);
    }
    case 'ring':
      return nonRingLinks(hosts);
    case 'one-way':
      return toDirectedLinks(spec.pairs, hosts);
    case 'stalled clients': {
      const deaf = [...hosts.clients, ...hosts.watchers].filter((_, i) => spec.machines.includes(i));
      return deaf.flatMap((to) => hosts.nodes.map((from) => ({ from, to })));
    }
    case 'crash':
    case 'crash at step':
    case 'left behind':
    case 'stop':
    case 'sleep':
    case 'clog':
    case 'lossy network':
    case 'slow disk':
    case 'stuck disk':
    case 'failing disk':
    case 'clock':
    case 'clock jump':
    case 'corruption':
    case 'slow links':
    case 'slow shutdown':
    case 'late copies':
    case 'lost responses':
    case 'resets':
    case 'copied directory':
    case 'low disk':
    case 'lying disk':
    case 'flood':
    case 'broken transfer':
    case 'other members':
    case 'other version':
    case 'wrong clock':
    case 'outages':
    case 'locks':
    case 'growth':
    case 'second init':
    case 'emptied directories':
    case 'rolling replacement':
    case 'replaced peers':
    case 'restored backup':
    case 'zone down':
    case 'other placement':
    case 'other rules':
    case 'import':
    case 'queue':
    case 'range transactions':
    case 'fleet':
    case 'expensive requests':
    case 'faulty minority':
    case 'paused clients':
    case 'stale reads':
    case 'write order':
    case 'impaired nodes':
      return [];
  }
}

/** Returns the links in both directions between every host of the first list and every host of the second. */
function linksBetween(these: readonly HostName[], those: readonly HostName[]): readonly DirectedLink[] {
  return these.flatMap((a) =>
    those.flatMap((b) => [
      { from: a, to: b },
      { from: b, to: a },
    ]),
  );
}

function linksOfSite(group: readonly HostName[], { nodes }: HostNames): readonly DirectedLink[] {
  const rest = nodes.filter((host) => !group.includes(host));
  return linksBetween([...group, OPERATOR_HOSTS.inside], [...rest, OPERATOR_HOSTS.outside]);
}

function isolationLinks(
  self: HostName,
  way: 'both' | 'in' | 'out',
  { nodes }: HostNames,
): readonly DirectedLink[] {
  const others = nodes.filter((node) => node !== self);
  const inward = others.map((from) => ({ from, to: self }));
  const outward = others.map((to) => ({ from: self, to }));
  if (way === 'in') return inward;
  return way === 'out' ? outward : [...inward, ...outward];
}

/** Returns the links to block so that the nodes form a ring, in which each reaches only its two neighbors. */
function nonRingLinks({ nodes }: HostNames): readonly DirectedLink[] {
  return nodes.flatMap((from, i) =>
    nodes.flatMap((to, j) => {
      const distance = Math.abs(i - j);
      const isNeighbor = distance === 1 || distance === nodes.length - 1;
      return i === j || isNeighbor ? [] : [{ from, to }];
    }),
  );
}

/**
 * Returns the links to block so that `self` and `companions` other nodes are cut off from the remaining
 * nodes.
 */
function minorityCutLinks(self: HostName, companions: number, { nodes }: HostNames): readonly DirectedLink[] {
  const others = nodes.filter((node) => node !== self);
  return linksBetween([self, ...others.slice(0, companions)], others.slice(companions));
}

function toDirectedLinks(
  pairs: readonly (readonly [number, number])[],
  { nodes }: HostNames,
): readonly DirectedLink[] {
  return pairs.map(([from, to]) => ({ from: nodes[from] ?? '', to: nodes[to] ?? '' }));
}

/**
 * Returns the directed links to which the fault adds latency. `self` is the host of the fault's target node.
 */
export function delayedLinks(
  spec: FaultSpec,
  self: HostName,
  sinceMs: number,
  hosts: HostNames,
): readonly DelayedLink[] {
  if (spec.kind === 'slow links') {
    return slowLinks(spec, hosts).map((pair) => ({ ...pair, lateMs: spec.lateMs, sinceMs }));
  }
  if (spec.kind !== 'slow shutdown') return [];
  const receivers = hosts.nodes.filter((host, i) => host !== self && spec.group.includes(i));
  return receivers.map((to) => ({ from: self, to, lateMs: spec.lateMs, sinceMs }));
}

/**
 * Returns the links that a "slow links" fault delays. With `clientsToo`, for each slow link from node i to
 * node j, the link from client i to node j is slow as well.
 */
function slowLinks(
  spec: Extract<FaultSpec, { kind: 'slow links' }>,
  hosts: HostNames,
): readonly DirectedLink[] {
  const { clients, nodes } = hosts;
  const ofNodes = toDirectedLinks(spec.pairs, hosts);
  const clientPairs = spec.clientsToo ? spec.pairs : [];
  const ofClients = clientPairs.flatMap(([from, to]): DirectedLink[] => {
    const client = clients[from];
    const node = nodes[to];
    return client === undefined || node === undefined ? [] : [{ from: client, to: node }];
  });
  return [...ofNodes, ...ofClients];
}
