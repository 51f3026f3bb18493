import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { milliseconds, report } from '../support/report.ts';
import { killLeaderTrial, stopLeaderTrial } from '../support/trials/failover-trial.ts';
import { testOverTrials } from '../support/trials/trials.ts';

/** The number of failovers in each trial. */
const FAILOVERS = 3;
const MAX_KILL_MS = 1_000;
const MAX_STOP_MS = 200;

test('after the leader is killed, writes resume and earlier writes remain', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect();
  await db.put('before', 'x');
  await killLeaderTrial(cluster, db);
  expect((await db.get('before'))?.text()).toBe('x');
});

testOverTrials('after the leader is killed, a write is acknowledged within a second', {}, async (bound) => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect();
  await db.put('failover/warm', 'x');
  const failoversMs: number[] = [];
  for (let count = 0; count < FAILOVERS; count += 1) failoversMs.push(await killLeaderTrial(cluster, db));
  report(`kill -9 to the first acknowledged write: ${failoversMs.map(milliseconds).join(', ')}`);
  expect((await db.get('failover/warm'))?.text()).toBe('x');
  for (const failoverMs of failoversMs) bound(() => expect(failoverMs).toBeLessThan(MAX_KILL_MS));
});

testOverTrials(
  'a graceful stop of the leader causes no client errors and interrupts writes for less than 200 ms',
  {},
  async (bound) => {
    await using cluster = await startCluster({ nodes: 3 });
    const db = await cluster.connect();
    for (let count = 0; count < FAILOVERS; count += 1) {
      const felt = await stopLeaderTrial(cluster, db);
      const { slowestWriteMs, longestGapMs, writes } = felt;
      report(
        `graceful stop: slowest of ${writes} writes ${milliseconds(slowestWriteMs)}, ` +
          `longest gap ${milliseconds(longestGapMs)}`,
      );
      expect(felt.errors).toEqual([]);
      bound(() => expect(slowestWriteMs).toBeLessThan(MAX_STOP_MS));
    }
  },
);
