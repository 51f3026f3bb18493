import { expect, test } from 'vitest';

import { RestorabilityCheck } from '../../../../src/restore/archive/restorability-check.ts';
import { ArchivedCluster } from './archived-cluster.ts';

function newestOf({ dir }: ArchivedCluster): string {
  return [...dir.snapshots.keys()].at(-1) ?? '';
}

test.each<[string, (cluster: ArchivedCluster) => unknown]>([
  ['a deleted snapshot', ({ dir }) => dir.snapshots.clear()],
  ['an overwritten snapshot', (cluster) => cluster.dir.corruptSnapshots.add(newestOf(cluster))],
  ['a deleted log file', ({ dir, logFiles }) => dir.files.delete(logFiles[1] ?? '')],
  ['an emptied log file', ({ dir, logFiles }) => dir.files.set(logFiles[1] ?? '', new Uint8Array(0))],
])('%s is detected, and a new snapshot repairs the directory', async (_what, corruption) => {
  const cluster = await ArchivedCluster.start();
  const check = new RestorabilityCheck(cluster.dir, newestOf(cluster));
  for (const key of ['a', 'b', 'c']) {
    await cluster.archiveInFile(key);
    await check.run();
  }
  corruption(cluster);
  await expect(check.run()).rejects.toMatchObject({ code: 'CORRUPT' });
  cluster.saveSnapshot();
  await cluster.archiveInFile('d');
  await new RestorabilityCheck(cluster.dir, newestOf(cluster)).run();
  expect(await cluster.restore({ type: 'end' })).toBe('a b c d');
});
