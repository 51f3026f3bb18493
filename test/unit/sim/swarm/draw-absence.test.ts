import { expect, test } from 'vitest';
import { RandomSource } from '../../../../src/sim/kernel/random.ts';
import { withAbsence } from '../../../../src/sim/swarm/plan/draw-absence.ts';
import type { Fault } from '../../../../src/sim/swarm/plan/faults.ts';

const CLUSTER = {
  size: 5,
  timing: { heartbeatMs: 50, electionTimeoutMinMs: 300, electionTimeoutMaxMs: 600 },
  rounds: [
    { fromMs: 0, calmFromMs: 28_000, untilMs: 40_000 },
    { fromMs: 40_000, calmFromMs: 68_000, untilMs: 80_000 },
  ],
};
const FAULTS: readonly Fault[] = [
  { atMs: 30, forMs: 50, harm: { kind: 'ring' } },
  { atMs: 50_000, forMs: 18_000, harm: { kind: 'ring' } },
  { atMs: 51_000, forMs: 10, harm: { kind: 'left behind', whom: 0, death: 'kill' } },
  { atMs: 63_000, forMs: 10, harm: { kind: 'ring' } },
];

function drawn(seed: number, kinds: readonly ['crash'] | readonly ['ring']): readonly Fault[] {
  return withAbsence(FAULTS, new RandomSource(seed).stream('absence'), kinds, CLUSTER);
}

test('in about half of the plans, only a minority of nodes is faulty for the last ten election timeouts of a fault phase', () => {
  const plans = Array.from({ length: 200 }, (_, seed) => drawn(seed, ['crash']));
  const changed = plans.filter((faults) => faults !== FAULTS);
  expect(changed.length).toBeGreaterThan(70);
  expect(changed.length).toBeLessThan(130);
  const sizes = new Set<number>();
  for (const [first, second, ...absences] of changed) {
    expect([first, second]).toEqual([FAULTS[0], { ...FAULTS[1], forMs: 12_000 }]);
    expect(absences.every(({ atMs, forMs }) => atMs === 62_001 && forMs === 5_999)).toBe(true);
    sizes.add(absences.length);
  }
  expect(sizes).toEqual(new Set([1, 2]));
});

test('a plan gets no period with a faulty minority if no allowed kind of fault affects a single node', () => {
  expect(drawn(1, ['ring'])).toBe(FAULTS);
  expect(drawn(2, ['ring'])).toBe(FAULTS);
});
