import { describe, expect, test } from 'vitest';

import { ALL, compact, put, remove } from '../../../kv/store.ts';
import {
  bytesOn,
  fillDisk,
  instantDisk,
  leaderAndEmptyFollower,
  type SnapshotNode,
  SnapshotNodes,
} from './snapshot-nodes.ts';

const MINUTE_MS = 60_000;

describe('a full disk', () => {
  test.each([
    ['a chunk', (name: string) => !name.endsWith('.manifest')],
    ['the manifest', (name: string) => name.endsWith('.manifest')],
  ])(
    'aborts and removes a snapshot while %s is being written, and the node creates another one later',
    async (_, at) => {
      const nodes = new SnapshotNodes();
      const node = nodes.node('n1');
      let bytesLeft = 100;
      fillDisk(node.disk, (name) => {
        if (at(name)) bytesLeft -= 8;
        return bytesLeft < (name.endsWith('.manifest') ? 100 : 0);
      });
      node.write(20);
      await nodes.until(() => node.warnings.length > 0);
      await nodes.run(10);
      expect(node.failures).toEqual([]);
      expect([...node.disk.files.keys()], 'what was written of it').toEqual([]);
      expect(node.warnings.join()).toMatch(/not enough disk space .* next attempt in 5 s/u);

      bytesLeft = Number.POSITIVE_INFINITY;
      await nodes.run(4_000);
      node.turn();
      await nodes.run(10);
      expect(node.made, 'not yet').toEqual([]);
      await nodes.run(1_000);
      node.turn();
      await nodes.until(() => node.made.length === 1);
    },
  );

  test('aborts a fetch, removes its data, and the node asks again later', async () => {
    const { nodes, follower } = await leaderAndEmptyFollower();
    let isFull = true;
    fillDisk(follower.disk, (name) => isFull && (follower.disk.files.get(name)?.length ?? 0) > 100);
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => follower.warnings.length > 0);
    await nodes.run(10);
    expect([follower.failures, [...follower.disk.files.keys()]]).toEqual([[], []]);
    isFull = false;
    for (let second = 0; follower.installed.length === 0 && second < 10; second += 1) {
      follower.requestSnapshotFrom('n1');
      await nodes.run(1_000);
    }
    expect(follower.installed).toHaveLength(1);
  });
});

test('a backup that is requested after a long period of low disk space gets its snapshot within seconds', async () => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  node.write(20);
  await nodes.until(() => node.made.length === 1);
  node.freeBytes = 0;
  node.write(1);
  for (let second = 0; second < 200; second += 1) {
    node.turn();
    await nodes.run(1_000);
  }
  node.freeBytes = Number.POSITIVE_INFINITY;
  const begunAt = nodes.clock.now();
  const saving = node.snapshots.take(node.machine.appliedIndex, 'node');
  node.turn();
  await nodes.until(() => node.made.length === 2);
  expect(nodes.clock.now() - begunAt).toBeLessThan(5_000);
  (await saving).release();
});

describe('a snapshot that would use the disk reserve', () => {
  test('is not begun, and is created when the state is small enough', async () => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1');
    node.write(20);
    await nodes.until(() => node.made.length === 1);
    const files = new Set(node.disk.files.keys());
    const bytes = node.made[0]?.bytes ?? 0;

    node.freeBytes = bytes - 1;
    node.write(1);
    await nodes.until(() => node.warnings.length > 0);
    await nodes.run(10);
    expect(new Set(node.disk.files.keys())).toEqual(files);

    node.data.run(remove(ALL));
    node.data.run(put('last', ''));
    node.data.run(compact(node.machine.revision));
    for (let ms = 0; node.made.length === 1 && ms < MINUTE_MS; ms += 1_000) {
      node.turn();
      await nodes.run(1_000);
    }
    expect(node.made[1]?.bytes).toBeLessThan(bytes);
    expect(node.failures).toEqual([]);
  });

  test('is given up if other files fill the disk meanwhile, before free space is measured again', async () => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1');
    for (let key = 0; key < 200; key += 1) node.data.run(put(`key ${key}`, 'v'.repeat(1_000)));
    node.write(20);
    await nodes.until(() => node.disk.files.size > 0);
    node.freeBytes = 50_000;
    await nodes.until(() => node.warnings.length + node.made.length > 0);
    expect(node.made).toEqual([]);
    expect(node.warnings[0]).toContain('not enough disk space');
  });

  test('is not fetched', async () => {
    const { nodes, leader, follower } = await leaderAndEmptyFollower();
    follower.freeBytes = (leader.made[0]?.bytes ?? 0) - 1;
    follower.requestSnapshotFrom('n1');
    await nodes.until(() => follower.warnings.length > 0);
    expect(nodes.count('partRequest', 'n2')).toBe(0);
    expect(follower.disk.files.size).toBe(0);
  });
});

/** Creates two snapshots, at index 10 and 20. */
async function withTwo(): Promise<{ readonly nodes: SnapshotNodes; readonly node: SnapshotNode }> {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  for (const count of [1, 2]) {
    node.write(10);
    await nodes.until(() => node.made.length === count);
  }
  return { nodes, node };
}

