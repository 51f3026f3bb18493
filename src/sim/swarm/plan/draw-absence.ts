/**
 * Adds a period to a run's fault schedule in which only a minority of the nodes has faults. The check that a healthy
 * majority serves clients (laws/service/service.ts) needs such a period. Random faults overlap too much to produce one
 * often. Half of the runs get this period, at the end of one of their fault phases.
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
 * The length of the period in which only a minority has faults, in election timeouts. Two timeouts let the effects of
 * earlier faults wear off, and the healthy nodes then have eight to answer clients.
 */
const LASTS = 10;

export function withAbsence(
  faults: readonly Fault[],
  draws: RandomStream,
  all: readonly HarmKind[],
  { rounds, size, timing }: Pick<Plan, 'rounds' | 'size' | 'timing'>,
): readonly Fault[] {
  const kinds = all.filter((kind) => ABSENCES.includes(kind));
  // Pick any round (a fault phase plus a recovery phase) except the first, in which the cluster is still forming.
  const round = draws.pick(rounds.slice(1));
  if (kinds.length === 0 || draws.chance(50)) return faults;
  const overMs = Math.max(round.fromMs, round.calmFromMs - LASTS * timing.electionTimeoutMaxMs);
  // Start the new faults 1 ms after the earlier faults end. Ending a fault restarts its node, which could undo a new
  // fault on the same node.
  const atMs = overMs + 1;
  const forMs = round.calmFromMs - atMs;
  const whoms = ['leader', draws.below(size)] as const;
  const absences = whoms
    .slice(0, draws.between(1, (size - 1) >> 1))
    .map((whom): Fault => ({ atMs, forMs, harm: drawHarm(draws.pick(kinds), draws, size, whom) }));
  return [...faults.flatMap((fault) => overBy(overMs, fault, round)), ...absences];
}

/**
 * Shortens a fault so that it ends by `endMs`. Drops the fault if it starts at or after `endMs`, or if it waits for an
 * event and so has no fixed end. A fault outside the given round's fault phase is returned unchanged.
 */
function overBy(endMs: number, fault: Fault, { fromMs, calmFromMs }: Round): readonly Fault[] {
  if (fault.atMs < fromMs || fault.atMs >= calmFromMs) return [fault];
  if (fault.atMs >= endMs || waits(fault.harm)) return [];
  return [{ ...fault, forMs: Math.min(fault.forMs, endMs - fault.atMs) }];
}
