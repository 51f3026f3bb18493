import { expect, test } from 'vitest';

import { ManualClock } from '../../../transport/manual-clock.ts';
import { SingleNode } from './single-node.ts';
import { instantDisk } from './snapshot-nodes.ts';

test('a slow start logs its progress every two seconds, and a fast one logs none', async () => {
  const disk = instantDisk();
  const first = await SingleNode.leading(disk);
  await first.writeUntilSnapshotDue();
  await first.until(() => first.logMessages.includes('created a snapshot'));
  await first.run(2_100);
  await first.close();
  await first.directory.close();
  expect(first.logMessages.filter((line) => line.startsWith('starting'))).toEqual([]);

  const { fileEngine } = disk;
  const readPart = fileEngine.readPart.bind(fileEngine);
  const clock = new ManualClock();
  fileEngine.readPart = async (name, offset, length) => {
    if (offset === 5 * length) await new Promise<void>((resolve) => void clock.schedule(4_500, resolve));
    return await readPart(name, offset, length);
  };
  const node = await SingleNode.open(['n1'], disk, clock);
  await node.run(2_100);
  const loading: unknown = expect.stringMatching(/^starting: loading the snapshot, \d+ %$/u);
  expect(node.logMessages.filter((line) => line.startsWith('starting'))).toEqual([loading, loading]);
});
