/**
 * Complete nodes on an overloaded machine: each sync takes about as long as an election timeout, or longer.
 * @module-tag long
 */
import { describe, expect, test } from 'vitest';

import type { LatencyRange } from '../../../simulator/disk/index.ts';
import { LinkedCluster } from './linked-cluster.ts';

const DEFAULT = { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 };
const LOADED: LatencyRange = { minMs: 250, maxMs: 450 };
const OVERLOADED: LatencyRange = { minMs: 780, maxMs: 820 };
const SOUND: LatencyRange = { minMs: 0.3, maxMs: 3 };

/** A start needs about a dozen syncs. */
const START_MS = 8_000;
/** The election timeout that src/raft/state/disk-latency.ts computes from the default and from such syncs. */
const eMs = ({ maxMs }: LatencyRange): number =>
  600 + 4 * Math.min(600, Math.max(0, maxMs - DEFAULT.heartbeatMs));
const STABLE_MS = 10_000;

function isUp(cluster: LinkedCluster): boolean {
  return cluster.nodes.every((node) => (node.running?.runtime ?? null) !== null);
}

async function runUntil(cluster: LinkedCluster, done: () => boolean, withinMs: number): Promise<void> {
  const endMs = cluster.nowMs + withinMs;
  while (!done() && cluster.nowMs < endMs) await cluster.run(25);
}

/**
 * There must be a stable leader within 4 E of the start and of the moment when the first leader's process is
 * paused, until the end of the test.
 */
async function expectStableLeaders(
  seed: number,
  size: number,
  slowest: LatencyRange,
  syncMs: (place: number) => LatencyRange,
): Promise<void> {
  const cluster = new LinkedCluster(seed, size, { timing: DEFAULT, syncMs });
  const tell = (broken: string): string => `seed ${seed}: ${broken}\n${cluster.recentTrace}`;
  await runUntil(cluster, () => isUp(cluster), START_MS);
  await runUntil(cluster, () => cluster.leadership !== null, 4 * eMs(slowest));
  expect(cluster.leadership, tell('nobody leads after 4 E')).not.toBeNull();
  await expectToStay(cluster, tell);
  const first = cluster.leadership?.leader;
  const frozen = cluster.node(first ?? '');
  frozen.pause(STABLE_MS);
  await runUntil(cluster, () => cluster.leaders.some(({ id }) => id !== first), 4 * eMs(slowest));
  expect(cluster.leadership?.leader, tell('nobody succeeds after 4 E')).not.toBe(first);
  await expectToStay(cluster, tell);
}

async function expectToStay(cluster: LinkedCluster, tell: (broken: string) => string): Promise<void> {
  const { leadership } = cluster;
  await cluster.run(STABLE_MS);
  expect(cluster.leadership, tell('leadership moves on')).toEqual(leadership);
  const last = cluster.served.at(-1)?.returnMs ?? 0;
  expect(cluster.nowMs - last, tell('clients are not served any more')).toBeLessThan(4 * eMs(OVERLOADED));
}

describe.each([3, 5])('%i nodes get a stable leader in 4 election timeouts', { timeout: 240_000 }, (size) => {
  test('when each sync takes 250 to 450 ms', async () => {
    for (const seed of [1, 2]) await expectStableLeaders(seed, size, LOADED, () => LOADED);
  });

  test('when each sync takes 800 ms', async () => {
    await expectStableLeaders(1, size, OVERLOADED, () => OVERLOADED);
  });

  test('when each sync takes 800 ms on a majority, and the other nodes start elections early', async () => {
    const minority = (size - 1) / 2;
    await expectStableLeaders(2, size, OVERLOADED, (place) => (place < minority ? SOUND : OVERLOADED));
  });
});
