/**
 * Complete nodes that run out of disk space while clients write, and that must recover without an operator.
 * @module-tag long
 */
import { describe, expect, test } from 'vitest';

import { FORECAST_WINDOW_MS } from '../../../src/server/maintenance/space/disk-forecast.ts';
import { mayGrowStore } from '../../../src/server/maintenance/space/pressure-tracker.ts';
import type { ClientOperation } from '../../simulator/linearizability/index.ts';
import type { SimulatedNode } from '../../simulator/node/simulated-node.ts';
import { DISK_RESERVE_BYTES } from '../../simulator/swarm/plan/heavy-load.ts';
import { runs } from '../../support/runs.ts';
import { LinkedCluster } from './connectivity/linked-cluster.ts';

const AMPLE = 2 * DISK_RESERVE_BYTES;
const SHORT = DISK_RESERVE_BYTES - 1;
const WORKING_MS = 3_000;
/** Time for each node to check its disk and to inform the others. */
const NOTICED_MS = 2_000;
const SHORT_FOR_MS = 10_000;
const BACK_MS = 10_000;

/**
 * Returns true for a successful write that added data. An increment may have changed an existing counter, so
 * it does not count.
 */
function grew(asked: ClientOperation): boolean {
  if (asked.type !== 'write' || asked.outcome.type !== 'ok') return false;
  return asked.outcome.output.type !== 'failure' && mayGrowStore(asked.operation, () => true);
}

async function workingCluster(seed: number): Promise<LinkedCluster> {
  const cluster = new LinkedCluster(seed, 3, { freeBytes: AMPLE });
  await cluster.run(WORKING_MS);
  expect(cluster.recorded.some(grew), cluster.recentTrace).toBe(true);
  return cluster;
}

function fill(nodes: readonly SimulatedNode[], freeBytes: number): void {
  for (const node of nodes) node.freeBytes = freeBytes;
}

describe.each([1, 2, 3].slice(0, runs(3)))('seed %i', (seed) => {
  test('when two of three disks are nearly full, only writes that need space are rejected, until space is freed', async () => {
    const cluster = await workingCluster(seed);
    fill(cluster.nodes.slice(0, 2), SHORT);
    await cluster.run(NOTICED_MS);
    const fromMs = cluster.nowMs;
    await cluster.run(SHORT_FOR_MS);
    const meanwhile = cluster.recorded.filter(({ callMs }) => callMs >= fromMs);
    expect(meanwhile.filter(grew), cluster.recentTrace).toEqual([]);
    const answered = meanwhile.filter(({ outcome }) => outcome.type === 'ok').map(({ type }) => type);
    expect(new Set(answered), cluster.recentTrace).toEqual(new Set(['read', 'write']));

    fill(cluster.nodes, AMPLE);
    const freedMs = cluster.nowMs;
    await cluster.run(BACK_MS);
    const back = cluster.recorded.find((each) => each.callMs >= freedMs && grew(each));
    expect(back, cluster.recentTrace).toBeDefined();
  });

  test('when the disk of the leader is low on space, another node leads and puts continue', async () => {
    const cluster = await workingCluster(seed);
    const before = cluster.leadership;
    const [short] = cluster.leaders;
    if (short === undefined) throw new Error(`nobody leads\n${cluster.recentTrace}`);
    fill([short], SHORT);
    await cluster.run(NOTICED_MS);
    expect(cluster.leadership?.leader, cluster.recentTrace).not.toBe(before?.leader);
    const fromMs = cluster.nowMs;
    await cluster.run(SHORT_FOR_MS);
    expect(
      cluster.recorded.some((each) => each.callMs >= fromMs && grew(each)),
      cluster.recentTrace,
    ).toBe(true);
    expect(cluster.leaders.map(({ id }) => id)).not.toContain(short.id);
  });
});

test('a node whose disk has filled steadily for six hours reports the forecast', async () => {
  const cluster = new LinkedCluster(1, 1, { freeBytes: 4 * AMPLE, isIdle: true });
  const steps = 100;
  for (let step = 0; step <= steps; step++) {
    fill(cluster.nodes, (4 - step / steps) * AMPLE);
    await cluster.run(FORECAST_WINDOW_MS / steps);
  }
  expect(Number(cluster.nodes[0]?.running?.status().projectedFreeBytes) / AMPLE).toBeCloseTo(-1, 1);
});
