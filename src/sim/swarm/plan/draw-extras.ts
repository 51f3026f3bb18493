/**
 * Kinds of faults that were added after many regression seeds had been recorded. Each kind has its own random stream,
 * so adding it does not change which other faults a seed draws. Recorded seeds run without these kinds.
 */
import type { CoreTuning } from '../../../server/contract/core-tuning.ts';
import type { RandomSource, RandomStream } from '../../kernel/random.ts';
import { drawHarm } from './draw-harm.ts';
import type { Fault, HarmKind } from './faults.ts';
import type { Plan, Round } from './plan.ts';

export const EXTRA_KINDS: readonly HarmKind[] = [
  'lying disk',
  'flood',
  'broken transfer',
  'other members',
  'other version',
];

/** The percentage of seeds that get each extra kind of fault. */
const PERCENT = 30;
/**
 * Kinds that fewer seeds get than `PERCENT`. No data is damaged while the membership changes, and most seeds should
 * test damaged data.
 */
const PERCENT_OF: { readonly [kind in HarmKind]?: number } = { 'other members': 15, 'other version': 15 };
/** Extra faults begin no earlier than this time in the run, to let the cluster be founded first. */
const FOUNDED_MS = 3_000;

/** Draws the faults of the extra kinds. If `wanted` is given, it selects the kinds; otherwise they are drawn too. */
export function drawExtras(
  source: RandomSource,
  wanted: readonly HarmKind[] | undefined,
  { rounds, size }: Pick<Plan, 'rounds' | 'size'>,
): readonly Fault[] {
  return EXTRA_KINDS.flatMap((kind) => {
    const draws = source.stream(`extra ${kind}`);
    const isDrawn = draws.chance(PERCENT_OF[kind] ?? PERCENT);
    if (!(wanted?.includes(kind) ?? isDrawn)) return [];
    return rounds.flatMap((round) => drawIn(round, kind, draws, size));
  });
}

/**
 * Low limits, for open requests and for uncommitted bytes in the leader's log, with which a node is quickly overloaded.
 * The request limits are at least the number of clients, so that each client has a share and a client with few requests
 * must still be served.
 */
const LITTLE: readonly Partial<CoreTuning>[] = [
  { openMin: 8, openAtFirst: 8, proposedBytesMax: 300 },
  { openMin: 8, openAtFirst: 16 },
  { openMin: 10, openAtFirst: 12, proposedBytesMax: 2_000 },
];

/**
 * If the plan has a flood fault, draws the number of client crowds and lowers the nodes' limits so that they overload.
 */
export function drawCrowds(
  draws: RandomStream,
  faults: readonly Fault[],
  coreTuning: Plan['coreTuning'],
): Pick<Plan, 'crowds' | 'coreTuning'> {
  if (faults.every(({ harm }) => harm.kind !== 'flood')) return { crowds: 0, coreTuning };
  return { crowds: draws.between(1, 2), coreTuning: { ...coreTuning, ...draws.pick(LITTLE) } };
}

function drawIn(
  { fromMs, calmFromMs }: Round,
  kind: HarmKind,
  draws: RandomStream,
  size: number,
): readonly Fault[] {
  const leastMs = Math.max(fromMs, FOUNDED_MS);
  // A broken transfer lasts until the fault phase of the round ends, so it begins in the first third of that phase.
  // There is only one in each round, because several would leave no majority.
  const isLong = kind === 'broken transfer';
  // An upgrade also begins in the first third, because the feature level rises only ten seconds after the upgrade.
  const isUpgrade = kind === 'other version';
  const spanMs = (calmFromMs - leastMs) / (isLong || isUpgrade ? 3 : 1);
  const several = (): number => (isUpgrade ? size : draws.between(1, 3));
  return Array.from({ length: isLong ? 1 : several() }, (_, place): Fault => {
    const atMs = leastMs + draws.below(Math.max(1, Math.floor(spanMs)));
    const forMs = Math.min(draws.pick([300, 1_000, 4_000]), calmFromMs - atMs);
    return { atMs, forMs, harm: drawHarm(kind, draws, size, isUpgrade ? place : undefined) };
  }).filter(({ forMs }) => forMs > 0);
}
