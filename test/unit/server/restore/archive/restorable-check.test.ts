import { expect, test } from 'vitest';
import { RestorableCheck } from '../../../../../src/server/restore/archive/restorable-check.ts';
import { ArchivedCluster } from './archived-cluster.ts';

function newestOf({ folder }: ArchivedCluster): string {
  return [...folder.snapshots.keys()].at(-1) ?? '';
}

test.each<[string, (cluster: ArchivedCluster) => unknown]>([
  ['a deleted snapshot', ({ folder }) => folder.snapshots.clear()],
  ['an overwritten snapshot', (cluster) => cluster.folder.damagedSnapshots.add(newestOf(cluster))],
  ['a deleted log file', ({ folder, logFiles }) => folder.files.delete(logFiles[1] ?? '')],
  ['an emptied log file', ({ folder, logFiles }) => folder.files.set(logFiles[1] ?? '', new Uint8Array(0))],
])('%s is noticed, and a new snapshot mends the folder', async (_what, damage) => {
  const cluster = await ArchivedCluster.start();
  const check = new RestorableCheck(cluster.folder, newestOf(cluster));
  for (const key of ['a', 'b', 'c']) {
    await cluster.archiveInFile(key);
    await check.run();
  }
  damage(cluster);
  await expect(check.run()).rejects.toMatchObject({ code: 'CORRUPT' });
  cluster.saveSnapshot();
  await cluster.archiveInFile('d');
  await new RestorableCheck(cluster.folder, newestOf(cluster)).run();
  expect(await cluster.restore({ type: 'end' })).toBe('a b c d');
});
