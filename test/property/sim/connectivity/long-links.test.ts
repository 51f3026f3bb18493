/**
 * Complete nodes on three continents, with default settings.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { LinkedCluster } from './linked-cluster.ts';

const PREMISES = {
  timing: { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 },
  // A random limit could allow only one append of 256 bytes in transit, which is too little for the clients
  // over such distances.
  realSizes: { snapshotLogBytes: 64 * 1_024 * 1_024 },
};
/** For connections, the first membership and two elections, which each take a few round trips. */
const START_ROUND_TRIPS = 12;
const STABLE_MS = 20_000;

test.each([
  [350, 1],
  [350, 2],
  [500, 1],
  [500, 2],
  [500, 3],
  [700, 2],
  [700, 3],
])(
  'with round trips of %i ms, nodes connect and elect a stable leader (seed %i)',
  async (roundTripMs, seed) => {
    const cluster = new LinkedCluster(seed, 3, PREMISES);
    cluster.setRoundTrip(roundTripMs);
    await cluster.run(START_ROUND_TRIPS * roundTripMs);
    const { leadership } = cluster;
    expect(leadership, cluster.recentTrace).not.toBeNull();
    await cluster.put([{ key: 'far', value: new Uint8Array(100) }]);
    await cluster.run(STABLE_MS);
    expect(cluster.leadership, cluster.recentTrace).toEqual(leadership);
    expect(cluster.lostLinks).toEqual([]);
  },
);

test.each([1, 2, 3, 4])(
  'with round trips of 250 ms, the first candidate replaces a killed leader (seed %i)',
  async (seed) => {
    const cluster = new LinkedCluster(seed, 3, PREMISES);
    cluster.setRoundTrip(250);
    await cluster.run(START_ROUND_TRIPS * 250);
    const [leader] = cluster.leaders;
    if (leader === undefined) throw new Error(`nobody leads\n${cluster.recentTrace}`);
    const { term } = leader;
    leader.crash('kill');
    // Half a round trip until the failure is noticed, one for the pre-vote and one for the vote.
    await cluster.run(3 * 250);
    expect(cluster.leadership?.term, cluster.recentTrace).toBe(term + 1);
  },
);

test.each([1, 6, 15])(
  'with round trips of 500 ms, four nodes replace a leader within three election timeouts of detecting its end (seed %i)',
  async (seed) => {
    const cluster = new LinkedCluster(seed, 5, PREMISES);
    cluster.setRoundTrip(500);
    await cluster.run(START_ROUND_TRIPS * 500);
    const [leader] = cluster.leaders;
    if (leader === undefined) throw new Error(`nobody leads\n${cluster.recentTrace}`);
    leader.crash('kill');
    await cluster.run(250 + 3 * PREMISES.timing.maxElectionTimeoutMs);
    expect(cluster.leadership, cluster.recentTrace).not.toBeNull();
  },
);

test.each([4, 7, 15])(
  'with round trips of 500 ms, three of five nodes soon elect a leader, also if the likely successor is down too (seed %i)',
  async (seed) => {
    const cluster = new LinkedCluster(seed, 5, PREMISES);
    cluster.setRoundTrip(500);
    await cluster.run(START_ROUND_TRIPS * 500);
    cluster.leaders[0]?.crash('kill');
    await cluster.run(600);
    cluster.nodes.find(({ isRunning }) => isRunning)?.crash('kill');
    await cluster.run(8 * 500);
    expect(cluster.leadership, cluster.recentTrace).not.toBeNull();
  },
);
