/**
 * A follower installs a snapshot slowly, while writes continue and the leader creates newer snapshots.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { HEALTHY_DISK } from '../../../simulator/disk/index.ts';
import { allLinks } from '../../../support/connectivity.ts';
import { LinkedCluster } from './linked-cluster.ts';

const TIMING = { heartbeatMs: 200, minElectionTimeoutMs: 1_000, maxElectionTimeoutMs: 2_000 };
const INSTALL_MS = 120_000;
const VALUE = new Uint8Array(8 * 1_024);

test.each([
  ['stays connected', false],
  ['reconnects', true],
])('a follower that %s during a two-minute install catches up from the log', async (_, reconnects) => {
  const realSizes = { snapshotLogBytes: 64 * 1_024 };
  const cluster = new LinkedCluster(1, 3, { timing: TIMING, realSizes, isIdle: true });
  await cluster.run(5_000);
  const leader = cluster.leaders[0] ?? expect.unreachable();
  const follower = cluster.nodes.find((node) => node !== leader) ?? expect.unreachable();
  const writeFor = async (durationMs: number): Promise<void> => {
    for (const endMs = cluster.nowMs + durationMs; cluster.nowMs < endMs; await cluster.run(400)) {
      await cluster.put([{ key: 'key', value: VALUE }]);
      // Keeps the state small, so that snapshots stay frequent.
      cluster.send({ type: 'compact', revision: leader.running?.runtime?.machine.revision ?? 0 });
    }
  };
  let installs = 0;
  const note = cluster.note.bind(cluster);
  cluster.note = (line) => {
    note(line);
    if (!line().includes('logs: installing a snapshot')) return;
    installs += 1;
    follower.disk.setFaults({ stuck: true });
  };

  follower.crash('kill');
  await writeFor(20_000);
  follower.start();
  await writeFor(INSTALL_MS / 2);
  expect(installs, cluster.recentTrace).toBe(1);
  if (reconnects) {
    await cluster.isolateFor([follower.id], 10_000);
    cluster.setLinks(allLinks(cluster.ids));
    await cluster.run(5_000);
  }
  await writeFor(INSTALL_MS / 2);

  // On this link, the log catch-up also spans several of the leader's snapshots.
  cluster.network.conditions.setThrottled([{ from: leader.id, to: follower.id, bytesPerMs: 100 }]);
  follower.disk.setFaults(HEALTHY_DISK);
  await writeFor(40_000);
  const goal = leader.running?.runtime?.machine.appliedIndex ?? expect.unreachable();
  await writeFor(20_000);
  expect(installs).toBe(1);
  expect(follower.running?.runtime?.machine.appliedIndex).toBeGreaterThan(goal);
  expect(leader.running?.runtime?.raft.status().base.index, 'the log is released').toBeGreaterThan(goal);
});
