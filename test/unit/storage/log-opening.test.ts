import { describe, expect, it } from 'vitest';

import type { LogPosition } from '../../../src/raft/contract/types.ts';
import { chainStart } from '../../../src/storage/contract/hash-chain.ts';
import type { LogStore } from '../../../src/storage/index.ts';
import { blockKey } from '../../../src/storage/log/keys.ts';
import { initialWatermarkFile, WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import { rejection } from './fixtures.ts';
import { append, commands, nodeId, readWholeLog, writeToLog } from './log-calls.ts';
import { type MemoryDisk, turn } from './memory-disk.ts';
import { CHUNK_BYTES, freshDisk, openOn, snapshotsOn } from './memory-log.ts';
import { fetchSnapshot, idAt, snapshotAt } from './snapshot-calls.ts';

/** A log with the entries 1 to 30 of term 2, of which 10 are known to be committed. */
async function closedLog(): Promise<MemoryDisk> {
  const disk = freshDisk();
  const log = await openOn(disk);
  for (const first of [1, 11, 21]) {
    await writeToLog(log, append(commands(first, first + 9, 2), { commitHint: 10 }));
  }
  await log.close();
  return disk;
}

/** Fetches a snapshot from a node with another disk. */
async function fetched(disk: MemoryDisk, last: LogPosition): Promise<void> {
  await fetchSnapshot(snapshotsOn(disk), snapshotAt(last, CHUNK_BYTES));
}

/** A log that begins after index 20, with snapshots at 5 and 20. */
async function compactedLog(): Promise<MemoryDisk> {
  const disk = await closedLog();
  for (const index of [5, 20]) await fetched(disk, { index, term: 2 });
  const log = await openOn(disk);
  log.compact(20, () => {});
  await turn();
  await writeToLog(log, append([], { hardState: null }));
  return disk;
}

async function goesOn(log: LogStore, term: number): Promise<void> {
  const { index } = log.recovered.last;
  await writeToLog(log, append(commands(index + 1, index + 3, term)));
  expect(await readWholeLog(log, index + 3)).toEqual(commands(index + 1, index + 3, term));
}

describe('a log that is opened in a directory with snapshots', () => {
  it('is unchanged if it contains the last entry of the newest snapshot', async () => {
    const disk = await closedLog();
    for (const index of [5, 25, 30]) await fetched(disk, { index, term: 2 });
    const log = await openOn(disk);
    expect(log.recovered).toMatchObject({ base: { index: 0, term: 0 }, last: { index: 30, term: 2 } });
    expect(await readWholeLog(log, 30)).toEqual(commands(1, 30, 2));
  });

  it.each([
    ['ends before the newest one does', { index: 50, term: 2 }],
    ['has another entry where the newest one ends', { index: 20, term: 1 }],
    ['has another entry at its very end', { index: 30, term: 1 }],
  ])('is reset to begin after the newest snapshot, and keeps term and vote, if it %s', async (_, last) => {
    const disk = await closedLog();
    await fetched(disk, last);
    const log = await openOn(disk);
    expect(log.recovered).toMatchObject({
      hardState: { term: 2, votedFor: nodeId('n2') },
      base: last,
      last,
      terms: [],
      memberships: [{ index: last.index }],
      commitHint: last.index,
    });
    expect(log.clusterTimeMs).toBe(last.index * 1_000);
    expect(disk.records.size).toBe(1);
    await goesOn(log, 2);
    expect((await openOn(disk)).recovered.last.index).toBe(last.index + 3);
  });

  it('takes the term of the snapshot and clears its vote if the snapshot has a later term', async () => {
    const disk = await closedLog();
    await fetched(disk, { index: 50, term: 7 });
    const log = await openOn(disk);
    expect(log.recovered.hardState).toEqual({ term: 7, votedFor: null });
    await goesOn(log, 7);
  });

  it('releases the disk space of its old entries when it is reset to a snapshot', async () => {
    const disk = await closedLog();
    await fetched(disk, { index: 50, term: 2 });
    const reclaimed: boolean[] = [];
    disk.engine.reclaim = (gte, lte) => {
      const isWithin = (index: number): boolean =>
        Buffer.compare(gte, blockKey(index)) <= 0 && Buffer.compare(blockKey(index), lte) <= 0;
      reclaimed.push(disk.records.size === 1 && [1, 11, 21].every(isWithin));
    };
    await openOn(disk);
    expect(reclaimed).toEqual([true]);
  });

  it('begins after a snapshot if it never had an entry', async () => {
    const disk = freshDisk();
    await fetched(disk, { index: 50, term: 7 });
    const log = await openOn(disk);
    expect(log.recovered).toMatchObject({ base: { index: 50, term: 7 }, last: { index: 50, term: 7 } });
    await goesOn(log, 7);
  });

  it('keeps its entries if the newest snapshot is corrupt, and a warning names that snapshot', async () => {
    const disk = await closedLog();
    await fetched(disk, { index: 20, term: 2 });
    await fetched(disk, { index: 50, term: 2 });
    disk.overwriteNow(`snapshots/${idAt(50)}`, 9, Uint8Array.of(0xff));
    const warnings: string[] = [];
    const warn = (message: string): void => void warnings.push(message);
    const snapshots = snapshotsOn(disk, warn);
    const log = await openOn(disk, { snapshots, warn });
    expect(await readWholeLog(log, 30)).toEqual(commands(1, 30, 2));
    expect(snapshots.manifests.map(({ id }) => id)).toEqual([idAt(20)]);
    expect(snapshots.hasLostSnapshot).toBe(true);
    expect(warnings).toEqual([`snapshot ${idAt(50)} is corrupt`]);
  });

  it('is rejected as CORRUPT if the snapshot conflicts with an entry that is known to be committed', async () => {
    const disk = await closedLog();
    await fetched(disk, { index: 10, term: 1 });
    expect(await rejection(openOn(disk))).toBe('CORRUPT');
  });

  it('ends up beginning after the snapshot, even after a crash at any step of the reset', async () => {
    // The watermark covers entries up to an index above, at or below the snapshot.
    for (const index of [20, 30, 50]) {
      const disk = await closedLog();
      await fetched(disk, { index, term: 1 });
      disk.instant = false;
      const opening = openOn(disk);
      const steps: string[] = [];
      for (let turns = 0; turns < 50; turns += 1) {
        await turn();
        const [step] = disk.pending;
        if (step === undefined) continue;
        steps.push(step.kind);
        expect((await openOn(disk.clone())).recovered.last).toEqual({ index, term: 1 });
        disk.complete(step.kind);
        expect((await openOn(disk.clone())).recovered.last).toEqual({ index, term: 1 });
      }
      expect(steps).toEqual(['file', 'batch', 'file']);
      expect((await opening).baseIndex).toBe(index);
    }
  });
});

describe('a compacted log', () => {
  it('is rejected if no remaining snapshot covers the entries that were removed', async () => {
    const disk = await compactedLog();
    const snapshots = snapshotsOn(disk);
    expect((await openOn(disk, { snapshots })).baseIndex).toBe(20);
    expect(snapshots.manifests.map(({ id }) => id)).toEqual([idAt(20)]);
    disk.files.delete(`snapshots/${idAt(20)}.manifest`);
    expect(await rejection(openOn(disk))).toBe('REPAIRING');
  });

  it('opens with snapshots that had not been found before the directory was locked', async () => {
    const disk = await compactedLog();
    const snapshots = snapshotsOn(disk, () => {}, false);
    expect((await openOn(disk, { snapshots })).baseIndex).toBe(20);
  });

  it('is rejected as CORRUPT in another data directory, even together with its snapshots', async () => {
    const disk = await compactedLog();
    const incarnation = 'f'.repeat(32);
    disk.files.set(WATERMARK_FILE, initialWatermarkFile(chainStart(incarnation)));
    expect(await rejection(openOn(disk, { incarnation }))).toBe('CORRUPT');
  });
});
