import { expect, test } from 'vitest';

import { RandomSource } from '../../../../src/base/seeded-random.ts';
import type { ScheduledFault } from '../../../simulator/swarm/plan/faults.ts';
import { withMinorityOutage } from '../../../simulator/swarm/plan/minority-outage.ts';

const CLUSTER = {
  size: 5,
  timing: { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 },
  rounds: [
    { fromMs: 0, healAtMs: 28_000, untilMs: 40_000 },
    { fromMs: 40_000, healAtMs: 68_000, untilMs: 80_000 },
  ],
};
const FAULTS: readonly ScheduledFault[] = [
  { atMs: 30, forMs: 50, spec: { kind: 'ring' } },
  { atMs: 50_000, forMs: 18_000, spec: { kind: 'ring' } },
  { atMs: 51_000, forMs: 10, spec: { kind: 'left behind', target: 0, crashKind: 'kill' } },
  { atMs: 63_000, forMs: 10, spec: { kind: 'ring' } },
];

function drawn(seed: number, kinds: readonly ['crash'] | readonly ['ring']): readonly ScheduledFault[] {
  return withMinorityOutage(FAULTS, new RandomSource(seed).stream('absence'), kinds, CLUSTER);
}

test('in about half of the plans, only a minority of nodes is faulty for the last ten election timeouts of a fault phase', () => {
  const plans = Array.from({ length: 200 }, (_, seed) => drawn(seed, ['crash']));
  const changed = plans.filter((faults) => faults !== FAULTS);
  expect(changed.length).toBeGreaterThan(70);
  expect(changed.length).toBeLessThan(130);
  const sizes = new Set<number>();
  for (const [first, second, ...outages] of changed) {
    expect([first, second]).toEqual([FAULTS[0], { ...FAULTS[1], forMs: 12_000 }]);
    expect(outages.every(({ atMs, forMs }) => atMs === 62_001 && forMs === 5_999)).toBe(true);
    sizes.add(outages.length);
  }
  expect(sizes).toEqual(new Set([1, 2]));
});

test('a plan gets no period with a faulty minority if no allowed kind of fault affects a single node', () => {
  expect(drawn(1, ['ring'])).toBe(FAULTS);
  expect(drawn(2, ['ring'])).toBe(FAULTS);
});
