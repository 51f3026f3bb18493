import { expect, test } from 'vitest';

import { bytes, one, put, remove } from '../../kv/store.ts';
import { ArchivedCluster, LogOfCluster } from './archived-cluster.ts';

const END = { type: 'end' } as const;
const REJECTED = { code: 'INVALID_ARGUMENT' };
const CORRUPT = { code: 'CORRUPT' };

function at(timeMs: number): { readonly type: 'time'; readonly timeMs: number } {
  return { type: 'time', timeMs };
}

test('a restore stops at its revision, even between two requests of one entry', async () => {
  const cluster = await ArchivedCluster.start();
  cluster.log.commit(0, put('a', '1'), put('b', '1'), remove(one('a')));
  await cluster.run();
  const restored = await Promise.all([1, 2, 3, 4].map((revision) => cluster.restore(revision)));
  expect(restored).toEqual(['', 'a', 'a b', 'b']);
  await expect(cluster.restore(5)).rejects.toMatchObject(REJECTED);
});

test('a restore reports how much of the log it has replayed', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a', 'b');
  await cluster.restore(END);
  expect(cluster.progress.slice(-2)).toEqual([
    'replaying the log, revision 1 of 3',
    'replaying the log, revision 2 of 3',
  ]);
});

test('a restore stops between two leases that expire in one request', async () => {
  const cluster = await ArchivedCluster.start();
  for (const [key, id] of [
    ['a', 1n],
    ['b', 2n],
  ] as const) {
    const leased = { key: bytes(key), value: bytes(''), conditions: [], returnPrevious: false, lease: id };
    cluster.log.commit(0, { type: 'leaseGrant', id, ttlMs: 1_000 }, { type: 'put', ...leased });
  }
  const last = cluster.log.commit(5_000, { type: 'leaseExpire', ids: [1n, 2n], term: 1 });
  await cluster.run();
  expect([await cluster.restore(last - 1), await cluster.restore(last)]).toEqual(['b', '']);
});

test('a restore to a time has what the job had received by then, although a newer snapshot exists', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a');
  const afterA = cluster.nowMs;
  cluster.log.put('b');
  cluster.saveSnapshot();
  await cluster.archiveInFile('c', 'd');
  expect(await cluster.restore(at(afterA))).toBe('a');
  expect(await cluster.restore(at(afterA + 999))).toBe('a');
  expect(await cluster.restore(at(cluster.nowMs - 1))).toBe('a b c');
  expect(await cluster.restore(at(cluster.nowMs))).toBe('a b c d');
  for (const outside of [0, cluster.nowMs + 1]) {
    await expect(cluster.restore(at(outside))).rejects.toMatchObject(REJECTED);
  }
});

test('a clock that is set back neither breaks the archive nor adds later writes to a restore', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a');
  const afterA = cluster.nowMs;
  await cluster.archiveInFile('b');
  cluster.clockErrorMs = -5_000;
  cluster.killJob();
  await cluster.archiveInFile('c');
  await cluster.run(10);
  expect(await cluster.verify()).toEqual({ ranges: ['1-4'], corruption: [] });
  expect(await cluster.restore(at(afterA))).toBe('a');
});

// Guarantees: RESTORE-3
test('every flipped bit and every truncation of a closed log file is detected, and no restore has wrong records', {
  tags: ['long'],
}, async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a', 'b');
  const [name = ''] = cluster.logFiles;
  const sound = cluster.dir.files.get(name) ?? expect.unreachable();
  for (const offset of sound.keys()) {
    const flipped = Buffer.from(sound);
    flipped[offset] = (flipped[offset] ?? 0) ^ (1 << (offset % 8));
    for (const corrupt of [flipped, sound.subarray(0, offset)]) {
      cluster.dir.files.set(name, corrupt);
      expect((await cluster.verify()).corruption, `byte ${offset}`).toHaveLength(1);
      if (offset % 5 !== 0) continue;
      for (const target of [3, END]) {
        expect(['a b', 'CORRUPT']).toContain(await cluster.restore(target).catch(({ code }) => code));
      }
    }
  }
});

test('the revisions before a corrupt entry can be restored, and so can those from the next snapshot on', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a');
  await cluster.archiveInFile('b');
  await cluster.archiveInFile('c');
  cluster.saveSnapshot();
  await cluster.archiveInFile('d');
  cluster.dir.files.get(cluster.logFiles[1] ?? '')?.fill(7, 70, 71);
  expect((await cluster.verify()).ranges).toEqual(['1-2', '4-5']);
  expect([await cluster.restore(2), await cluster.restore(END)]).toEqual(['a', 'a b c d']);
  await expect(cluster.restore(3)).rejects.toMatchObject(CORRUPT);
});

test('a missing log file is reported, and the state before it is not taken for the newest', async () => {
  const cluster = await ArchivedCluster.start();
  for (const key of ['a', 'b', 'c']) await cluster.archiveInFile(key);
  cluster.dir.files.delete(cluster.logFiles[1] ?? '');
  expect(await cluster.verify()).toEqual({
    ranges: ['1-2'],
    corruption: [expect.stringContaining('follows a missing file')],
  });
  for (const target of [4, END]) await expect(cluster.restore(target)).rejects.toMatchObject(CORRUPT);
});

test('an older snapshot and more log take the place of a corrupt snapshot', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('a');
  cluster.saveSnapshot();
  await cluster.archiveInFile('b');
  cluster.dir.corruptSnapshots.add([...cluster.dir.snapshots.keys()].at(-1) ?? '');
  expect(await cluster.restore(3)).toBe('a b');
  expect(await cluster.restore(END)).toBe('a b');
  expect(cluster.warnings).toHaveLength(2);
});

test('a revision that two clusters have is rejected, unless a snapshot says which is meant', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('old');
  cluster.log = new LogOfCluster('b'.repeat(32));
  await cluster.run(2);
  await cluster.archiveInFile('new');
  await expect(cluster.restore(2)).rejects.toThrow(
    'the restore target matches multiple clusters or histories',
  );
  const snapshots = [...cluster.dir.snapshots.keys()];
  expect(await Promise.all(snapshots.map((name) => cluster.restore(2, name)))).toEqual(['old', 'new']);
});

// Guarantees: RESTORE-5
test('a directory with two clusters is restored only by a choice', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('old');
  cluster.log = new LogOfCluster('b'.repeat(32));
  await cluster.run(2);
  await cluster.archiveInFile('new');
  for (const target of [END, at(cluster.nowMs)]) {
    await expect(cluster.restore(target)).rejects.toThrow('the histories of 2 clusters');
  }
  const restore = (digit: string): Promise<string> => cluster.restore(END, undefined, digit.repeat(32));
  expect([await restore('a'), await restore('b')]).toEqual(['old', 'new']);
  await expect(restore('c')).rejects.toMatchObject(REJECTED);
});

test('a directory with two histories of one cluster is restored only by a choice', async () => {
  const cluster = await ArchivedCluster.start();
  await cluster.archiveInFile('old');
  cluster.log = new LogOfCluster(undefined, 2);
  await cluster.run(2);
  await cluster.archiveInFile('new');
  await expect(cluster.restore(END)).rejects.toThrow('2 divergent histories');
});
