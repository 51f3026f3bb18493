/**
 * When a node that has lost its data is ready again, any other node may be stopped and emptied at that
 * moment.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { notReadyReason, readyStateOf } from '../../../src/server/status/readiness.ts';
import type { SimulatedNode } from '../../simulator/node/simulated-node.ts';
import { LinkedCluster } from './connectivity/linked-cluster.ts';

/** The leader waits five seconds for the former directory to come back. */
const REJOINS_WITHIN_MS = 30_000;
/** With slow links, each step of a change of members lasts for many checks. */
const ROUND_TRIP_MS = 20;

/** Either the `ready` line or `/readyz` is enough for an operator. */
function saysReady({ running }: SimulatedNode): boolean {
  return (
    running !== null &&
    (readyStateOf(running.runtime) === 'ready' || notReadyReason(running.status(), null) === null)
  );
}

async function until(cluster: LinkedCluster, what: string, done: () => boolean): Promise<void> {
  const endMs = cluster.nowMs + REJOINS_WITHIN_MS;
  while (!done()) {
    if (cluster.nowMs > endMs) throw new Error(`it did not come about that ${what}\n${cluster.recentTrace}`);
    await cluster.run(2);
  }
}

/**
 * Empties every node once, each at the moment when the one before is ready. `prefers` says which goes next.
 */
async function roll(seed: number, size: number, prefers: string): Promise<void> {
  const cluster = new LinkedCluster(seed, size);
  cluster.setRoundTrip(ROUND_TRIP_MS);
  await until(cluster, 'all are ready', () => cluster.nodes.every(saysReady));
  await cluster.put([{ key: 'kept', value: Buffer.from('through all losses') }]);
  const left = new Set(cluster.nodes);
  for (let next = cluster.nodes.find(({ isLeader }) => !isLeader); next !== undefined;) {
    const node = next;
    left.delete(node);
    node.crash(left.size % 2 === 0 ? 'kill' : 'power cut');
    node.emptyDirectory();
    node.start();
    await until(cluster, `${node.id} is ready`, () => saysReady(node));
    next = [...left].find(({ isLeader }) => isLeader === (prefers === 'leader')) ?? [...left][0];
  }
  await cluster.put([{ key: 'after', value: Buffer.from('the last loss') }]);
  expect(cluster.leadership).not.toBeNull();
}

// Guarantees: MEMBER-4
test('three nodes are emptied in turn, the leader too, each at the moment when the one before is ready', async () => {
  await roll(1, 3, 'leader');
});

// Guarantees: MEMBER-4
test.each([
  { seed: 2, size: 3, prefers: 'follower' },
  { seed: 3, size: 4, prefers: 'leader' },
  { seed: 4, size: 5, prefers: 'leader' },
  { seed: 5, size: 5, prefers: 'follower' },
])('$size nodes are emptied in turn with seed $seed; next is a $prefers', async ({ seed, size, prefers }) => {
  await roll(seed, size, prefers);
});
