/**
 * Complete nodes on links of 10 Mbit/s while one of them catches up. Large messages must not delay urgent
 * ones.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';

import type { SimulatedNode } from '../../../simulator/node/simulated-node.ts';
import { LinkedCluster } from './linked-cluster.ts';

const BYTES_PER_MS = 1_250;
const TIMING = { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 };
const VALUES = Array.from({ length: 40 }, (_, i) => ({ key: `${i}`, value: new Uint8Array(64 * 1_024) }));
const LEAST_MS = (VALUES.length * 64 * 1_024) / BYTES_PER_MS;

function applied(node: SimulatedNode | undefined): number {
  return node?.running?.runtime?.machine.appliedIndex ?? 0;
}

test.each([
  ['a snapshot', 1, 64 * 1_024],
  ['a snapshot', 2, 64 * 1_024],
  ['the log', 3, 64 * 1_024 * 1_024],
  ['the log', 4, 64 * 1_024 * 1_024],
])(
  'a node catches up by %s without a leader change or a closed link (seed %i)',
  async (way, seed, snapshotLogBytes) => {
    const cluster = new LinkedCluster(seed, 3, { timing: TIMING, realSizes: { snapshotLogBytes } });
    await cluster.run(2_000);
    const before = cluster.leadership;
    const [leader] = cluster.leaders;
    const away = cluster.nodes.find((node) => node !== leader);
    if (away === undefined || leader === undefined) throw new Error(`nobody leads\n${cluster.recentTrace}`);
    away.crash('kill');
    await cluster.put(VALUES);
    const goal = applied(leader);
    cluster.lostLinks.length = 0;

    cluster.limitBandwidth(BYTES_PER_MS);
    away.start();
    const fromMs = cluster.nowMs;
    const roles = new Set<string | undefined>();
    while (applied(away) < goal && cluster.nowMs < fromMs + 10 * LEAST_MS) {
      await cluster.run(10);
      // Begins with the node's first heartbeat.
      if (away.term > 0) roles.add(away.running?.runtime?.raft.status().role);
    }
    expect(cluster.nowMs - fromMs, cluster.recentTrace).toBeLessThan(2.5 * LEAST_MS);
    expect((away.running?.runtime?.snapshotIndex ?? 0) > 0).toBe(way === 'a snapshot');
    expect(cluster.lostLinks).toEqual([]);
    expect([...roles], 'it hears its leader in time').toEqual(['follower']);
    expect(cluster.leadership, cluster.recentTrace).toEqual(before);
  },
);

test.each([5, 6, 7])(
  'a value of 1 MiB takes longer than an election timeout and is committed without a leader change (seed %i)',
  async (seed) => {
    const cluster = new LinkedCluster(seed, 3, {
      timing: TIMING,
      realSizes: { snapshotLogBytes: 64 * 1_024 * 1_024 },
    });
    await cluster.run(2_000);
    const before = cluster.leadership;
    cluster.limitBandwidth(BYTES_PER_MS);
    const value = new Uint8Array(1_024 * 1_024 - 1_024);
    const fromMs = cluster.nowMs;
    await cluster.put([{ key: 'large', value }]);
    // The value is sent to the leader, if the client used a follower, and then to the others.
    expect(cluster.nowMs - fromMs, cluster.recentTrace).toBeLessThan((2.5 * value.length) / BYTES_PER_MS);
    expect(cluster.lostLinks).toEqual([]);
    expect(cluster.leadership, cluster.recentTrace).toEqual(before);
  },
);

test.each([
  [100_000, 'is little more than many frames hold'],
  [400_000, 'takes as long as a leader may be stuck'],
])(
  'at 1 Mbit/s, a value of %i bytes, which %s, closes no link and causes no leader change',
  async (bytes) => {
    const cluster = new LinkedCluster(6, 3, {
      timing: TIMING,
      realSizes: { snapshotLogBytes: 64 * 1_024 * 1_024 },
    });
    await cluster.run(2_000);
    const before = cluster.leadership;
    cluster.limitBandwidth(BYTES_PER_MS / 10);
    await cluster.put([{ key: 'large', value: new Uint8Array(bytes) }]);
    expect(cluster.lostLinks).toEqual([]);
    expect(cluster.leadership, cluster.recentTrace).toEqual(before);
  },
);

test.each([1, 2, 3])(
  'at 1 Mbit/s, a burst of 300 small puts closes no link and causes no leader change (seed %i)',
  async (seed) => {
    const cluster = new LinkedCluster(seed, 3, {
      timing: TIMING,
      realSizes: { snapshotLogBytes: 64 * 1_024 * 1_024 },
    });
    await cluster.run(2_000);
    const before = cluster.leadership;
    cluster.limitBandwidth(BYTES_PER_MS / 10);
    await cluster.burst(Array.from({ length: 300 }, (_, i) => ({ key: `${i}`, value: new Uint8Array(200) })));
    expect(cluster.lostLinks).toEqual([]);
    expect(cluster.leadership, cluster.recentTrace).toEqual(before);
  },
);

test.each([1, 2, 3])(
  'a paused leader is replaced although one of two followers still receives its earlier messages for 16 s (seed %i)',
  async (seed) => {
    const cluster = new LinkedCluster(seed, 3, {
      timing: TIMING,
      realSizes: { snapshotLogBytes: 64 * 1_024 * 1_024 },
    });
    await cluster.run(2_000);
    const [leader] = cluster.leaders;
    const slow = cluster.nodes.find((node) => node !== leader);
    if (slow === undefined || leader === undefined) throw new Error(`nobody leads\n${cluster.recentTrace}`);
    const { term } = leader;
    cluster.network.conditions.setThrottled([
      { from: leader.id, to: slow.id, bytesPerMs: BYTES_PER_MS / 10 },
    ]);
    await cluster.put(VALUES);
    leader.pause(60_000);
    await cluster.run(5 * TIMING.maxElectionTimeoutMs);
    expect(cluster.leadership?.term, cluster.recentTrace).toBeGreaterThan(term);
  },
);
