/**
 * Generates the zones of a run and their faults. They have their own random streams, so they do not change
 * the history of a seed without zones.
 */

import type { RandomSource, RandomStream } from '../../../../src/base/seeded-random.ts';
import type { RuntimeTuning } from '../../../../src/server/config/runtime-tuning.ts';
import type { FaultKind, ScheduledFault } from './faults.ts';
import { generateFaultSpec } from './generate-fault.ts';
import type { FaultRound, RunPlan, ZoneLayout } from './plan.ts';

export const ZONE_FAULT_KINDS: readonly FaultKind[] = ['zone down', 'zone cut', 'other placement', 'recover'];

/** The percentage of seeds that have zones. */
const PERCENT = 20;
/**
 * The percentage of those that have the chaos operator. The others keep all checks of one history to their
 * end.
 */
const RECOVER_PERCENT = 60;
/** By this time the cluster has usually formed. */
const BOOTSTRAPPED_MS = 1_000;
/** Every replication window that a run can draw carries its load over a link with this round trip. */
const CARRIED_ROUND_TRIP_MS = 20;

export interface GeneratedZones {
  readonly count: number;
  /** The number of nodes, unless the user has chosen it. Most placements need more than three. */
  readonly size: number;
  /** The one-way delay between two zones, as a share of the shortest election timeout. */
  readonly delayShare: number;
  readonly kinds: readonly FaultKind[];
}

/**
 * Returns null for a run without zones. If `wanted` is given, the run has zones if it lists one of their
 * faults.
 */
export function generateZones(
  source: RandomSource,
  wanted: readonly FaultKind[] | undefined,
): GeneratedZones | null {
  const draws = source.stream('zones');
  const isDrawn = draws.chance(PERCENT);
  const hasOperator = source.stream('recover').chance(RECOVER_PERCENT);
  const drawnKinds = ZONE_FAULT_KINDS.filter(
    (kind) => isDrawn && (kind === 'recover' ? hasOperator : kind === 'other placement' || draws.chance(60)),
  );
  const kinds = wanted === undefined ? drawnKinds : ZONE_FAULT_KINDS.filter((kind) => wanted.includes(kind));
  if (kinds.length === 0) return null;
  // An eighth is about 40 ms with the default timeouts.
  return {
    count: draws.pick([1, 2, 2, 3, 3]),
    size: draws.between(4, 6),
    delayShare: draws.pick([0, 1 / 32, 1 / 8]),
    kinds,
  };
}

export function buildZoneLayout(
  { count, delayShare }: GeneratedZones,
  { timing }: Pick<RunPlan, 'timing'>,
): ZoneLayout {
  return { zones: ['a', 'b', 'c'].slice(0, count), delayMs: delayShare * timing.minElectionTimeoutMs };
}

/**
 * Widens a small replication window in proportion to the round trip between zones. A link carries one window
 * per round trip, and writes do not wait for a minority. With a window below the load, a distant member would
 * fall behind for ever without any fault.
 */
export function scaleReplicationWindow(
  zoning: ZoneLayout | null,
  tuning: Partial<RuntimeTuning>,
): Partial<RuntimeTuning> {
  const factor = Math.max(1, Math.ceil((2 * (zoning?.delayMs ?? 0)) / CARRIED_ROUND_TRIP_MS));
  const { windowMessages, windowBytes } = tuning;
  return {
    ...tuning,
    ...(windowMessages !== undefined && { windowMessages: factor * windowMessages }),
    ...(windowBytes !== undefined && { windowBytes: factor * windowBytes }),
  };
}

/** A recovery takes several seconds, so it begins early in its round. */
function generateRecoverFault(
  { fromMs, healAtMs }: FaultRound,
  draws: RandomStream,
  size: number,
): ScheduledFault {
  const atMs = fromMs + draws.below(Math.ceil((healAtMs - fromMs) / 4));
  const forMs = Math.min(draws.pick([10_000, 30_000, 30_000, 30_000]), healAtMs - atMs);
  return { atMs, forMs, spec: generateFaultSpec('recover', draws, size) };
}

export function generateZoneFaults(
  source: RandomSource,
  { kinds }: GeneratedZones,
  { rounds, size }: Pick<RunPlan, 'rounds' | 'size'>,
): readonly ScheduledFault[] {
  return kinds.flatMap((kind) => {
    const draws = source.stream(`zones ${kind}`);
    if (kind === 'recover') return rounds.map((round) => generateRecoverFault(round, draws, size));
    const faultAt = (atMs: number, healAtMs: number): ScheduledFault => ({
      atMs,
      forMs: Math.min(draws.pick([1_000, 4_000, 12_000]), healAtMs - atMs),
      spec: generateFaultSpec(kind, draws, size),
    });
    const faults = rounds.flatMap(({ fromMs, healAtMs }, round) => {
      const times = Array.from(
        { length: draws.between(1, 2) },
        () => fromMs + draws.below(Math.ceil(healAtMs - fromMs)),
      );
      if (round === 0 && kind === 'other placement') times.push(BOOTSTRAPPED_MS);
      return times.map((atMs) => faultAt(atMs, healAtMs));
    });
    return faults.filter(({ forMs }) => forMs > 0);
  });
}
