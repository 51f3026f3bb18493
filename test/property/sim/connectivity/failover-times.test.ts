/**
 * The times and counts of elections that test/faults and test/containers measure on real nodes, with default
 * settings. Here they are exact, so `npm test` can assert them.
 */
import { describe, expect, test } from 'vitest';

import { HEALTHY_LINKS } from '../../../simulator/network/network-conditions.ts';
import type { SimulatedNode } from '../../../simulator/node/simulated-node.ts';
import { allLinks, link } from '../../../support/connectivity.ts';
import { runs } from '../../../support/runs.ts';
import { LinkedCluster } from './linked-cluster.ts';

const E_MS = 600;
const PREMISES = {
  timing: { heartbeatMs: 50, minElectionTimeoutMs: E_MS / 2, maxElectionTimeoutMs: E_MS },
  realSizes: { snapshotLogBytes: 64 * 1_024 * 1_024 },
};
const CUT_MS = 3_000;

interface Working {
  readonly cluster: LinkedCluster;
  readonly leader: SimulatedNode;
  readonly followers: readonly string[];
  readonly term: number;
}

async function working(seed: number): Promise<Working> {
  const cluster = new LinkedCluster(seed, 3, PREMISES);
  cluster.network.conditions.linkQuality = HEALTHY_LINKS;
  await cluster.run(3 * E_MS);
  // The additional client opens its session before the fault.
  await writeMs(cluster);
  const [leader] = cluster.leaders;
  if (leader === undefined) throw new Error(`nobody leads\n${cluster.recentTrace}`);
  return { cluster, leader, followers: cluster.ids.filter((id) => id !== leader.id), term: leader.term };
}

/** Returns the time that one write takes, rounded up to a multiple of 100 ms. */
async function writeMs(cluster: LinkedCluster): Promise<number> {
  const sinceMs = cluster.nowMs;
  await cluster.put([{ key: 'probe', value: new Uint8Array(1) }]);
  return Math.round(cluster.nowMs - sinceMs);
}

describe.each([1, 2, 3].slice(0, runs(3)))('seed %i', (seed) => {
  test('after the leader is killed, a write is acknowledged within a second, in the next term', async () => {
    const { cluster, leader, term } = await working(seed);
    leader.crash('kill');
    expect(await writeMs(cluster), cluster.recentTrace).toBeLessThanOrEqual(1_000);
    expect(cluster.leadership?.term, cluster.recentTrace).toBe(term + 1);
  });

  test('while the leader stops gracefully, no write takes longer than 200 ms', async () => {
    const { cluster, leader, term } = await working(seed);
    cluster.stop(leader);
    const untilMs = cluster.nowMs + 2 * E_MS;
    while (cluster.nowMs < untilMs) {
      expect(await writeMs(cluster), cluster.recentTrace).toBeLessThanOrEqual(200);
    }
    expect(leader.isRunning).toBe(false);
    expect(cluster.leadership?.term, cluster.recentTrace).toBe(term + 1);
  });

  test('an isolated leader steps down and is replaced within 2 E, and its return causes no election', async () => {
    const { cluster, leader, followers } = await working(seed);
    cluster.setLinks(allLinks(followers));
    await cluster.run(2 * E_MS);
    const { leadership } = cluster;
    expect(followers, cluster.recentTrace).toContain(leadership?.leader);
    expect(leader.isLeader, cluster.recentTrace).toBe(false);
    await cluster.run(CUT_MS - 2 * E_MS);
    cluster.setLinks(allLinks(cluster.ids));
    await cluster.run(2 * E_MS);
    expect(cluster.leadership, cluster.recentTrace).toEqual(leadership);
  });

  test('a leader that receives nothing steps down within 2 E, and is replaced within 3 E', async () => {
    const { cluster, leader, followers } = await working(seed);
    cluster.setLinks(new Set([...allLinks(followers), ...followers.map((id) => link(leader.id, id))]));
    await cluster.run(2 * E_MS);
    expect(leader.isLeader, cluster.recentTrace).toBe(false);
    await cluster.run(E_MS);
    expect(followers, cluster.recentTrace).toContain(cluster.leadership?.leader);
  });

  test('a follower that was isolated causes no election', async () => {
    const { cluster, leader, followers, term } = await working(seed);
    await cluster.isolateFor(followers.slice(0, 1), CUT_MS);
    cluster.setLinks(allLinks(cluster.ids));
    await cluster.run(2 * E_MS);
    expect(cluster.leadership, cluster.recentTrace).toEqual({ leader: leader.id, term });
  });

  test('six seconds with 20 % of the frames retransmitted cause at most one election', async () => {
    const { cluster, term } = await working(seed);
    cluster.network.conditions.linkQuality = { ...HEALTHY_LINKS, lossPercent: 20 };
    await cluster.run(6_000);
    expect(cluster.leadership?.term, cluster.recentTrace).toBeLessThanOrEqual(term + 1);
  });

  test('without a quorum a write fails with NO_QUORUM at its deadline, and succeeds within 2 E of the repair', async () => {
    const { cluster } = await working(seed);
    cluster.setLinks(new Set());
    const { code, afterMs } = await cluster.rejection(2_000);
    expect(code, cluster.recentTrace).toBe('NO_QUORUM');
    expect(afterMs).toBeLessThanOrEqual(2_001);
    cluster.setLinks(allLinks(cluster.ids));
    expect(await writeMs(cluster), cluster.recentTrace).toBeLessThanOrEqual(2 * E_MS);
  });
});
