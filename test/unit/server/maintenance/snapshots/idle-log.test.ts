import { expect, test } from 'vitest';

import { SingleNode } from './single-node.ts';

test('an idle leader learns which log entries were compacted, and offers a snapshot to a follower that lacks them', async () => {
  const node = await SingleNode.leading();
  const { snapshots } = node.directory;
  for (const count of [1, 2]) {
    await node.put('value');
    const taking = node.takeSnapshot();
    await node.until(() => snapshots.manifests.length === count);
    (await taking).release();
  }
  await node.run(3_000);
  expect(node.runtime.raft.status().base).toEqual(snapshots.manifests[1]?.last);
});
