/**
 * Long faults for the invariants of swarm/checks/health-audit.ts. Drawn plans seldom stop a cluster for five
 * seconds.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import type { FaultSpec } from '../../simulator/swarm/plan/faults.ts';
import { generatePlan } from '../../simulator/swarm/plan/generate-plan.ts';
import { runPlan } from '../../simulator/swarm/run-plan.ts';

const SLOWEST = { heartbeatMs: 200, minElectionTimeoutMs: 800, maxElectionTimeoutMs: 1_600 };
const FAULT_DURATION_MS = 12_000;

function onNodes(targets: readonly number[], fault: (target: number) => FaultSpec): readonly FaultSpec[] {
  return targets.map(fault);
}

const SLOW_SYNCS = { slowSyncPercent: 100, slowSyncMs: { minMs: 300, maxMs: 400 } };

test.each<readonly [string, readonly FaultSpec[]]>([
  ['two nodes are killed', onNodes([0, 1], (target) => ({ kind: 'crash', target, crashKind: 'kill' }))],
  ['two nodes are paused', onNodes([1, 2], (target) => ({ kind: 'sleep', target }))],
  ['two disks hang', onNodes([1, 2], (target) => ({ kind: 'stuck disk', target }))],
  ['two other disks hang', onNodes([0, 1], (target) => ({ kind: 'stuck disk', target }))],
  ['all disks hang', onNodes([0, 1, 2], (target) => ({ kind: 'stuck disk', target }))],
  ['two disks are slow', onNodes([0, 1], (target) => ({ kind: 'slow disk', target, faults: SLOW_SYNCS }))],
  ['two nodes receive nothing', onNodes([0, 2], (target) => ({ kind: 'isolate', target, way: 'in' }))],
  ['two nodes send nothing', onNodes([0, 2], (target) => ({ kind: 'isolate', target, way: 'out' }))],
  ['all frames are held up', onNodes([0, 1], (target) => ({ kind: 'clog', target }))],
])('the health model is correct while and after %s', async (_, specs) => {
  const never = { snapshots: 'never', extras: 'never' } as const;
  const result = await runPlan({
    ...generatePlan(1, { size: 3, load: 'light', kinds: ['crash'], ...never }),
    timing: SLOWEST,
    rounds: [{ fromMs: 0, healAtMs: 5_000 + FAULT_DURATION_MS, untilMs: 30_000 }],
    faults: specs.map((spec) => ({ atMs: 5_000, forMs: FAULT_DURATION_MS, spec })),
  });
  expect(Object.values(result.faults)).toEqual([specs.length]);
});
