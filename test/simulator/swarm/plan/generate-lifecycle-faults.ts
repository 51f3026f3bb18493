/**
 * Generates the faults at the edges of a cluster's life: its bootstrap and growth, the loss of any of its
 * directories, restores and access rules. Like the kinds in generate-extra-faults.ts, each kind has its own
 * random stream.
 */
import type { RandomSource, RandomStream } from '../../../../src/base/seeded-random.ts';
import type { FaultKind, ScheduledFault } from './faults.ts';
import { SPARE_NODE_COUNT } from './faults.ts';
import { generateFaultSpec } from './generate-fault.ts';
import type { FaultRound } from './plan.ts';

/** The percentage of seeds that get each kind. */
const PERCENT_OF = [
  ['growth', 30],
  ['second init', 25],
  ['emptied directories', 15],
  ['rolling replacement', 12],
  ['replaced peers', 10],
  ['older copies', 20],
  ['restored backup', 12],
  ['other rules', 10],
  ['import', 10],
  ['queue', 10],
  ['range transactions', 20],
  ['fleet', 15],
  ['expensive requests', 15],
  ['faulty minority', 15],
  // A kind with 0 runs only if `--faults` names it, so that it adds no time to the recorded seeds.
  ['paused clients', 0],
  ['write order', 20],
  ['outages', 20],
  ['locks', 15],
  ['stale reads', 0],
] as const;

export const LIFECYCLE_FAULT_KINDS: readonly FaultKind[] = PERCENT_OF.map(([kind]) => kind);

/** A cluster is usually bootstrapped within this many milliseconds. */
const BOOTSTRAP_MS = 100;
/** The earliest time for adding a node. By then the initial members have usually served clients. */
const GROWTH_MS = 1_500;

export interface LifecycleFaults {
  /** The number of initial members. */
  readonly initialMembers: number;
  /** The number of members after the cluster has grown. */
  readonly grown: number;
  readonly faults: readonly ScheduledFault[];
}

interface ClusterShape {
  readonly rounds: readonly FaultRound[];
  /** The number of nodes for which the other faults are drawn. */
  readonly size: number;
  /** The number of initial members, if the user has chosen it. */
  readonly initialMembers: number | undefined;
}

/** If `wanted` is given, only the kinds that it lists are used. Otherwise the kinds are chosen at random. */
export function generateLifecycleFaults(
  source: RandomSource,
  wanted: readonly FaultKind[] | undefined,
  shape: ClusterShape,
): LifecycleFaults {
  const { rounds, size } = shape;
  const chosen = PERCENT_OF.flatMap(([kind, percent]) => {
    const draws = source.stream(`edge ${kind}`);
    const isDrawn = draws.chance(percent) || (kind === 'growth' && shape.initialMembers === 1);
    return (wanted?.includes(kind) ?? isDrawn) ? [{ kind, draws }] : [];
  });
  const grows = chosen.some(({ kind }) => kind === 'growth');
  const initialMembers = shape.initialMembers ?? (grows && source.stream('founders').chance(60) ? 1 : size);
  const grown = grows && initialMembers === size ? size + SPARE_NODE_COUNT : size;
  const faults = chosen.flatMap(({ kind, draws }): readonly ScheduledFault[] => {
    if (kind === 'growth') {
      return rounds.flatMap((round) => generateMemberAdditions(round, draws, initialMembers, grown));
    }
    if (
      kind === 'other rules' ||
      kind === 'import' ||
      kind === 'queue' ||
      kind === 'range transactions' ||
      kind === 'fleet' ||
      kind === 'expensive requests' ||
      kind === 'faulty minority' ||
      kind === 'paused clients' ||
      kind === 'stale reads' ||
      kind === 'write order' ||
      kind === 'outages' ||
      kind === 'locks'
    ) {
      return [{ atMs: 0, forMs: 0, spec: { kind } }];
    }
    if (kind === 'second init') return [generateFaultDuringBootstrap(kind, draws, initialMembers)];
    const early =
      kind === 'emptied directories' && draws.chance(40)
        ? [generateFaultDuringBootstrap(kind, draws, initialMembers)]
        : [];
    // These faults can end the checks that assume one history, so most of them come late in the run.
    const late = Array.from({ length: draws.between(1 - early.length, 2) }, () =>
      generateFaultInRound(
        draws.pick(rounds.flatMap((round, position) => Array<FaultRound>(position + 1).fill(round))),
        kind,
        draws,
        grown,
      ),
    );
    return [...early, ...late];
  });
  return { initialMembers, grown, faults };
}

/**
 * Adds every spare node. Each round does so, because other faults may prevent it or remove the node again.
 */
function generateMemberAdditions(
  round: FaultRound,
  draws: RandomStream,
  initialMembers: number,
  grown: number,
): readonly ScheduledFault[] {
  const fromMs = Math.max(round.fromMs, Math.min(GROWTH_MS, round.healAtMs / 2));
  return Array.from({ length: grown - initialMembers }, (_, position): ScheduledFault => {
    const atMs = fromMs + draws.below(Math.ceil((round.healAtMs - fromMs) / 4));
    return {
      atMs,
      forMs: round.healAtMs - atMs,
      spec: generateFaultSpec('growth', draws, grown, initialMembers + position),
    };
  });
}

function generateFaultDuringBootstrap(
  kind: FaultKind,
  draws: RandomStream,
  initialMembers: number,
): ScheduledFault {
  const atMs = draws.below(draws.pick([BOOTSTRAP_MS / 4, BOOTSTRAP_MS, 4 * BOOTSTRAP_MS]));
  return {
    atMs,
    forMs: draws.between(1, 400),
    spec: generateFaultSpec(kind, draws, initialMembers, draws.below(initialMembers)),
  };
}

function generateFaultInRound(
  { fromMs, healAtMs }: FaultRound,
  kind: FaultKind,
  draws: RandomStream,
  size: number,
): ScheduledFault {
  const atMs = fromMs + draws.below(Math.ceil((healAtMs - fromMs) * 0.7));
  const forMs = Math.min(draws.pick([2_000, 6_000, 20_000]), healAtMs - atMs);
  return { atMs, forMs, spec: generateFaultSpec(kind, draws, size) };
}
