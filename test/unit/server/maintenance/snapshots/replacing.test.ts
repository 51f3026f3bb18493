import { expect, test } from 'vitest';

import { ALL_IN_MEMORY } from '../../../../../src/kv/index.ts';
import { restoreState } from '../../../../../src/server/maintenance/snapshots/restore.ts';
import { SingleNode } from './single-node.ts';
import { instantDisk, leaderAndEmptyFollower } from './snapshot-nodes.ts';

test('a snapshot found corrupt at startup is replaced by one new snapshot that covers all committed entries', async () => {
  const disk = instantDisk();
  const before = await SingleNode.leading(disk);
  await before.put('in the snapshot');
  const taking = before.takeSnapshot();
  await before.until(() => before.directory.snapshots.manifests.length === 1);
  const held = await taking;
  held.release();
  for (let puts = 0; puts < 20; puts += 1) await before.put('behind it');
  const committed = before.runtime.machine.appliedIndex - 1;
  await before.close();
  await before.directory.close();
  disk.overwriteNow(`snapshots/${held.manifest.id}`, 9, Uint8Array.of(0xff));

  const node = await SingleNode.leading(disk);
  await node.until(() => !node.directory.snapshots.hasLostSnapshot);
  await node.run(1_000);
  const made = node.directory.snapshots.manifests.map(({ last }) => last.index);
  expect(made[0]).toBeGreaterThanOrEqual(committed);
  expect(node.logMessages.filter((line) => line === 'created a snapshot')).toHaveLength(1);
});

test('a node does not start from a snapshot that ends before its log begins', async () => {
  const { store, machine } = (await leaderAndEmptyFollower()).leader;
  const options = { stateLimits: undefined, newMemory: () => ALL_IN_MEMORY, genesis: null };
  const restoreWithLogBase = (index: number) => restoreState(store, index, options, () => {});
  expect((await restoreWithLogBase(machine.appliedIndex)).last.index).toBe(machine.appliedIndex);
  await expect(restoreWithLogBase(machine.appliedIndex + 1)).rejects.toMatchObject({ code: 'REPAIRING' });
});