describe('a node that is low on disk space', () => {
  test('keeps only the newest snapshot and the log after it', async () => {
    const { nodes, node } = await withTwo();
    expect(node.compacted).toEqual([10]);
    node.isLowOnDisk = true;
    node.turn();
    await nodes.until(() => node.compacted.length === 2);
    await nodes.run(10);
    expect(node.compacted).toEqual([10, 20]);
    expect(node.store.manifests).toEqual(node.made.slice(1));
    expect(node.disk.files.size).toBe(2);
  });

  test('deletes an older snapshot only after its backup has finished and the newest snapshot has been verified', async () => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1');
    node.write(10);
    await nodes.until(() => node.made.length === 1);
    const held = await node.snapshots.take(10, 'node');
    node.write(10);
    await nodes.until(() => node.made.length === 2);
    node.isLowOnDisk = true;
    node.turn();
    await nodes.until(() => node.warnings.length > 0);
    node.disk.fileEngine.readPart = () => expect.unreachable('it is whole');
    for (const count of [2, 1]) {
      node.turn();
      await nodes.run(10);
      expect([node.store.manifests.length, node.disk.files.size]).toEqual([count, 2 * count]);
      held.release();
    }
    expect([node.compacted.at(-1), node.warnings.length]).toEqual([20, 1]);
  });

  test('deletes the log before its only snapshot', async () => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1');
    node.write(10);
    await nodes.until(() => node.made.length === 1);
    expect(node.compacted).toEqual([]);
    node.isLowOnDisk = true;
    for (let turns = 0; turns < 3; turns += 1) {
      node.turn();
      await nodes.run(10);
    }
    expect(node.compacted).toEqual([10]);
    expect(node.warnings, 'once').toHaveLength(1);
  });

  test('creates a snapshot after a large deletion, although the log is too short for one to be due', async () => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1', instantDisk(), Number.POSITIVE_INFINITY);
    node.data.run(put('large', 'v'.repeat(2_000)));
    node.logBytes = 1024 * 1024 + 3_000;
    node.isLowOnDisk = true;
    node.turn();
    await nodes.run(1_000);
    expect([...node.disk.files.keys()], 'it would save nothing').toEqual([]);
    node.data.run(remove(ALL));
    node.data.run(compact(node.machine.revision + 1));
    for (let second = 0; node.compacted.length === 0 && second < 60; second += 1) {
      node.turn();
      await nodes.run(1_000);
    }
    expect(node.compacted).toEqual([node.machine.appliedIndex]);
    expect(node.made[0]?.bytes).toBeLessThan(1_000);
  });

  test('creates a snapshot within seconds after a large deletion, however long the disk was full before', async () => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1');
    node.data.run(put('large', 'v'.repeat(2_000)));
    node.logBytes = 1024 * 1024 + 3_000;
    node.isLowOnDisk = true;
    node.freeBytes = 1_500;
    const seconds = async (count: number): Promise<void> => {
      for (let second = 0; second < count && node.made.length === 0; second += 1) {
        node.turn();
        await nodes.run(1_000);
      }
    };
    await seconds(600);
    expect(node.warnings.at(-1)).toContain('next attempt in 300 s');
    node.data.run(remove(ALL));
    node.data.run(compact(node.machine.revision + 1));
    await seconds(5);
    expect(node.made).toHaveLength(1);
  });

  test('creates a snapshot immediately when most keys are deleted, however long the last size measurement took', async () => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1', instantDisk(), Number.POSITIVE_INFINITY);
    for (let key = 0; key < 2_000; key += 1) node.data.run(put(`key ${key}`, 'value'));
    node.logBytes = 1024 * 1024 + 3_000;
    node.isLowOnDisk = true;
    node.freeBytes = 50_000;
    node.data.run(compact(2));
    const begunAt = nodes.clock.now();
    node.turn();
    await nodes.until(() => node.warnings.length > 0);
    const measuredMs = nodes.clock.now() - begunAt;
    node.data.run(remove(ALL));
    node.data.run(compact(node.machine.revision + 1));
    node.machine.cleanUp(10_000);
    const deletedAt = nodes.clock.now();
    while (node.made.length === 0) {
      node.turn();
      await nodes.run(10);
    }
    expect(nodes.clock.now() - deletedAt).toBeLessThan(measuredMs);
  });

  test('keeps the older snapshot if the newest is corrupt, and creates a new one when there is room', async () => {
    const { nodes, node } = await withTwo();
    const [older, newest] = node.made;
    node.disk.overwriteNow(`snapshots/${newest?.id}`, 9, Uint8Array.of(0xff));
    node.isLowOnDisk = true;
    node.freeBytes = 0;
    node.turn();
    await nodes.until(() => node.warnings.length > 0);
    await nodes.run(10);
    expect(node.store.manifests).toEqual([older]);
    expect(node.compacted).toEqual([10]);
    node.isLowOnDisk = false;
    node.freeBytes = Number.POSITIVE_INFINITY;
    for (let second = 0; node.made.length === 2 && second < 10; second += 1) {
      node.turn();
      await nodes.run(1_000);
    }
    expect(node.store.manifests).toEqual([node.made[2], older]);
  });

  test('replaces a corrupt snapshot even if the disk has room for only one', async () => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1');
    node.write(10);
    await nodes.until(() => node.made.length === 1);
    const [corrupt] = node.store.manifests;
    if (corrupt === undefined) expect.unreachable('it was made');
    const diskBytes = bytesOn(node.disk) + corrupt.bytes / 2;
    node.store.markCorrupt(corrupt);
    for (let second = 0; node.made.length === 1 && second < 20; second += 1) {
      node.freeBytes = diskBytes - bytesOn(node.disk);
      node.turn();
      await nodes.run(1_000);
    }
    expect(node.store.manifests).toEqual([node.made[1]]);
  });
});
