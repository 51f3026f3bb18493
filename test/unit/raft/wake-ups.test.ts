/** How often a leader wakes and sends when it has little to do. */
import { expect, test } from 'vitest';

import { nodeId } from '../../property/raft/ids.ts';
import { Cluster } from './cluster.ts';

test.each([10, 25, 40])(
  'an idle leader wakes once per heartbeat, also after a read at %i ms has gone to one peer',
  (ms) => {
    const cluster = new Cluster('ABC', { readHedgeMs: 5 }).start();
    cluster.run(350 + ms);
    cluster.input('A', { type: 'read', ref: 1 });
    cluster.run(100);
    cluster.run(cluster.wakeAt('A') - cluster.now);
    for (let heartbeat = 0; heartbeat < 30; heartbeat += 1) {
      expect(cluster.wakeAt('A')).toBe(cluster.now + 50);
      cluster.run(50);
    }
  },
);

/** Returns a cluster in which entry 2 has just been committed, 10 ms after it was sent. */
function afterSlowCommit(): Cluster {
  const cluster = new Cluster('ABC', { commitDelayMs: 3, readHedgeMs: 5 }).start();
  cluster.run(310);
  cluster.stallDisk('A', 'B', 'C');
  cluster.propose('A', 'x');
  cluster.run(10);
  cluster.resumeDisk('A', 'B', 'C');
  return cluster;
}

const commitIndexes = (cluster: Cluster): number[] =>
  ['A', 'B', 'C'].map((name) => cluster.status(name).commitIndex);

test('the delay of a commit notice begins with the commit, so that slow disks cause no extra message', () => {
  const cluster = afterSlowCommit();
  cluster.run(2);
  expect(commitIndexes(cluster)).toEqual([2, 1, 1]);
  cluster.run(1);
  expect(commitIndexes(cluster)).toEqual([2, 2, 2]);
});

test('a follower whose client waits for a read is told the commit index immediately', () => {
  const cluster = afterSlowCommit();
  cluster.input('A', { type: 'read', ref: 1, awaitedBy: nodeId('C') });
  cluster.settle();
  expect(cluster.status('C').commitIndex).toBe(2);
});
