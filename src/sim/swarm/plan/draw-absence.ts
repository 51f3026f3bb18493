/**
 * Adds to a plan a period in which only a minority of the nodes has faults. While many faults overlap, a majority is
 * rarely healthy for long enough to check that it serves clients (laws/service/service.ts). So half of the plans get such a
 * period at the end of the fault phase of one round.
 */
import type { RandomStream } from '../../kernel/random.ts';
import { drawHarm } from './draw-harm.ts';
import type { Fault, HarmKind } from './faults.ts';
import { waits } from './harm-effects.ts';
import type { Plan, Round } from './plan.ts';

const ABSENCES: readonly HarmKind[] = [
  'crash',
  'isolate',
  'sleep',
  'flap',
  'clog',
  'slow disk',
  'stuck disk',
  'clock',
  'resets',
];
/**
 * The length of the period with a healthy majority, in election timeouts: two for the effects of earlier faults to wear
 * off, and up to eight until all healthy nodes must serve.
 */
const LASTS = 10;

export function withAbsence(
  faults: readonly Fault[],
  draws: RandomStream,
  all: readonly HarmKind[],
  { rounds, size, timing }: Pick<Plan, 'rounds' | 'size' | 'timing'>,
): readonly Fault[] {
  const kinds = all.filter((kind) => ABSENCES.includes(kind));
  // Skip the first round, because the cluster is founded in it.
  const round = draws.pick(rounds.slice(1));
  if (kinds.length === 0 || draws.chance(50)) return faults;
  const overMs = Math.max(round.fromMs, round.calmFromMs - LASTS * timing.electionTimeoutMaxMs);
  // Begin the new faults 1 ms after the earlier ones end, because the end of a fault restarts its node.
  const atMs = overMs + 1;
  const forMs = round.calmFromMs - atMs;
  const whoms = ['leader', draws.below(size)] as const;
  const absences = whoms
    .slice(0, draws.between(1, (size - 1) >> 1))
    .map((whom): Fault => ({ atMs, forMs, harm: drawHarm(draws.pick(kinds), draws, size, whom) }));
  return [...faults.flatMap((fault) => overBy(overMs, fault, round)), ...absences];
}

/** Makes a fault of this round end by `endMs`. Drops the fault if it begins later or waits for an event. */
function overBy(endMs: number, fault: Fault, { fromMs, calmFromMs }: Round): readonly Fault[] {
  if (fault.atMs < fromMs || fault.atMs >= calmFromMs) return [fault];
  if (fault.atMs >= endMs || waits(fault.harm)) return [];
  return [{ ...fault, forMs: Math.min(fault.forMs, endMs - fault.atMs) }];
}
