/** A node fetches a snapshot while another leader sends it the same entries through the log. */
import { describe, expect, test } from 'vitest';
import { nodeId } from '../../../storage/log-calls.ts';
import { atLastChunk, leaderAndNewcomer } from './snapshot-nodes.ts';

const N1 = nodeId('n1');

describe('a partly fetched snapshot', () => {
  test.each([
    ['whose sender disconnected', true],
    ['whose sender restarted and no longer answers', false],
  ])('%s is removed completely when its entries have arrived through the log', async (_, breaks) => {
    const { nodes, leader, away } = await leaderAndNewcomer();
    away.lacks('n1');
    await nodes.until(() => nodes.count('part', 'n1') > 5);
    nodes.delivers = () => false;
    if (breaks) away.snapshots.peerDown(N1);
    await nodes.run(10);
    const there = (): readonly string[] =>
      [...away.disk.files.keys()].filter((name) => name.includes(leader.made[0]?.id ?? ''));
    expect(there()).toHaveLength(1);
    away.write(leader.machine.appliedIndex);
    await nodes.until(() => away.made.length === 1);
    await nodes.run(100);
    expect([there(), away.memories.size, away.failures]).toEqual([[], 0, []]);
  });
});

test('a snapshot is not installed if its entries arrive through the log while its last bytes are written', async () => {
  const { nodes, leader, away } = await leaderAndNewcomer();
  atLastChunk(away, leader.made[0], () => away.write(leader.machine.appliedIndex + 1));
  away.lacks('n1');
  await nodes.until(() => away.store.manifests.length > 0);
  await nodes.run(100);
  expect([away.installed, away.memories.size, away.failures]).toEqual([[], 0, []]);
});
