import { expect, test } from 'vitest';

import { maxClockGainMs, maxClockLossMs } from '../../../simulator/swarm/plan/clock-drift.ts';
import type { ScheduledFault } from '../../../simulator/swarm/plan/faults.ts';

const timing = { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 };
const rounding = maxClockGainMs({ faults: [], timing }, 0, 1_000);

function ahead(fault: ScheduledFault, fromMs: number, toMs: number): number {
  return maxClockGainMs({ faults: [fault], timing }, fromMs, toMs) - rounding;
}

function jump(far: number): ScheduledFault {
  return { atMs: 1_000, forMs: 1, spec: { kind: 'clock jump', target: 0, aheadMs: far } };
}

test('the allowance for a fast clock counts only the part of the fault that lies in the given period', () => {
  const fast: ScheduledFault = { atMs: 1_000, forMs: 500, spec: { kind: 'clock', target: 0, rate: 2 } };
  expect(ahead(fast, 0, 5_000)).toBe(500);
  expect(ahead(fast, 1_300, 5_000)).toBe(200);
  expect(ahead(fast, 2_000, 5_000)).toBe(0);
  expect(maxClockLossMs({ faults: [fast], timing }, 0, 5_000)).toBe(rounding);
});

test('the allowance for a forward clock jump is at most one election timeout, however large the jump is', () => {
  expect(ahead(jump(100), 0, 5_000)).toBe(100);
  expect(ahead(jump(3_600_000), 0, 5_000)).toBe(600);
  expect(ahead(jump(3_600_000), 1_001, 5_000)).toBe(0);
});

test('the allowance for a slow clock includes the time that the clock of a stale leader loses', () => {
  const spec = { kind: 'stale leader', target: 'leader', rate: 0.2, slowMs: 0, companions: 0 } as const;
  expect(maxClockLossMs({ faults: [{ atMs: 0, forMs: 1_000, spec }], timing }, 0, 500) - rounding).toBe(400);
});
