import { describe, expect, it } from 'vitest';

import type { LogStore } from '../../../src/storage/index.ts';
import { blockKey } from '../../../src/storage/log/keys.ts';
import { ManualClock } from '../transport/manual-clock.ts';
import { append, commands, readEntries, readWholeLog, writeToLog } from './log-calls.ts';
import { type MemoryDisk, turn } from './memory-disk.ts';
import { freshDisk, openOn, snapshotsOn } from './memory-log.ts';
import { makeSnapshot } from './snapshot-calls.ts';

interface Opened {
  readonly disk: MemoryDisk;
  readonly log: LogStore;
}

/** Blocks of ten entries each. */
async function logOf(blocks: number): Promise<Opened> {
  const disk = freshDisk();
  const log = await openOn(disk);
  for (let first = 1; first <= blocks * 10; first += 10) {
    await writeToLog(log, append(commands(first, first + 9, 1)));
  }
  return { disk, log };
}

/** Writes without entries, as for a vote, after the lookup for the compaction has had its turns. */
async function idleWrite(log: LogStore): Promise<void> {
  await turn();
  await writeToLog(log, append([]));
}

describe('a log compaction', () => {
  it('removes whole blocks with the next write', async () => {
    const { disk, log } = await logOf(4);
    log.compact(25, () => {});
    await turn();
    expect(disk.records.size).toBe(8);
    expect(log.baseIndex).toBe(0);
    await idleWrite(log);
    expect(log.baseIndex).toBe(20);
    expect(disk.records.size).toBe(4);
    expect(await readWholeLog(log, 40)).toEqual(commands(21, 40, 1));
    await idleWrite(log);
    expect(log.baseIndex).toBe(20);
  });

  it('removes a few blocks with each write until all obsolete ones are gone', async () => {
    const { disk, log } = await logOf(150);
    log.compact(1_500, () => {});
    const bases: number[] = [];
    for (let writes = 0; writes < 4; writes += 1) {
      await idleWrite(log);
      bases.push(log.baseIndex);
    }
    expect(bases).toEqual([640, 1_280, 1_500, 1_500]);
    expect(disk.records.size).toBe(1);
    await writeToLog(log, append(commands(1_501, 1_502, 1)));
    expect(await readWholeLog(log, 1_502)).toEqual(commands(1_501, 1_502, 1));
  });

  it('starts its own write after a second without writes, and the next append waits for that write', async () => {
    const clock = new ManualClock();
    const { disk } = await logOf(150);
    const log = await openOn(disk, { schedule: clock.schedule.bind(clock) });
    const told: number[] = [];
    log.compact(1_500, (base) => void told.push(base));
    await turn();
    clock.advance(999);
    await turn();
    expect(log.baseIndex).toBe(0);
    disk.instant = false;
    clock.advance(1);
    const next = writeToLog(log, append(commands(1_501, 1_502, 1)));
    disk.complete('batch');
    expect(log.baseIndex).toBe(640);
    disk.instant = true;
    disk.complete('batch');
    await next;
    for (let second = 0; second < 2; second += 1) {
      await turn();
      clock.advance(1_000);
    }
    await turn();
    expect(log.baseIndex).toBe(1_500);
    expect(told).toEqual([640, 1_280, 1_500]);
    expect(await readWholeLog(log, 1_502)).toEqual(commands(1_501, 1_502, 1));
    await log.close();
  });

  it('removes 1,000 blocks within two seconds even if there are no other writes', async () => {
    const clock = new ManualClock();
    const { disk } = await logOf(1_000);
    const log = await openOn(disk, { schedule: clock.schedule.bind(clock) });
    log.compact(10_000, () => {});
    for (let passedMs = 0; passedMs < 2_000; passedMs += 10) {
      await turn();
      clock.advance(10);
    }
    expect(log.baseIndex).toBe(10_000);
  });

  it('ignores a lower index than before, and continues when it is given a higher one', async () => {
    const { log } = await logOf(4);
    log.compact(30, () => {});
    log.compact(10, () => {});
    await idleWrite(log);
    expect(log.baseIndex).toBe(30);
    log.compact(39, () => {});
    await idleWrite(log);
    expect(log.baseIndex).toBe(30);
    log.compact(40, () => {});
    await idleWrite(log);
    expect(log.baseIndex).toBe(40);
  });

  it('keeps the terms of removed entries and the index of their membership, by way of the snapshot', async () => {
    const { disk, log } = await logOf(4);
    const terms = [{ from: 1, term: 1, id: 77 }];
    await makeSnapshot(snapshotsOn(disk), { index: 25, term: 1 }, undefined, { terms, membershipIndex: 3 });
    log.compact(25, () => {});
    await idleWrite(log);
    await log.close();
    const { recovered } = await openOn(disk);
    expect(recovered).toMatchObject({ base: { index: 20 }, terms, memberships: [{ index: 3 }] });
  });

  it('survives a crash or a restart, and the reopened log can be compacted further', async () => {
    const { disk, log } = await logOf(4);
    await makeSnapshot(snapshotsOn(disk), { index: 25, term: 1 });
    log.compact(25, () => {});
    await idleWrite(log);
    const crashed = disk.clone();
    await log.close();
    for (const found of [crashed, disk]) {
      const again = await openOn(found);
      expect(again.baseIndex).toBe(20);
      expect(again.recovered).toMatchObject({
        base: { index: 20, term: 1 },
        last: { index: 40, term: 1 },
        terms: [{ from: 21, term: 1, id: 0 }],
        commitHint: 20,
      });
      expect(again.recovered.memberships.map(({ index }) => index)).toEqual([20]);
      // The snapshot contains a later time than any remaining entry.
      expect(again.clusterTimeMs).toBe(25_000);
      again.compact(30, () => {});
      await idleWrite(again);
      expect(await readWholeLog(again, 40)).toEqual(commands(31, 40, 1));
    }
  });

  it('cuts short a read that is in progress, and later reads return no removed entries', async () => {
    const { disk, log } = await logOf(3);
    log.compact(20, () => {});
    await turn();
    disk.instant = false;
    const overtaken = readEntries(log, 5, 30);
    const write = writeToLog(log, append([]));
    // LevelDB makes a batch readable before it informs the writer.
    disk.pending[0]?.apply();
    const early = readEntries(log, 5, 30);
    expect(await overtaken).toEqual(commands(5, 10, 1));
    expect(await early).toEqual([]);
    disk.complete('batch');
    await write;
    expect(await readEntries(log, 20, 30)).toEqual([]);
    expect(await readEntries(log, 21, 30)).toEqual(commands(21, 30, 1));
  });

  it('can share one write with a truncation, and both take effect', async () => {
    const { disk, log } = await logOf(4);
    await makeSnapshot(snapshotsOn(disk), { index: 20, term: 1 });
    log.compact(20, () => {});
    await turn();
    await writeToLog(log, append(commands(21, 22, 2), { truncateFrom: 21 }));
    for (const each of [log, await openOn(disk.clone())]) {
      expect(each.baseIndex).toBe(20);
      expect(await readWholeLog(each, 22)).toEqual(commands(21, 22, 2));
    }
  });

  it('removes a corrupt last block if all its entries are to be compacted', async () => {
    const { disk, log } = await logOf(4);
    const last = disk.records.get(Buffer.from(blockKey(31)).toString('hex'));
    last?.value.fill(0, 20, 30);
    log.compact(40, () => {});
    await idleWrite(log);
    expect(log.baseIndex).toBe(40);
    await writeToLog(log, append(commands(41, 42, 1)));
    expect(await readWholeLog(log, 42)).toEqual(commands(41, 42, 1));
  });

  it('removes corrupt blocks in the middle of the log, at the latest with the next compaction', async () => {
    const { disk, log } = await logOf(4);
    await makeSnapshot(snapshotsOn(disk), { index: 30, term: 1 });
    for (const first of [1, 21]) {
      const block = disk.records.get(Buffer.from(blockKey(first)).toString('hex'));
      if (block !== undefined) block.value[99] = (block.value[99] ?? 0) ^ 1;
    }
    log.compact(30, () => {});
    await idleWrite(log);
    expect(log.baseIndex).toBe(20);
    log.compact(40, () => {});
    await idleWrite(log);
    expect(log.baseIndex).toBe(40);
  });

  it('throws for an index beyond the log, and so does a truncation of compacted entries', async () => {
    const { log } = await logOf(2);
    expect(() => log.compact(21, () => {})).toThrow('must not exceed the last index');
    log.compact(15, () => {});
    expect(() => log.write(append([], { truncateFrom: 15 }), () => {})).toThrow('must not be truncated');
    await writeToLog(log, append([], { truncateFrom: 16 }));
  });
});
