/** A node fetches a snapshot while another leader sends it the same entries through the log. */
import { describe, expect, test } from 'vitest';

import { nodeId } from '../../../storage/log-calls.ts';
import { atLastChunk, leaderAndEmptyFollower } from './snapshot-nodes.ts';

const N1 = nodeId('n1');

describe('a partly fetched snapshot', () => {
  test.each([
    ['whose sender disconnected', true],
    ['whose sender restarted and no longer answers', false],
  ])('%s is removed completely when its entries have arrived through the log', async (_, breaks) => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => nodes.count('part', 'n1') > 5);
    nodes.delivers = () => false;
    if (breaks) follower.snapshots.peerDown(N1);
    await nodes.run(10);
    const there = (): readonly string[] =>
      [...follower.disk.files.keys()].filter((name) => name.includes(leader.made[0]?.id ?? ''));
    expect(there()).toHaveLength(1);
    follower.write(leader.machine.appliedIndex);
    await nodes.until(() => follower.made.length === 1);
    await nodes.run(100);
    expect([there(), follower.memories.size, follower.failures]).toEqual([[], 0, []]);
  });
});

test('a snapshot is not installed if its entries arrive through the log while its last bytes are written', async () => {
  const { nodes, leader, follower } = await leaderAndEmptyFollower();
  atLastChunk(follower, leader.made[0], () => follower.write(leader.machine.appliedIndex + 1));
  follower.requestSnapshotFrom('n1');
  await nodes.until(() => follower.store.manifests.length > 0);
  await nodes.run(100);
  expect([follower.installed, follower.memories.size, follower.failures]).toEqual([[], 0, []]);
});
