import { expect, test } from 'vitest';

import { encodeChunks } from '../../../../../src/server/maintenance/snapshots/chunks.ts';
import { type SnapshotNode, SnapshotNodes } from './snapshot-nodes.ts';

/**
 * Makes each write take 50 ms, which is longer than any pause, and returns the list of their sizes in chunks.
 */
function slowDown(
  { clock }: SnapshotNodes,
  { disk: { fileEngine }, store }: SnapshotNode,
): readonly number[] {
  const sizes: number[] = [];
  const overwrite = fileEngine.overwrite.bind(fileEngine);
  fileEngine.overwrite = (name, offset, content, done) => {
    sizes.push(content.length / store.chunkBytes);
    clock.schedule(50, () => overwrite(name, offset, content, done));
  };
  return sizes;
}

test('a backup syncs eight chunks at a time', async () => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  const sizes = slowDown(nodes, node);
  node.write(20);
  const taking = node.snapshots.take(node.machine.appliedIndex, 'node');
  await nodes.until(() => node.made.length === 1);
  expect(sizes.at(-2)).toBe(8);
  expect(await node.store.isIntact((await taking).manifest)).toBe(true);
});

test.each([19, 20])('a backup of %i keys is complete only when its last chunk is durable', async (keys) => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  slowDown(nodes, node);
  node.write(keys);
  const taking = node.snapshots.take(node.machine.appliedIndex, 'node');
  await nodes.until(() => node.made.length === 1);
  const chunks = [...encodeChunks(node.machine.capture().pages(), node.store.chunkBytes)];
  expect((await taking).manifest.chunks).toHaveLength(chunks.filter((chunk) => chunk !== null).length);
});

test('a backup abandons a regular snapshot that is too old for it, but not that of another backup', async () => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  node.write(20);
  const backups = [1, 2].map(() => {
    node.write(1);
    return node.snapshots.take(node.machine.appliedIndex, 'node');
  });
  await nodes.until(() => {
    node.turn();
    return node.made.length === 2;
  });
  expect(node.made.map(({ last }) => node.machine.appliedIndex - last.index)).toEqual([1, 0]);
  expect((await Promise.all(backups)).map(({ manifest }) => manifest)).toEqual(node.made);
});

test('a halted node writes none of the chunks that were waiting for the disk', async () => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  const sizes = slowDown(nodes, node);
  node.isLowOnDisk = true;
  node.write(20);
  await nodes.until(() => sizes.length === 2);
  await nodes.run(2);
  node.snapshots.halt();
  await nodes.run(200);
  expect(sizes).toHaveLength(2);
  expect(node.made).toEqual([]);
});
