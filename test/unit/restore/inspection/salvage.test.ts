import { cp, mkdir, readdir, readFile, rm, stat, truncate } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Level } from 'level';
import { expect, test } from 'vitest';

import { createStateMachine } from '../../../../src/kv/index.ts';
import {
  openLatestData,
  openOfflineDirectory,
} from '../../../../src/restore/inspection/offline-directory.ts';
import { offlineStateOptions } from '../../../../src/restore/inspection/offline-state.ts';
import { replayDirectory } from '../../../../src/restore/inspection/replay.ts';
import { type SalvagedState, salvageState } from '../../../../src/restore/inspection/salvage.ts';
import { encodeChunks } from '../../../../src/server/maintenance/snapshots/chunks.ts';
import type { DataDirectory } from '../../../../src/storage/index.ts';
import { WATERMARK_FILE } from '../../../../src/storage/log/watermark-slots.ts';
import { Store } from '../../kv/store.ts';
import { openDirectory, temporaryDirectory } from '../../storage/fixtures.ts';
import { append, MEMBERS, writeToLog } from '../../storage/log-calls.ts';
import { idAt, metadataAt, writeChunk } from '../../storage/snapshot-calls.ts';
import { genesisWith, LAST, survivorDirectory } from './survivor.ts';

async function lastCopy(dir: string, interrupt = new AbortController().signal): Promise<SalvagedState> {
  await using place = await openLatestData(dir);
  return await salvageState(place, offlineStateOptions(tmpdir()), interrupt);
}

async function change(dir: string, work: (directory: DataDirectory) => Promise<unknown>): Promise<void> {
  const directory = await openDirectory(dir);
  await work(directory);
  await directory.close();
}

/** Stores a snapshot of a state without keys. */
async function snapshotAt(directory: DataDirectory, index: number, term: number): Promise<void> {
  await directory.openLog(MEMBERS);
  const store = new Store(createStateMachine());
  while (store.machine.appliedIndex < index) store.run();
  const writer = directory.snapshots.begin(idAt(index));
  const capture = store.machine.capture();
  for (const chunk of encodeChunks(capture.pages(), directory.snapshots.chunkBytes)) {
    if (chunk !== null) await writeChunk(writer, chunk);
  }
  const { revision, digest, clusterTimeMs } = capture;
  await writer.finish({ ...metadataAt({ index, term }), revision, digest, clusterTimeMs });
  capture.release();
}

test('recovery from the last copy uses a snapshot that replaced the log, and ignores stale entries after it', async () => {
  const dir = await survivorDirectory();
  await change(dir, (directory) => snapshotAt(directory, LAST - 10, 2));
  const { machine, origin } = await lastCopy(dir);
  expect([machine.appliedIndex, machine.keyCount]).toEqual([LAST - 10, 0]);
  expect(origin).toMatchObject({ last: { index: LAST - 10, term: 2 }, term: 2 });
});

test('an inspection does not replay stale log entries that follow a snapshot of a later term', async () => {
  const dir = await survivorDirectory();
  await change(dir, (directory) => snapshotAt(directory, LAST - 10, 2));
  await using place = await openOfflineDirectory(dir);
  const { machine, lastIndex, corruption } = await replayDirectory(place, true);
  expect([machine.appliedIndex, machine.keyCount, lastIndex]).toEqual([LAST - 10, 0, LAST - 10]);
  expect(corruption).toEqual([]);
});

test('a node that formed its cluster alone knows the members that joined later', async () => {
  const dir = await survivorDirectory();
  const membership = { voters: MEMBERS.voters.slice(0, 2), outgoing: [], learners: [] };
  await change(dir, async (directory) => {
    const log = await directory.openLog(MEMBERS);
    await writeToLog(log, append([{ kind: 'membership', index: LAST + 1, term: 1, membership }]));
  });
  expect((await lastCopy(dir)).origin.membership).toEqual(membership);
});

test('a corrupt snapshot is skipped and reported if the log is complete without it', async () => {
  const dir = await survivorDirectory();
  await change(dir, (directory) => snapshotAt(directory, LAST - 10, 1));
  await truncate(path.join(dir, 'snapshots', idAt(LAST - 10)), 1);
  const { machine, ignoredCorruption } = await lastCopy(dir);
  expect([machine.appliedIndex, machine.keyCount]).toEqual([LAST, 7]);
  expect(ignoredCorruption).toEqual([expect.stringContaining('chunk 0')]);
});

test('all entries of a corrupt log are still recovered after a node start has set the log aside', async () => {
  const dir = await survivorDirectory();
  await truncate(path.join(dir, 'log', 'CURRENT'), 3);
  const before = await lastCopy(dir);
  await change(dir, ({ identity }) =>
    Promise.resolve(expect(identity.replaces?.reason).toContain('CURRENT')),
  );
  const { machine, ignoredCorruption } = await lastCopy(dir);
  expect([machine.appliedIndex, machine.digest()]).toEqual([LAST, before.machine.digest()]);
  expect(ignoredCorruption).toEqual([expect.stringContaining('log/CURRENT, at byte 0')]);
});

