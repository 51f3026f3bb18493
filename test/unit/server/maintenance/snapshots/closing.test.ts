import { expect, test } from 'vitest';

import { type MemoryDisk, turn } from '../../../storage/memory-disk.ts';
import { laggingFollower, tellUntil } from './lagging-follower.ts';
import { SingleNode } from './single-node.ts';
import { instantDisk } from './snapshot-nodes.ts';

/** Both functions resolve when the disk has received a chunk. */
const CASES = {
  'it makes': async (disk: MemoryDisk, hasBegun: () => boolean) => {
    const node = await SingleNode.leading(disk);
    await node.writeUntilSnapshotDue();
    await node.until(hasBegun);
    return node;
  },
  'it fetches': async (disk: MemoryDisk, hasBegun: () => boolean) => {
    const behind = await laggingFollower(disk);
    await tellUntil(behind, hasBegun);
    return behind.node;
  },
};

test.each(Object.entries(CASES))(
  'a node closes its directory only after the pending chunk write of a snapshot that %s has finished',
  async (_, begin) => {
    const disk = instantDisk();
    const { fileEngine } = disk;
    const overwrite = fileEngine.overwrite.bind(fileEngine);
    const held: (() => void)[] = [];
    fileEngine.overwrite = (name, offset, content, done) => {
      if (name.startsWith('snapshots/')) held.push(() => overwrite(name, offset, content, done));
      else overwrite(name, offset, content, done);
    };
    const node = await begin(disk, () => held.length > 0);

    let isClosed = false;
    const close = async (): Promise<void> => {
      await node.close();
      isClosed = true;
    };
    const closing = close();
    for (let turns = 0; turns < 100; turns += 1) await turn();
    expect(isClosed).toBe(false);
    for (const land of held) land();
    await closing;
    expect(node.failures).toEqual([]);
  },
);

test('a node that halts while it opens its next runtime does not start that runtime', async () => {
  const behind = await laggingFollower();
  const { node } = behind;
  behind.tell();
  await node.until(() => node.current.running === null);
  node.halt();
  await node.run(1_000);
  expect(node.current.running).toBeNull();
  await node.close();
  expect(node.failures).toEqual([]);
});
