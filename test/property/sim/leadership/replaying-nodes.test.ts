/** A node that has stored the whole log, but is still applying it, leads only if no ready node can. */
import { expect, test } from 'vitest';

import { forEachSeed, ObservedCluster, REPLAY_MS } from './observed-cluster.ts';

/** Starts a cluster in which all followers are replaying, except the last one, which would lose a tie. */
async function startWithOneReadyFollower(seed: number, size: number) {
  const cluster = await ObservedCluster.start(seed, size);
  const replaying = [...cluster.followers];
  const ready = replaying.pop();
  if (ready === undefined) throw new Error('the cluster has no followers');
  for (const node of replaying) await cluster.restartWithSlowReplay(node);
  return { cluster, replaying, ready };
}

forEachSeed((seed, size) => {
  test('a restarted node in the preferred zone gets leadership only after its replay', async () => {
    const cluster = await ObservedCluster.start(seed, size);
    const preferred = cluster.leader;
    await cluster.preferLeaderZone();
    await cluster.restartWithSlowReplay(preferred);
    await cluster.runWithPuts(REPLAY_MS - 4_000);
    expect(cluster.transferTargets).toEqual([]);
    await cluster.runWithPuts(5_000);
    expect(cluster.newLeaders.slice(1)).toEqual([preferred.id]);
  });

  test('graceful shutdown transfers leadership to the ready follower', async () => {
    const { cluster, ready } = await startWithOneReadyFollower(seed, size);
    cluster.stop(cluster.leader);
    await cluster.run(3_000);
    expect(cluster.newLeaders).toEqual([ready.id]);
  });

  test('a manual transfer rejects a replaying target, and chooses the ready follower by default', async () => {
    const { cluster, replaying, ready } = await startWithOneReadyFollower(seed, size);
    for (const { id } of replaying) {
      expect(await cluster.transfer(id)).toMatchObject({ ok: false, code: 'TRANSFER_REJECTED' });
    }
    await cluster.transfer(null);
    expect(cluster.newLeaders).toEqual([ready.id]);
  });

  test('a leader with a stalled disk transfers leadership to the ready follower', async () => {
    const { cluster, ready } = await startWithOneReadyFollower(seed, size);
    cluster.stallDisk(cluster.leader.id);
    await cluster.runWithPuts(4_000);
    expect(cluster.newLeaders).toEqual([ready.id]);
  });

  test.each(['kill', 'power cut'] as const)(
    'the ready follower wins after the leader crashes (%s)',
    async (kind) => {
      const { cluster, ready } = await startWithOneReadyFollower(seed, size);
      cluster.leader.crash(kind);
      await cluster.run(3_000);
      expect(cluster.newLeaders).toEqual([ready.id]);
    },
  );

  test('a replaying node wins if no node is ready', async () => {
    const { cluster, ready } = await startWithOneReadyFollower(seed, size);
    await cluster.restartWithSlowReplay(ready);
    cluster.leader.crash('kill');
    await cluster.run(3_000);
    expect(cluster.newLeaders).toHaveLength(1);
  });
});
