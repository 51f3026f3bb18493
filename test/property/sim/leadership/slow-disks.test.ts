/** Leadership leaves a node with a slow disk, but only if another leader would be faster. */
import { describe, expect, test } from 'vitest';

import { forEachSeed, ObservedCluster, setFsyncDelay } from './observed-cluster.ts';

const LONG = { tags: ['long'] };
const UNCHANGED = { newLeaders: [], transferTargets: [] };

function changesOf({ newLeaders, transferTargets }: ObservedCluster): object {
  return { newLeaders, transferTargets };
}

function setAllFsyncDelays({ nodes }: ObservedCluster, delayMs: number): void {
  for (const node of nodes) setFsyncDelay(node, delayMs);
}

async function runWithRandomStalls(cluster: ObservedCluster, forMs: number): Promise<void> {
  for (const { disk } of cluster.nodes) {
    disk.setFaults({ slowSyncPercent: 5, slowSyncMs: { minMs: 100, maxMs: 1_000 } });
  }
  await cluster.runWithPuts(forMs);
}

forEachSeed((seed, size) => {
  describe.each([200, 1_500])('with %i ms added to fsync', (delayMs) => {
    test('a slow leader is replaced once, latency recovers within 10 s, and no put fails', async () => {
      const cluster = await ObservedCluster.start(seed, size);
      const slow = cluster.leader;
      const healthyMs = await cluster.runWithPuts(2_000);
      setFsyncDelay(slow, delayMs);
      await cluster.runWithPuts(10_000);
      expect(await cluster.runWithPuts(2_000)).toBeLessThanOrEqual(2 * healthyMs);
      expect(await cluster.transfer(slow.id)).toMatchObject({ ok: false, code: 'TRANSFER_REJECTED' });
      expect(cluster.newLeaders).toHaveLength(1);
    });

    test.for(['busy', 'idle'])(
      'a preferred zone regains leadership only after its disk recovers (%s)',
      LONG,
      async (load) => {
        const cluster = await ObservedCluster.start(seed, size);
        const run = (forMs: number) => (load === 'busy' ? cluster.runWithPuts(forMs) : cluster.run(forMs));
        const preferred = cluster.leader;
        await cluster.preferLeaderZone();
        setFsyncDelay(preferred, delayMs);
        await cluster.runWithPuts(10_000);
        await run(40_000);
        expect(cluster.newLeaders).toHaveLength(1);
        expect(cluster.transferTargets).not.toContain(preferred.id);
        setFsyncDelay(preferred, 0);
        await run(20_000);
        expect(cluster.newLeaders.slice(1)).toEqual([preferred.id]);
      },
    );

    test('a preferred node that restarts with a slow disk does not get leadership', LONG, async () => {
      const cluster = await ObservedCluster.start(seed, size);
      const preferred = cluster.leader;
      await cluster.preferLeaderZone();
      preferred.crash('kill');
      await cluster.run(1_000);
      setFsyncDelay(preferred, delayMs);
      preferred.start();
      await cluster.runWithPuts(40_000);
      expect(cluster.newLeaders).toHaveLength(1);
      expect(cluster.transferTargets).toEqual([]);
    });

    test('a slow leader is replaced even if the cluster is idle after one put', LONG, async () => {
      const cluster = await ObservedCluster.start(seed, size);
      setFsyncDelay(cluster.leader, delayMs);
      await cluster.runWithPuts(1);
      await cluster.run(20_000);
      expect(cluster.newLeaders).toHaveLength(1);
    });

    test('the leader stays while all disks are equally slow, and when they recover', async () => {
      const cluster = await ObservedCluster.start(seed, size);
      setAllFsyncDelays(cluster, delayMs);
      await cluster.runWithPuts(15_000);
      setAllFsyncDelays(cluster, 0);
      await cluster.runWithPuts(7_000);
      expect(changesOf(cluster)).toEqual(UNCHANGED);
    });

    test('the leader stays after one slow fsync', LONG, async () => {
      const cluster = await ObservedCluster.start(seed, size);
      setFsyncDelay(cluster.leader, delayMs);
      await cluster.runWithPuts(1);
      setAllFsyncDelays(cluster, 0);
      await cluster.run(10_000);
      await cluster.runWithPuts(5_000);
      expect(changesOf(cluster)).toEqual(UNCHANGED);
    });

    test.for(['slow', 'down'])('a slow leader stays if half of its followers are %s', LONG, async (fault) => {
      const cluster = await ObservedCluster.start(seed, size);
      for (const node of cluster.followers.slice((size - 1) / 2)) {
        if (fault === 'down') node.crash('kill');
        else setFsyncDelay(node, delayMs);
      }
      setFsyncDelay(cluster.leader, delayMs);
      await cluster.runWithPuts(20_000);
      expect(changesOf(cluster)).toEqual(UNCHANGED);
    });
  });

  describe.each([2_500, 5_000])('with %i ms added to fsync while a minority is down', (delayMs) => {
    const minority = (size - 1) / 2;
    // A put usually waits for two syncs. With some seeds, one batch waits for four.
    const putTimeoutMs = 4 * delayMs + 1_000;

    test('a slow leader stays and serves', async () => {
      const cluster = await ObservedCluster.start(seed, size);
      for (const node of cluster.followers.slice(0, minority)) node.crash('kill');
      setFsyncDelay(cluster.leader, delayMs);
      await cluster.runWithPuts(15_000, putTimeoutMs);
      expect(changesOf(cluster)).toEqual(UNCHANGED);
    });

    test.for(['one', 'every'])('an election needs at most two terms if %s voter is slow', async (slow) => {
      const cluster = await ObservedCluster.start(seed, size);
      const { leader, followers } = cluster;
      const { term } = leader;
      for (const node of slow === 'one' ? followers.slice(-1) : followers) setFsyncDelay(node, delayMs);
      for (const node of [leader, ...followers.slice(0, minority - 1)]) node.crash('kill');
      await cluster.run(6 * delayMs);
      await cluster.runWithPuts(4 * delayMs, putTimeoutMs);
      expect(cluster.newLeaders).toHaveLength(1);
      expect(cluster.leader.term).toBeLessThanOrEqual(term + 2);
    });
  });

  test('a hung leader that is partitioned from some followers is replaced within 15 s', async () => {
    const cluster = await ObservedCluster.start(seed, size);
    const { leader, followers } = cluster;
    const blocked = followers.slice((size - 1) / 2).flatMap(({ id }) => [
      { from: leader.id, to: id },
      { from: id, to: leader.id },
    ]);
    cluster.network.conditions.setBlocked(blocked);
    cluster.stallDisk(leader.id);
    await cluster.runWithPuts(15_000, 20_000);
    expect(cluster.newLeaders).toHaveLength(1);
    expect(await cluster.runWithPuts(2_000)).toBeLessThan(100);
  });

  test('a leader whose disk stalls for 1.5 s of every 2 s is replaced once', async () => {
    const cluster = await ObservedCluster.start(seed, size);
    const { disk } = cluster.leader;
    for (let round = 0; round < 8; round += 1) {
      disk.setFaults({ stuck: true });
      await cluster.runWithPuts(1_500);
      disk.setFaults({ stuck: false });
      await cluster.runWithPuts(500);
    }
    expect(cluster.newLeaders).toHaveLength(1);
  });

  test('the leader stays if every disk stalls for 1.5 s of every 2 s, at different times', LONG, async () => {
    const cluster = await ObservedCluster.start(seed, size);
    for (let step = 0; step < 120; step += 1) {
      for (const [at, { disk }] of cluster.nodes.entries()) disk.setFaults({ stuck: (step + at) % 4 !== 0 });
      await cluster.runWithPuts(500);
    }
    expect(changesOf(cluster)).toEqual(UNCHANGED);
  });

  test('the leader stays during random short stalls', LONG, async () => {
    const cluster = await ObservedCluster.start(seed, size);
    await runWithRandomStalls(cluster, 60_000);
    expect(changesOf(cluster)).toEqual(UNCHANGED);
  });
});

describe('the leader stays for ten minutes', LONG, () => {
  test.each([200, 1_500])('with %i ms added to every fsync', async (delayMs) => {
    const cluster = await ObservedCluster.start(1, 3);
    setAllFsyncDelays(cluster, delayMs);
    await cluster.runWithPuts(600_000);
    expect(changesOf(cluster)).toEqual(UNCHANGED);
  });

  test('with random short stalls', async () => {
    const cluster = await ObservedCluster.start(1, 3);
    await runWithRandomStalls(cluster, 600_000);
    expect(changesOf(cluster)).toEqual(UNCHANGED);
  });
});
