import { expect, test } from 'vitest';

import { deleteOldFiles } from '../../../../src/restore/archive/retention.ts';
import { ArchivedCluster, LogOfCluster } from './archived-cluster.ts';

function gapsOf({ events }: ArchivedCluster): readonly string[] {
  return events.flatMap((event) => (event.type === 'gap' ? [event.reason.code] : []));
}

test('a job that was killed at any byte of its open file continues without a gap', {
  tags: ['long'],
}, async () => {
  for (let length = 0, isCut = true; isCut; length += 3) {
    const cluster = await ArchivedCluster.start();
    await cluster.archiveInFile('a');
    await cluster.archiveInFile('b', 'c');
    const name = cluster.logFiles.at(-1) ?? '';
    const whole = cluster.dir.files.get(name) ?? expect.unreachable();
    isCut = length < whole.length;
    cluster.dir.files.delete(name);
    cluster.dir.files.set(`${name}.open`, whole.subarray(0, length));
    expect((await cluster.verify()).corruption, `${length} bytes`).toEqual([]);
    cluster.killJob();
    await cluster.archiveInFile('d');
    expect(await cluster.verify(), `${length} bytes`).toEqual({ ranges: ['1-5'], corruption: [] });
  }
});

test('corruption in the open file is reported, and the next job fetches those entries again', async () => {
  const cluster = await ArchivedCluster.start();
  cluster.log.put('a');
  await cluster.run();
  const file = cluster.dir.files.get(cluster.logFiles[0] ?? '') ?? expect.unreachable();
  file.fill(0, file.length - 10);
  await expect(cluster.restore({ type: 'end' })).rejects.toMatchObject({ code: 'CORRUPT' });
  cluster.killJob();
  await cluster.run();
  expect(cluster.events).toContainEqual({
    type: 'repaired',
    message: expect.stringContaining('failed verification'),
  });
  expect(await cluster.restore({ type: 'end' })).toBe('a');
});

test('a full disk is reported, and the archive continues when there is space again', async () => {
  const cluster = await ArchivedCluster.start();
  cluster.dir.randomFailure = () => 0.5;
  cluster.log.put('a');
  await cluster.run(3);
  expect(cluster.events.at(-1)).toMatchObject({ type: 'failed', error: { code: 'IO_FAILED' } });
  cluster.dir.randomFailure = () => null;
  await cluster.archiveInFile('b');
  expect(await cluster.verify()).toEqual({ ranges: ['1-3'], corruption: [] });
  expect([...cluster.dir.files.keys()].filter((name) => !name.endsWith('.log'))).toEqual([]);
});

test('a file is closed after a minute, and never changes afterwards', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.run(61);
  const [name = ''] = cluster.logFiles;
  const closed = cluster.dir.files.get(name);
  expect(name).toMatch(/\.log$/u);
  cluster.killJob();
  await cluster.archiveInFile('a');
  expect(cluster.dir.files.get(name)).toBe(closed);
});

test('entries that the nodes have compacted leave a gap, in which no revision can be restored', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a');
  const inGap = cluster.log.put('b');
  cluster.log.put('c');
  cluster.log.base = cluster.log.entries.length;
  await cluster.run(2);
  await cluster.archiveInFile('d');
  expect(gapsOf(cluster)).toEqual(['COMPACTED']);
  expect(await cluster.verify()).toEqual({ ranges: ['1-2', '4-5'], corruption: [] });
  await expect(cluster.restore(inGap)).rejects.toThrow('does not contain revision 3');
});

test.each([
  ['another cluster', 'WRONG_CLUSTER', new LogOfCluster('b'.repeat(32))],
  ['another history with the same terms', 'HISTORY_FORKED', new LogOfCluster(undefined, 2)],
])('the log of %s is not appended to the archive', async (_what, code, other) => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a');
  for (const key of ['x', 'y']) other.put(key);
  cluster.log = other;
  await cluster.run(2);
  await cluster.archiveInFile('z');
  expect(gapsOf(cluster)).toEqual([code]);
  expect((await cluster.verify()).ranges).toEqual(['1-2', '3-4']);
  expect([await cluster.restore(2), await cluster.restore(4)]).toEqual(['a', 'x y z']);
});

test('the files of a history that the cluster has lost are not deleted', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a');
  cluster.log = new LogOfCluster(undefined, 2);
  for (const key of ['x', 'y']) cluster.log.put(key);
  cluster.saveSnapshot();
  const newest = [...cluster.dir.snapshots.keys()].at(-1) ?? '';
  await deleteOldFiles(cluster.dir, { newest, keep: 1, unfinishedBeforeMs: 0 });
  expect((await cluster.verify()).ranges).toEqual(['1-2', '3-3']);
});

test('among the retained files of a lost history, only a file that is really missing counts as corruption', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a');
  cluster.log = new LogOfCluster(undefined, 2);
  for (const key of ['v', 'w', 'x', 'y', 'z']) {
    await cluster.run(2);
    await cluster.archiveInFile(key);
    if (key === 'x') cluster.saveSnapshot();
  }
  const newest = [...cluster.dir.snapshots.keys()].at(-1) ?? '';
  await deleteOldFiles(cluster.dir, { newest, keep: 1, unfinishedBeforeMs: 0 });
  expect(await cluster.verify()).toEqual({ ranges: ['1-2', '4-6'], corruption: [] });
  await cluster.dir.remove(cluster.logFiles.slice(-2, -1));
  expect((await cluster.verify()).corruption).toEqual([expect.stringContaining('follows a missing file')]);
});

test('a job that cannot keep up saves ever fewer snapshots', async () => {
  const cluster = await ArchivedCluster.start();
  cluster.log.base = Number.POSITIVE_INFINITY;
  await cluster.run(600);
  expect(cluster.dir.snapshots.size).toBeLessThan(12);
});

test('log files are deleted only with the snapshot before them, and those of other clusters never', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('other');
  cluster.log = new LogOfCluster('b'.repeat(32));
  await cluster.run(2);
  for (const key of ['a', 'b', 'c']) {
    await cluster.archiveInFile(key);
    cluster.saveSnapshot();
  }
  await cluster.archiveInFile('d');
  const newest = [...cluster.dir.snapshots.keys()].at(-1) ?? '';
  await deleteOldFiles(cluster.dir, { newest, keep: 2, unfinishedBeforeMs: 0 });
  expect(await cluster.verify()).toEqual({ ranges: ['1-2', '3-5'], corruption: [] });
  expect(cluster.logFiles).toHaveLength(4);
});

test('a directory that is emptied is reported, and gets a new snapshot', async () => {
  const cluster = await ArchivedCluster.start();
  cluster.dir.files.clear();
  cluster.dir.snapshots.clear();
  await cluster.archiveInFile('a', 'b', 'c');
  expect(cluster.events).toContainEqual({
    type: 'failed',
    error: expect.objectContaining({ code: 'CORRUPT' }),
  });
  expect(await cluster.restore({ type: 'end' })).toBe('a b c');
});
