import { expect, test } from 'vitest';

import { SnapshotNodes } from './snapshot-nodes.ts';

/** The amount that an idle node writes in ten seconds. It may write two of these at once after a pause. */
const MUCH_BYTES = 80 * 1024 * 1024;
const LONG_MS = 5_000;

test.each([
  { isAwaited: false, isLow: false, isLongWrite: true },
  { isAwaited: true, isLow: false, isLongWrite: false },
  { isAwaited: false, isLow: true, isLongWrite: false },
])(
  'after much background work, a snapshot is delayed: $isLongWrite (requested: $isAwaited, disk short: $isLow)',
  async (given) => {
    const nodes = new SnapshotNodes();
    const node = nodes.node('n1');
    node.isLowOnDisk = given.isLow;
    node.writeLimiter.waitMs();
    node.writeLimiter.consume(MUCH_BYTES);
    const held = given.isAwaited ? node.snapshots.take(node.machine.appliedIndex, 'node') : null;
    const begunAt = nodes.clock.now();
    node.write(20);
    await nodes.until(() => node.made.length === 1);
    expect(nodes.clock.now() - begunAt > LONG_MS).toBe(given.isLongWrite);
    (await held)?.release();
  },
);

test('a lost snapshot is replaced immediately', async () => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  node.write(20);
  await nodes.until(() => node.made.length === 1);
  node.writeLimiter.consume(MUCH_BYTES);
  const begunAt = nodes.clock.now();
  for (const manifest of node.made) node.store.markCorrupt(manifest);
  node.write(1);
  await nodes.until(() => node.made.length === 2);
  expect(nodes.clock.now() - begunAt).toBeLessThan(LONG_MS);
});

test.each([
  { logBytes: MUCH_BYTES / 100, isLongWrite: true },
  { logBytes: MUCH_BYTES, isLongWrite: false },
])('if the log grows by $logBytes bytes during a snapshot, that is delayed: $isLongWrite', async (given) => {
  const nodes = new SnapshotNodes();
  const node = nodes.node('n1');
  const begunAt = nodes.clock.now();
  node.write(20);
  await nodes.run(2);
  node.writeLimiter.consume(MUCH_BYTES);
  node.logBytes += given.logBytes;
  node.turn();
  await nodes.until(() => node.made.length > 0);
  expect(nodes.clock.now() - begunAt > LONG_MS).toBe(given.isLongWrite);
});
