/**
 * Generates the faults at the edges of a cluster's life: its founding and growth, the loss of any of its directories,
 * restores and access rules. Like the kinds in draw-extra-faults.ts, each kind has its own random stream.
 */
import type { RandomSource, RandomStream } from '../../kernel/random.ts';
import { drawFaultSpec } from './draw-fault.ts';
import { SPARES } from './faults.ts';
import type { ScheduledFault, FaultKind } from './faults.ts';
import type { FaultRound } from './plan.ts';

/** The percentage of seeds that get each kind. */
const PERCENT_OF = [
  ['growth', 30],
  ['second init', 25],
  ['emptied directories', 15],
  ['rolling replacement', 12],
  ['older copies', 20],
  ['restored backup', 12],
  ['other rules', 10],
  ['import', 10],
  ['queue', 10],
] as const;

export const LIFECYCLE_KINDS: readonly FaultKind[] = PERCENT_OF.map(([kind]) => kind);

/** A cluster is usually founded within this many milliseconds. */
const FOUNDING_MS = 100;
/** The earliest time for adding a node. By then the founders have usually served clients. */
const GROWTH_MS = 1_500;

export interface LifecycleFaults {
  /** The number of nodes that found the cluster. */
  readonly founders: number;
  /** The number of members after the cluster has grown. */
  readonly grown: number;
  readonly faults: readonly ScheduledFault[];
}

interface ClusterShape {
  readonly rounds: readonly FaultRound[];
  /** The number of nodes for which the other faults are drawn. */
  readonly size: number;
  /** The number of founders, if the user has chosen it. */
  readonly founders: number | undefined;
}

/** If `wanted` is given, only the kinds that it lists are used. Otherwise the kinds are chosen at random. */
export function drawLifecycleFaults(
  source: RandomSource,
  wanted: readonly FaultKind[] | undefined,
  shape: ClusterShape,
): LifecycleFaults {
  const { rounds, size } = shape;
  const chosen = PERCENT_OF.flatMap(([kind, percent]) => {
    const draws = source.stream(`edge ${kind}`);
    const isDrawn = draws.chance(percent) || (kind === 'growth' && shape.founders === 1);
    return (wanted?.includes(kind) ?? isDrawn) ? [{ kind, draws }] : [];
  });
  const grows = chosen.some(({ kind }) => kind === 'growth');
  const founders = shape.founders ?? (grows && source.stream('founders').chance(60) ? 1 : size);
  const grown = grows && founders === size ? size + SPARES : size;
  const faults = chosen.flatMap(({ kind, draws }): readonly ScheduledFault[] => {
    if (kind === 'growth')
      return rounds.flatMap((round) => drawMemberAdditions(round, draws, founders, grown));
    if (kind === 'other rules' || kind === 'import' || kind === 'queue')
      return [{ atMs: 0, forMs: 0, spec: { kind } }];
    if (kind === 'second init') return [drawDuringBootstrap(kind, draws, founders)];
    const early =
      kind === 'emptied directories' && draws.chance(40) ? [drawDuringBootstrap(kind, draws, founders)] : [];
    // These faults can end the checks that assume one history, so most of them come late in the run.
    const late = Array.from({ length: draws.between(1 - early.length, 2) }, () =>
      drawFaultInRound(
        draws.pick(rounds.flatMap((round, position) => Array<FaultRound>(position + 1).fill(round))),
        kind,
        draws,
        grown,
      ),
    );
    return [...early, ...late];
  });
  return { founders, grown, faults };
}

/** Adds every spare node. Each round does so, because other faults may prevent it or remove the node again. */
function drawMemberAdditions(
  round: FaultRound,
  draws: RandomStream,
  founders: number,
  grown: number,
): readonly ScheduledFault[] {
  const fromMs = Math.max(round.fromMs, Math.min(GROWTH_MS, round.healAtMs / 2));
  return Array.from({ length: grown - founders }, (_, position): ScheduledFault => {
    const atMs = fromMs + draws.below(Math.ceil((round.healAtMs - fromMs) / 4));
    return {
      atMs,
      forMs: round.healAtMs - atMs,
      spec: drawFaultSpec('growth', draws, grown, founders + position),
    };
  });
}

function drawDuringBootstrap(kind: FaultKind, draws: RandomStream, founders: number): ScheduledFault {
  const atMs = draws.below(draws.pick([FOUNDING_MS / 4, FOUNDING_MS, 4 * FOUNDING_MS]));
  return {
    atMs,
    forMs: draws.between(1, 400),
    spec: drawFaultSpec(kind, draws, founders, draws.below(founders)),
  };
}

function drawFaultInRound(
  { fromMs, healAtMs }: FaultRound,
  kind: FaultKind,
  draws: RandomStream,
  size: number,
): ScheduledFault {
  const atMs = fromMs + draws.below(Math.ceil((healAtMs - fromMs) * 0.7));
  const forMs = Math.min(draws.pick([2_000, 6_000, 20_000]), healAtMs - atMs);
  return { atMs, forMs, spec: drawFaultSpec(kind, draws, size) };
}