test('a log without its watermark is salvaged, and may have lost writes', async () => {
  const dir = await survivorDirectory();
  const before = await lastCopy(dir);
  await rm(path.join(dir, WATERMARK_FILE));
  const { machine, losses } = await lastCopy(dir);
  expect([machine.appliedIndex, machine.digest()]).toEqual([LAST, before.machine.digest()]);
  expect(losses).toContainEqual(expect.stringContaining('watermark'));
  expect(await readdir(dir)).not.toContain(WATERMARK_FILE);
});

test('a log that has lost entries is salvaged up to the loss, even after a node start has set it aside', async () => {
  const dir = await survivorDirectory();
  const names = await readdir(path.join(dir, 'log'));
  for (const name of names) if (name.endsWith('.log')) await truncate(path.join(dir, 'log', name), 0);
  expect((await lastCopy(dir)).losses).toContainEqual(expect.stringContaining('entries 31 to 60'));
  await change(dir, (directory) => directory.replaceWithEmpty('its log is empty'));
  expect((await lastCopy(dir)).losses).toContainEqual(expect.stringContaining('entries 31 to 60'));
});

test('missing entries that a snapshot covers are no loss', async () => {
  const dir = await survivorDirectory();
  const [table = ''] = (await readdir(path.join(dir, 'log'))).filter((name) => name.endsWith('.ldb'));
  await change(dir, (directory) => snapshotAt(directory, LAST - 15, 1));
  await rm(path.join(dir, 'log', table));
  expect(await lastCopy(dir)).toMatchObject({ origin: { last: { index: LAST } }, losses: [] });
});

test('the log of another directory is not applied to a snapshot', async () => {
  const dir = await survivorDirectory();
  await change(dir, (directory) => snapshotAt(directory, 10, 1));
  await rm(path.join(dir, 'log'), { recursive: true });
  await cp(path.join(await survivorDirectory(), 'log'), path.join(dir, 'log'), { recursive: true });
  const { origin, losses } = await lastCopy(dir);
  expect([origin.last.index, losses[0]]).toEqual([10, 'the log belongs to another directory']);
});

test('a read error fails the salvage instead of shortening it', async () => {
  const dir = await survivorDirectory();
  await mkdir(path.join(dir, 'log', '999999.log'));
  await expect(lastCopy(dir)).rejects.toThrow('EISDIR');
});

test('an unreadable snapshot fails the salvage unless the log has its writes', async () => {
  const dir = await survivorDirectory();
  await change(dir, (directory) => snapshotAt(directory, 10, 1));
  const file = path.join(dir, 'snapshots', idAt(10));
  await rm(file);
  await mkdir(file);
  expect(await lastCopy(dir)).toMatchObject({ origin: { last: { index: LAST } }, losses: [] });
  await rm(path.join(dir, 'log'), { recursive: true });
  await expect(lastCopy(dir)).rejects.toMatchObject({ code: 'IO_FAILED' });
});

test('a truncated MANIFEST is reported, and the tables that it no longer lists are salvaged', async () => {
  const dir = await survivorDirectory();
  const level = new Level(path.join(dir, 'log'));
  await level.open();
  const manifest = path.join(level.location, (await readFile(`${level.location}/CURRENT`, 'utf8')).trim());
  const { size } = await stat(manifest);
  await level.compactRange('', '\u{10ffff}');
  await level.close();
  await truncate(manifest, size);
  const { origin, ignoredCorruption } = await lastCopy(dir);
  expect(origin.last.index).toBe(LAST);
  expect(ignoredCorruption).toContainEqual(expect.stringContaining('MANIFEST is truncated'));
});

test('a node with a wrong state is not accepted as the last copy', async () => {
  const wrong = await survivorDirectory();
  await change(wrong, (directory) => directory.markSnapshotsUntrusted('n2 and n3 have another one'));
  await expect(lastCopy(wrong)).rejects.toMatchObject({
    code: 'CORRUPT',
    message: expect.stringContaining('n2 and n3 have another one'),
  });
});

test('a node that never had data is distinguished from one that has lost it', async () => {
  const dir = await temporaryDirectory();
  const rejection = {
    code: 'DATA_DIR_UNUSABLE',
    message: expect.stringContaining('has not joined a cluster yet'),
  };
  await change(dir, () => Promise.resolve());
  await expect(lastCopy(dir)).rejects.toMatchObject(rejection);
  await change(dir, (directory) => directory.saveGenesis(genesisWith(directory.identity.incarnation)));
  await expect(lastCopy(dir)).rejects.toMatchObject(rejection);
});

test('an interrupted inspection stops reading', async () => {
  await expect(lastCopy(await survivorDirectory(), AbortSignal.abort())).rejects.toMatchObject({
    name: 'AbortError',
  });
});

test('an interruption also stops the loading of a snapshot', async () => {
  const dir = await survivorDirectory();
  // This snapshot replaces the log, so no entry is replayed.
  await change(dir, (directory) => snapshotAt(directory, LAST - 10, 2));
  await expect(lastCopy(dir, AbortSignal.abort())).rejects.toMatchObject({ name: 'AbortError' });
});
