import { describe, expect, it } from 'vitest';

import type { LogCheck, LogCheckCursor, LogStore } from '../../../src/storage/index.ts';
import { blockKey, stateKey } from '../../../src/storage/log/keys.ts';
import { append, commands, writeToLog } from './log-calls.ts';
import { type MemoryDisk, turn } from './memory-disk.ts';
import { freshDisk, openOn } from './memory-log.ts';

const BLOCKS = 40;

function step(log: LogStore, place: LogCheckCursor | null): Promise<LogCheck> {
  return new Promise((resolve, reject) => {
    log.check(place, (error, checked) => (error === null ? resolve(checked) : reject(error)));
  });
}

/** Returns the position of the first corruption in a complete pass, or null. */
async function pass(log: LogStore): Promise<number | null> {
  let checked = await step(log, null);
  while (checked.next !== null) checked = await step(log, checked.next);
  return checked.corruptAt;
}

/** Blocks of ten entries each. */
async function openedLog(): Promise<{ readonly disk: MemoryDisk; readonly log: LogStore }> {
  const disk = freshDisk();
  const log = await openOn(disk);
  for (let first = 1; first <= BLOCKS * 10; first += 10) {
    await writeToLog(log, append(commands(first, first + 9, 1)));
  }
  return { disk, log };
}

function keyOf(block: number): string {
  return Buffer.from(blockKey(block * 10 + 1)).toString('hex');
}

describe('the periodic check of the log', () => {
  it('finds no corruption after normal writes, a truncation and a compaction', async () => {
    const { log } = await openedLog();
    expect(await pass(log)).toBeNull();
    await writeToLog(log, {
      ...append(commands(385, 390, 2)),
      truncateFrom: 385,
      hardState: { term: 2, votedFor: null },
    });
    expect(await pass(log)).toBeNull();
    log.compact(205, () => {});
    await turn();
    await writeToLog(log, append([]));
    expect(log.baseIndex).toBe(200);
    expect(await pass(log)).toBeNull();
  });

  it.each([0, 17, BLOCKS - 1])('reports block %i if it has a flipped bit or is missing', async (block) => {
    const { disk, log } = await openedLog();
    const key = keyOf(block);
    const record = disk.records.get(key);
    if (record === undefined) throw new Error(`no block ${key}`);
    const value = Uint8Array.from(record.value);
    value[value.length >> 1] = (value[value.length >> 1] ?? 0) ^ 1;
    disk.records.set(key, { ...record, value });
    expect(await pass(log)).toBe(block * 10 + 1);
    disk.records.delete(key);
    expect(await pass(log)).toBe(block * 10 + 1);
  });

  it('reports a flipped bit in an old or the newest record of term and vote', async () => {
    for (const end of [10, 160, BLOCKS * 10]) {
      const { disk, log } = await openedLog();
      const value = disk.records.get(Buffer.from(stateKey(end)).toString('hex'))?.value ?? new Uint8Array(0);
      value[20] = (value[20] ?? 0) ^ 1;
      expect(await pass(log)).toBe(end + 1);
    }
  });

  it.each([0, 1, 15, 16, 17, 32])(
    'reports a corrupt or missing newest record of term and vote in a log of %i blocks',
    async (blocks) => {
      const disk = freshDisk();
      const log = await openOn(disk);
      expect(await pass(log)).toBeNull();
      await writeToLog(log, append([], { hardState: { term: 1, votedFor: null } }));
      for (let index = 1; index <= blocks; index += 1) {
        await writeToLog(log, append(commands(index, index, 1)));
      }
      expect(await pass(log)).toBeNull();
      const key = Buffer.from(stateKey(blocks)).toString('hex');
      const value = disk.records.get(key)?.value ?? new Uint8Array(0);
      value[20] = (value[20] ?? 0) ^ 1;
      expect(await pass(log)).toBe(blocks + 1);
      disk.records.delete(key);
      expect(await pass(log)).toBe(blocks + 1);
    },
  );

  it('proceeds in steps, and starts over if the log was truncated below its position', async () => {
    const { log } = await openedLog();
    const first = await step(log, null);
    expect(first.next?.after.index).toBe(160);
    await writeToLog(log, {
      ...append(commands(95, 99, 2)),
      truncateFrom: 95,
      hardState: { term: 2, votedFor: null },
    });
    const anew = await step(log, first.next);
    expect(anew).toMatchObject({ next: null, corruptAt: null });
    expect(anew.bytes).toBeGreaterThan(0);
  });
});
