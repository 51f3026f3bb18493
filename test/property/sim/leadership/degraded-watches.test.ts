/** Watches leave a node whose disk is degraded or hangs, and still deliver every change once. */
import { expect, test } from 'vitest';

import { forEachSeed, ObservedCluster, setFsyncDelay } from './observed-cluster.ts';

/** The revision of the first write; an empty store has revision 1. */
const FIRST_REVISION = 2;
const ALL_KEYS = {
  range: { start: Buffer.from('a'), end: Buffer.from('z') },
  from: FIRST_REVISION,
  filter: 'all',
  previous: false,
  progressMs: 5_000,
} as const;

forEachSeed((seed, size) => {
  // Guarantees: WATCH-1, WATCH-2
  test.for([200, 600, 60_000])('a watch leaves a node whose fsync takes %i ms', async (delayMs) => {
    const cluster = await ObservedCluster.start(seed, size);
    const revisions: number[] = [];
    const watch = cluster.watch(ALL_KEYS, (update) => {
      if (update.type === 'changes') revisions.push(update.revision);
    });
    await cluster.runWithPuts(3_000);
    const slow = cluster.node(watch.status()?.node ?? '');
    setFsyncDelay(slow, delayMs);
    await cluster.runWithPuts(12_000);
    await cluster.run(200);
    expect(watch.status()?.node).not.toBe(slow.id);
    const revision = cluster.leader.running?.runtime?.machine.revision ?? 0;
    expect(revisions).toEqual(Array.from({ length: revision - 1 }, (_, index) => FIRST_REVISION + index));
  });
});
