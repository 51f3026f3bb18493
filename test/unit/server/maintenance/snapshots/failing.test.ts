import { expect, test, vi } from 'vitest';

import { StateRowWriter } from '../../../../../src/wire/snapshots/state-writer.ts';
import { type SnapshotNode, SnapshotNodes } from './snapshot-nodes.ts';

const FAULT = new Error('planted fault');

function fail(): never {
  throw FAULT;
}

test.each<[string, (node: SnapshotNode) => unknown]>([
  ['capturing the state', ({ machine }) => vi.spyOn(machine, 'capture').mockImplementation(fail)],
  ['encoding the first row', () => vi.spyOn(StateRowWriter.prototype, 'write').mockImplementation(fail)],
  ['encoding a later chunk', () => vi.spyOn(StateRowWriter.prototype, 'next').mockImplementation(fail)],
  [
    'writing a chunk',
    ({ disk }) =>
      vi.spyOn(disk.fileEngine, 'overwrite').mockImplementation((_name, _at, _bytes, done) => done(FAULT)),
  ],
  [
    'writing the manifest and deleting the data',
    ({ disk }) => {
      vi.spyOn(disk.fileEngine, 'replace').mockRejectedValue(FAULT);
      vi.spyOn(disk.fileEngine, 'remove').mockRejectedValue(FAULT);
    },
  ],
])(
  'after a failure in %s the node runs on, pauses, and reports it until a snapshot is complete',
  async (_, plant) => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1');
    const pauses = () => node.warnings.flatMap((line) => /next attempt in (\d+) s/u.exec(line)?.[1] ?? []);
    plant(node);
    try {
      node.write(20);
      await nodes.until(() => pauses().length > 0);
      node.turn();
      await nodes.run(1_000);
      expect(pauses()).toEqual(['5']);
      expect(node.snapshots.failure).toContain('planted fault');

      const backup = node.snapshots.take(node.machine.appliedIndex, 'user:ci').catch(String);
      await nodes.until(() => pauses().length > 1);
      expect(await backup).toContain('planted fault');
      expect(pauses()).toEqual(['5', '10']);
    } finally {
      vi.restoreAllMocks();
    }
    nodes.clock.advance(10_000);
    node.turn();
    await nodes.until(() => node.made.length === 1 && node.disk.files.size === 2);
    expect([node.snapshots.failure, node.failures]).toEqual([null, []]);
  },
);

test('a snapshot that lacked space is retried without a pause when much more is free', async () => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  node.freeBytes = 10;
  node.write(20);
  await nodes.until(() => node.warnings.length > 0);
  expect(node.snapshots.failure).toContain('not enough disk space');
  const freedAt = nodes.clock.now();
  node.freeBytes = 2 * 1_024 * 1_024;
  node.turn();
  await nodes.until(() => node.made.length === 1);
  expect(nodes.clock.now() - freedAt).toBeLessThan(4_000);
  expect(node.snapshots.failure).toBe(null);
});

test('the last snapshot is not deleted to free space after a read error, which may be transient', async () => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  node.write(10);
  await nodes.until(() => node.made.length === 1);
  const files = [...node.disk.files.keys()];
  vi.spyOn(node.disk.fileEngine, 'readPart').mockRejectedValueOnce(FAULT);
  node.isLowOnDisk = true;
  node.freeBytes = 0;
  for (let second = 0; second < 3; second += 1) {
    node.turn();
    await nodes.run(1_000);
  }
  expect(node.snapshots.failure).toContain('not enough disk space');
  expect([[...node.disk.files.keys()], node.failures]).toEqual([files, []]);
});
