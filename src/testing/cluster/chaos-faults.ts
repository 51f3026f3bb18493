/** The faults of `chaos`, and their order for a seed. Each is a call of the public methods that a test could make. */
import type { Millis } from '../../base/clock.ts';
import { RandomSource, type RandomStream, shuffled } from '../../base/seeded-random.ts';
import type { ChaosFault, ContainerCluster, InProcessCluster, TestCluster, TestLink } from './contract.ts';

/** A cluster of either kind. */
export interface AnyCluster extends TestCluster {
  readonly pause?: ContainerCluster['pause'];
  readonly delayPeers?: InProcessCluster['delayPeers'];
}

type Target = 'links' | 'nodes';

export interface Fault {
  readonly kind: ChaosFault;
  /** The call as a test would write it. */
  readonly call: string;
  readonly inject: () => Promise<unknown>;
}

export interface Round {
  /** How long the cluster stays healthy before the faults. */
  readonly healthyMs: Millis;
  readonly faults: readonly Fault[];
  readonly faultMs: Millis;
}

const HEALTHY_MS = [200, 800] as const;
const LINK_DELAY_MS = [50, 1_000] as const;
/** Short enough for the nodes to keep their leader. */
const PEER_DELAY_MS = [10, 100] as const;
const BOTH: readonly Target[] = ['links', 'nodes'];
/** What a round affects. Links get more rounds, because the SDK hides most faults of nodes from an application. */
const TARGETS: readonly (readonly Target[])[] = [['links'], ['links'], ['nodes'], BOTH];

/** Returns one fault of each shape that the cluster supports. */
export function nodeFaults(cluster: AnyCluster, random: RandomStream): readonly Fault[] {
  const ids = cluster.nodes.map(({ id }) => id);
  const [a = '', b = '', ...rest] = shuffled(ids, random);
  const kill = fault('kill', `kill('${a}')`, () => cluster.kill(a));
  const isolateAll = fault('isolateClients', 'isolateClients()', () => cluster.isolateClients());
  if (ids.length === 1) return [kill, isolateAll];
  const { pause, delayPeers } = cluster;
  const delayMs = random.between(...PEER_DELAY_MS);
  const minorityWith = (id: string): string[] => [id, ...rest.slice(0, (ids.length - 3) / 2)];
  const partition = (...groups: readonly string[][]): Fault => {
    const args = groups.map((group) => `['${group.join("', '")}']`);
    return fault('partition', `partition(${args.join(', ')})`, () => cluster.partition(...groups));
  };
  return [
    kill,
    fault('kill', 'killLeader()', () => cluster.killLeader()),
    partition(),
    partition(minorityWith(a)),
    // No group has a majority.
    partition([a], minorityWith(b)),
    fault('cutLink', `cutLink('${a}', '${b}')`, () => cluster.cutLink(a, b)),
    isolateAll,
    fault('isolateClients', `isolateClients('${a}')`, () => cluster.isolateClients(a)),
    ...(pause ? [fault('pause', `pause('${a}')`, () => pause(a))] : []),
    ...(delayPeers ? [fault('delayPeers', `delayPeers(${delayMs})`, () => delayPeers(delayMs))] : []),
  ];
}

/** Returns one fault of each kind for each link. */
export function linkFaults(links: readonly TestLink[], random: RandomStream): readonly Fault[] {
  return links.flatMap((link, index) => {
    const delayMs = random.between(...LINK_DELAY_MS);
    return [
      fault('cut', `links[${index}].cut()`, () => link.cut()),
      fault('delay', `links[${index}].delay(${delayMs})`, () => link.delay(delayMs)),
      fault('dropResponses', `links[${index}].dropResponses()`, () => link.dropResponses()),
    ];
  });
}

/**
 * Yields rounds forever. `draw` returns the faults that a target has now. They are dealt like cards, so that
 * even a short run has every fault before it repeats one.
 */
export function* roundsOf(
  seed: number,
  maxFaultMs: Millis,
  draw: Readonly<Record<Target, (random: RandomStream) => readonly Fault[]>>,
): Generator<Round, never> {
  const random = new RandomSource(seed).stream('chaos');
  const decks: Record<Target, Fault[]> = { links: [], nodes: [] };
  const deal = (target: Target): Fault | never[] => {
    if (decks[target].length === 0) decks[target] = shuffled(draw[target](random), random);
    return decks[target].pop() ?? [];
  };
  for (;;) {
    for (const targets of shuffled(TARGETS, random)) {
      const dealt = targets.flatMap(deal);
      // There may be no links, or the options may exclude all faults of a target.
      const faults = dealt.length > 0 ? dealt : BOTH.flatMap(deal);
      const faultMs = random.between(Math.ceil(maxFaultMs / 2), Math.ceil(maxFaultMs));
      yield { healthyMs: random.between(...HEALTHY_MS), faults, faultMs };
    }
  }
}

function fault(kind: ChaosFault, call: string, inject: Fault['inject']): Fault {
  return { kind, call, inject };
}
