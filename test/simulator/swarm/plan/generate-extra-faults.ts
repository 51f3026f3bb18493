/**
 * Generates the "extra" kinds of faults. Each extra kind has its own random stream, so it does not change the
 * other faults that a seed produces. A regression seed that was recorded without them therefore keeps its
 * history, as long as they are turned off.
 */

import type { RandomSource, RandomStream } from '../../../../src/base/seeded-random.ts';
import type { RuntimeTuning } from '../../../../src/server/config/runtime-tuning.ts';
import type { FaultKind, ScheduledFault } from './faults.ts';
import { generateFaultSpec } from './generate-fault.ts';
import type { FaultRound, RunPlan } from './plan.ts';

export const EXTRA_FAULT_KINDS: readonly FaultKind[] = [
  'lying disk',
  'flood',
  'broken transfer',
  'other members',
  'other version',
  'wrong clock',
];

/** The percentage of seeds that get each extra kind of fault. */
const PERCENT = 30;
/**
 * Overrides `PERCENT` for membership changes and for upgrades, so that fewer seeds get these faults. A run
 * with membership changes has no fixed majority whose service could be checked during faults.
 */
const PERCENT_OF: { readonly [kind in FaultKind]?: number } = { 'other members': 15, 'other version': 15 };
/**
 * The earliest start of the faults generated in this file, in milliseconds. It gives the cluster time to
 * form.
 */
const BOOTSTRAPPED_MS = 3_000;
/** How long a cluster waits after the last upgrade before it raises its feature level. */
const RAISE_DELAY_MS = 10_000;

/**
 * Generates random faults of the kinds in `EXTRA_FAULT_KINDS`. If `wanted` is given, only the kinds that it
 * lists are used. Otherwise the kinds are chosen at random.
 */
export function generateExtraFaults(
  source: RandomSource,
  wanted: readonly FaultKind[] | undefined,
  { rounds, size }: Pick<RunPlan, 'rounds' | 'size'>,
): readonly ScheduledFault[] {
  return EXTRA_FAULT_KINDS.flatMap((kind) => {
    const draws = source.stream(`extra ${kind}`);
    const isDrawn = draws.chance(PERCENT_OF[kind] ?? PERCENT);
    if (!(wanted?.includes(kind) ?? isDrawn)) return [];
    const node = kind === 'wrong clock' ? draws.below(size) : undefined;
    return rounds.flatMap((round) => generateRoundFaults(round, kind, draws, { size, node }));
  });
}

/**
 * Low limits on concurrent requests and on uncommitted bytes, which make a node easy to overload. A node
 * divides its request limit among its clients. These limits leave at least one request for each client, so a
 * client that sends few requests must still be served.
 */
const LOW_LIMITS: readonly Partial<RuntimeTuning>[] = [
  { minOpenLimit: 8, initialOpenLimit: 8, maxProposedBytes: 300 },
  { minOpenLimit: 8, initialOpenLimit: 16 },
  { minOpenLimit: 10, initialOpenLimit: 12, maxProposedBytes: 2_000 },
];

/**
 * If `faults` contains a 'flood', chooses the number of machines that send request bursts (`floodMachines`),
 * and lowers the nodes' limits so that the bursts overload them.
 */
export function generateFloodSettings(
  draws: RandomStream,
  faults: readonly ScheduledFault[],
  runtimeTuning: RunPlan['runtimeTuning'],
): Pick<RunPlan, 'floodMachines' | 'runtimeTuning'> {
  if (faults.every(({ spec }) => spec.kind !== 'flood')) return { floodMachines: 0, runtimeTuning };
  return {
    floodMachines: draws.between(1, 2),
    runtimeTuning: { ...runtimeTuning, ...draws.pick(LOW_LIMITS) },
  };
}

/** `node` is the target of all faults, if they must have the same one. */
function generateRoundFaults(
  { fromMs, healAtMs, untilMs }: FaultRound,
  kind: FaultKind,
  draws: RandomStream,
  { size, node }: { readonly size: number; readonly node: number | undefined },
): readonly ScheduledFault[] {
  const leastMs = Math.max(fromMs, BOOTSTRAPPED_MS);
  // A 'broken transfer' fault lasts until the end of the fault phase. It starts in the first third of the
  // phase, to have time to act. Each phase gets only one, because several could take down a majority of the
  // nodes.
  const isLong = kind === 'broken transfer';
  // The level must rise during faults. So upgrades start in the first third of the fault phase, or in the last
  // third if the wait for the raise then lasts into the next phase.
  const isUpgrade = kind === 'other version';
  const spanMs = (healAtMs - leastMs) / (isLong || isUpgrade ? 3 : 1);
  const startMs = isUpgrade && untilMs - healAtMs < RAISE_DELAY_MS ? healAtMs - spanMs : leastMs;
  const several = (): number => (isUpgrade ? size : draws.between(1, 3));
  return Array.from({ length: isLong ? 1 : several() }, (_, position): ScheduledFault => {
    const atMs = Math.ceil(startMs) + draws.below(Math.max(1, Math.floor(spanMs)));
    const forMs = Math.min(draws.pick([300, 1_000, 4_000]), healAtMs - atMs);
    return { atMs, forMs, spec: generateFaultSpec(kind, draws, size, isUpgrade ? position : node) };
  }).filter(({ forMs }) => forMs > 0);
}
