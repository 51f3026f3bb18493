import { expect, test } from 'vitest';
import { instantDisk, type SnapshotNode, SnapshotNodes } from './snapshot-nodes.ts';

/** Much less than the amount of log that causes a snapshot. */
const SMALL_BYTES = 10;

async function isMade(nodes: SnapshotNodes, node: SnapshotNode): Promise<boolean> {
  const { length } = node.made;
  node.turn();
  await nodes.run(1_000);
  return node.made.length > length;
}

test('a snapshot is due each time the log since the last one would take long to replay, even if the log is small', async () => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1', instantDisk(), Number.POSITIVE_INFINITY);
  const due: boolean[] = [];
  for (const replayMs of [1_000, 2_000, 3_000, 4_000]) {
    node.write(1);
    node.logBytes = SMALL_BYTES;
    node.replayMs = replayMs;
    due.push(await isMade(nodes, node));
  }
  expect(due).toEqual([false, true, false, true]);
});
