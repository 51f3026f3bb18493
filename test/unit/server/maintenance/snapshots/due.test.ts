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

test.each([
  { load: 'light', elapsedMs: 180_000, isDue: true },
  { load: 'heavy', elapsedMs: 60_000, isDue: false },
])(
  'under $load load, a log as large as the last snapshot makes one due: $isDue',
  async ({ elapsedMs, isDue }) => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1', instantDisk(), SMALL_BYTES);
    node.write(20);
    await nodes.until(() => node.made.length === 1);
    node.machine.apply(node.machine.appliedIndex + 1, node.machine.clusterTimeMs + elapsedMs, [], 1);
    node.logBytes += node.made[0]?.bytes ?? 0;
    node.turn();
    for (let second = 0; second < 5; second += 1) await nodes.run(1_000);
    expect(node.made.length === 2).toBe(isDue);
  },
);

// Guarantees: MEMBER-6
test.each([
  { what: 'is begun again', isLowOnMemory: true, compacts: true, rounds: 1, indexes: [22] },
  {
    what: 'is begun again only three times',
    isLowOnMemory: true,
    compacts: true,
    rounds: 5,
    indexes: [26],
  },
  { what: 'goes on if memory is ample', isLowOnMemory: false, compacts: true, rounds: 1, indexes: [20] },
  { what: 'goes on without a compaction', isLowOnMemory: true, compacts: false, rounds: 1, indexes: [20] },
])('a snapshot that keeps compacted keys in a full heap while writes continue $what', async (given) => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  node.isLowOnMemory = given.isLowOnMemory;
  node.write(20);
  for (let round = 0; round < given.rounds; round += 1) {
    if (given.compacts) node.data.run({ type: 'compact', revision: node.machine.revision });
    node.logBytes += 2 * 1024 * 1024;
    node.write(1);
    node.turn();
  }
  await nodes.until(() => node.made.length > 0);
  expect(node.made.map(({ last }) => last.index)).toEqual(given.indexes);
  expect([[...node.disk.files.keys()].length, node.failures]).toEqual([2, []]);
});
