/** The faults of `chaos`, and their order for a seed. Each is a call of the public methods that a test could make. */
import { inspect } from 'node:util';

import type { Millis } from '../../base/clock.ts';
import { RandomSource, type RandomStream, shuffled } from '../../base/seeded-random.ts';
import type { ChaosFault, ContainerCluster, InProcessCluster, TestCluster, TestLink } from './contract.ts';

export type AnyCluster = TestCluster &
  Partial<Pick<ContainerCluster, 'pause'> & Pick<InProcessCluster, 'delayPeers'>>;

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
  const kill = callOf('kill', 'kill', cluster.kill, a);
  const isolateAll = callOf('isolateClients', 'isolateClients', cluster.isolateClients);
  if (ids.length === 1) return [kill, isolateAll];
  const { pause, delayPeers } = cluster;
  const partition = (...groups: readonly (string | string[])[]): Fault =>
    callOf('partition', 'partition', cluster.partition, ...groups);
  const minority = (ids.length - 1) / 2;
  return [
    kill,
    callOf('kill', 'killLeader', cluster.killLeader),
    partition(),
    partition([a, ...rest.slice(0, minority - 1)]),
    // No group has a majority.
    partition(a, [b, ...rest.slice(0, minority - 1)]),
    callOf('cutLink', 'cutLink', cluster.cutLink, a, b),
    isolateAll,
    callOf('isolateClients', 'isolateClients', cluster.isolateClients, a),
    ...(pause === undefined ? [] : [callOf('pause', 'pause', pause, a)]),
    ...(delayPeers === undefined
      ? []
      : [callOf('delayPeers', 'delayPeers', delayPeers, random.between(...PEER_DELAY_MS))]),
  ];
}

/** Returns one fault of each kind for each link. */
export function linkFaults(links: readonly TestLink[], random: RandomStream): readonly Fault[] {
  return links.flatMap((link, index) => [
    callOf('cut', `links[${index}].cut`, link.cut),
    callOf('delay', `links[${index}].delay`, link.delay, random.between(...LINK_DELAY_MS)),
    callOf('dropResponses', `links[${index}].dropResponses`, link.dropResponses),
  ]);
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

function callOf<Args extends readonly unknown[]>(
  kind: ChaosFault,
  name: string,
  method: (...args: Args) => Promise<unknown>,
  ...args: Args
): Fault {
  return {
    kind,
    call: `${name}(${args.map((arg) => inspect(arg)).join(', ')})`,
    inject: () => method(...args),
  };
}
