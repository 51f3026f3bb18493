/** Generates a scenario from a seed. */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import { shuffled as inRandomOrder, RandomSource } from '../../../src/base/seeded-random.ts';
import type { Capabilities } from '../../support/faults/faultable-cluster.ts';
import type { FaultKind } from './faults.ts';
import { FAULT_KINDS, faultOf } from './faults.ts';

export interface SoakPlan {
  readonly seed: number;
  readonly nodes: 3 | 5;
  readonly rounds: readonly Round[];
}

/** Faults that begin one after the other and are repaired together. */
export interface Round {
  readonly injections: readonly Injection[];
  /** The time from the last fault to `heal()`. */
  readonly holdMs: number;
  /** The time without faults after service has resumed. */
  readonly restMs: number;
}

export interface Injection {
  readonly kind: FaultKind;
  /** The time since the fault before it. */
  readonly afterMs: number;
  /** The current leader comes first, regardless of the order. */
  readonly leaderFirst: boolean;
  /** The indices of all nodes. */
  readonly order: readonly number[];
  readonly amount: number;
}

const ROUNDS = 8;

/** Only chooses faults that `capabilities` contains. */
export function generatePlan(seed: number, capabilities: Capabilities, size?: 3 | 5): SoakPlan {
  const source = new RandomSource(seed);
  const nodes = size ?? source.stream('size').pick([3, 5] as const);
  const kinds = FAULT_KINDS.filter((kind) => {
    const fault = faultOf(kind);
    return (fault.nodes ?? nodes) === nodes && fault.needs.every((word) => capabilities[word].isSupported);
  });
  const rounds = Array.from({ length: ROUNDS }, (_, place) =>
    drawRound(source.stream(`round ${place}`), kinds, nodes),
  );
  return { seed, nodes, rounds };
}

function drawRound(random: RandomStream, kinds: readonly FaultKind[], nodes: number): Round {
  const families = random.pick([['links'], ['machine'], ['links', 'machine'], ['machine', 'links']] as const);
  const injections = families.map((family) => {
    const ofFamily = kinds.filter((kind) => faultOf(kind).family === family);
    return drawInjection(random, random.pick(ofFamily), nodes);
  });
  return { injections, holdMs: random.between(500, 4_000), restMs: random.between(200, 1_200) };
}

export function drawInjection(random: RandomStream, kind: FaultKind, nodes: number): Injection {
  return {
    kind,
    afterMs: random.between(0, 800),
    leaderFirst: random.chance(50),
    order: shuffled(random, nodes),
    amount: faultOf(kind).amount(random, nodes),
  };
}

export function shuffled(random: RandomStream, count: number): readonly number[] {
  return inRandomOrder([...Array(count).keys()], random);
}

/** Describes the plan, with one line per fault. */
export function planLines({ seed, nodes, rounds }: SoakPlan): readonly string[] {
  const lines = rounds.flatMap(({ injections, holdMs }, place) =>
    injections.map(({ kind, leaderFirst, order, amount, afterMs }) => {
      const whom = [...(leaderFirst ? ['the leader'] : []), ...order.map((node) => `n${node + 1}`)].join(' ');
      return `  round ${place + 1}, after ${afterMs} ms: ${kind} (${amount}) at ${whom}; healed ${holdMs} ms later`;
    }),
  );
  return [`seed ${seed}, ${nodes} nodes`, ...lines];
}
