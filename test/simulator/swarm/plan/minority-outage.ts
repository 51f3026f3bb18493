/**
 * Adds a period to a run's fault schedule in which only a minority of the nodes has faults. The check that a
 * healthy majority serves clients (invariants/service/availability.ts) needs such a period. Random faults
 * overlap too much to produce one often. Half of the runs get this period, at the end of one of their fault
 * phases.
 */
import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import { waitsForEvent } from './fault-effects.ts';
import type { FaultKind, ScheduledFault } from './faults.ts';
import { generateFaultSpec } from './generate-fault.ts';
import type { FaultRound, RunPlan } from './plan.ts';

const OUTAGE_KINDS: readonly FaultKind[] = [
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
 * The length of the period in which only a minority has faults, in election timeouts. Two timeouts let the
 * effects of earlier faults wear off, and the healthy nodes then have eight to answer clients.
 */
const OUTAGE_TIMEOUTS = 10;

export function withMinorityOutage(
  faults: readonly ScheduledFault[],
  draws: RandomStream,
  all: readonly FaultKind[],
  { rounds, size, timing }: Pick<RunPlan, 'rounds' | 'size' | 'timing'>,
): readonly ScheduledFault[] {
  const kinds = all.filter((kind) => OUTAGE_KINDS.includes(kind));
  // Pick any round (a fault phase plus a recovery phase) except the first, in which the cluster is still
  // forming. A short run with recoveries has only that one.
  const round = draws.pick(rounds.length > 1 ? rounds.slice(1) : rounds);
  if (kinds.length === 0 || draws.chance(50)) return faults;
  const overMs = Math.max(round.fromMs, round.healAtMs - OUTAGE_TIMEOUTS * timing.maxElectionTimeoutMs);
  // Start the new faults 1 ms after the earlier faults end. Ending a fault restarts its node, which could
  // undo a new fault on the same node.
  const atMs = overMs + 1;
  const forMs = round.healAtMs - atMs;
  const targets = ['leader', draws.below(size)] as const;
  const outages = targets.slice(0, draws.between(1, (size - 1) >> 1)).map(
    (target): ScheduledFault => ({
      atMs,
      forMs,
      spec: generateFaultSpec(draws.pick(kinds), draws, size, target),
    }),
  );
  return [...faults.flatMap((fault) => endFaultBy(overMs, fault, round)), ...outages];
}

/**
 * Shortens a fault so that it ends by `endMs`. Drops the fault if it starts at or after `endMs`, or if it
 * waits for an event and so has no fixed end. A fault outside the given round's fault phase is returned
 * unchanged.
 */
function endFaultBy(
  endMs: number,
  fault: ScheduledFault,
  { fromMs, healAtMs }: FaultRound,
): readonly ScheduledFault[] {
  if (fault.atMs < fromMs || fault.atMs >= healAtMs) return [fault];
  if (fault.atMs >= endMs || waitsForEvent(fault.spec)) return [];
  return [{ ...fault, forMs: Math.min(fault.forMs, endMs - fault.atMs) }];
}
