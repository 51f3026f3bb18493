import { describe, expect, it, vi } from 'vitest';

import { blockKey } from '../../../src/storage/log/keys.ts';
import { openLogIn, rejection, temporaryDirectory } from './fixtures.ts';
import { append, command, commands, nodeId, readEntries, readWholeLog, writeToLog } from './log-calls.ts';
import { turn } from './memory-disk.ts';
import { freshDisk, openOn } from './memory-log.ts';

describe('the durable log', () => {
  it('is empty in a new directory, and knows the genesis membership', async () => {
    const { log } = await openLogIn(await temporaryDirectory());
    expect(log.recovered.last).toEqual({ index: 0, term: 0 });
    expect(log.recovered.hardState).toEqual({ term: 0, votedFor: null });
    expect(log.recovered.memberships).toHaveLength(1);
    expect(log.clusterTimeMs).toBe(0);
  });

  it('returns the same entries, hard state and commit hint after it was closed and opened', async () => {
    const dir = await temporaryDirectory();
    const { directory, log } = await openLogIn(dir);
    await writeToLog(
      log,
      append([{ kind: 'noop', index: 1, term: 3, termId: 0 }, ...commands(2, 50, 3)], { commitHint: 40 }),
    );
    await writeToLog(log, append(commands(51, 60, 5)));
    await directory.close();

    const { log: again } = await openLogIn(dir);
    expect(again.recovered.last).toEqual({ index: 60, term: 5 });
    expect(again.recovered.hardState).toEqual({ term: 5, votedFor: nodeId('n2') });
    expect(again.recovered.terms).toEqual([
      { from: 1, term: 3, id: 0 },
      { from: 51, term: 5, id: 0 },
    ]);
    expect(await readWholeLog(again, 60)).toEqual([
      { kind: 'noop', index: 1, term: 3, termId: 0 },
      ...commands(2, 50, 3),
      ...commands(51, 60, 5),
    ]);
  });

  it('truncates inside a block and continues from there', async () => {
    const dir = await temporaryDirectory();
    const { directory, log } = await openLogIn(dir);
    await writeToLog(log, append(commands(1, 20, 1)));
    await writeToLog(log, append(commands(21, 40, 1)));
    await writeToLog(log, append(commands(15, 16, 2), { truncateFrom: 15 }));
    expect(await readWholeLog(log, 16)).toEqual([...commands(1, 14, 1), ...commands(15, 16, 2)]);
    await directory.close();
    const { log: again } = await openLogIn(dir);
    expect(again.recovered.last).toEqual({ index: 16, term: 2 });
    expect(await readEntries(again, 14, 16)).toEqual([command(14, 1, 'entry 14/1'), ...commands(15, 16, 2)]);
  });

  it('divides a large write into several blocks, and reads across them', async () => {
    const disk = freshDisk();
    const log = await openOn(disk, { maxBlockBytes: 1_000 });
    await writeToLog(log, append(commands(1, 200, 1)));
    expect(disk.records.size).toBeGreaterThan(5);
    expect(await readWholeLog(await openOn(disk), 200)).toEqual(commands(1, 200, 1));
  });

  it('reads each range of entries with a single database request, even if the range spans several large blocks', {
    tags: ['long'],
  }, async () => {
    const disk = freshDisk();
    const log = await openOn(disk);
    const entries = Array.from({ length: 9 }, (_, at) => command(at + 1, 1, 'x'.repeat(50_000)));
    for (const entry of entries) await writeToLog(log, append([entry]));
    await readEntries(log, 1, 1);
    const page = vi.spyOn(disk.engine, 'page');
    expect(await readEntries(log, 2, 9, 200_000)).toEqual(entries.slice(1, 5));
    expect(page).toHaveBeenCalledTimes(1);
    expect(await readEntries(log, 6, 9, 200_000)).toEqual(entries.slice(5, 9));
    expect(page).toHaveBeenCalledTimes(2);
  });

  it('throws on a write that starts before the previous one has completed, or that leaves a gap', async () => {
    const { log } = await openLogIn(await temporaryDirectory());
    const first = writeToLog(log, append(commands(1, 2, 1)));
    expect(() => log.write(append(commands(3, 3, 1)), () => {})).toThrow(
      'writes to the log must not overlap',
    );
    await first;
    expect(() => log.write(append(commands(9, 9, 1)), () => {})).toThrow('must be contiguous with the log');
  });

  it('fails every write after a failed one with the same error, and writes nothing more', async () => {
    const disk = freshDisk();
    const log = await openOn(disk);
    await writeToLog(log, append(commands(1, 2, 1)));
    disk.instant = false;
    const failed = writeToLog(log, append(commands(3, 4, 1)));
    // A second attempt would succeed.
    disk.instant = true;
    disk.complete('batch', new Error('ENOSPC: no space left on device'));
    expect(await rejection(failed)).toBe('IO_FAILED');
    const before = disk.clone();
    expect(await rejection(writeToLog(log, append(commands(3, 4, 1))))).toBe('IO_FAILED');
    await log.close();
    expect(disk.records).toEqual(before.records);
    expect((await openOn(disk)).recovered.last.index).toBe(2);
  });

  it('rejects a block that was corrupted after the log was opened', async () => {
    const disk = freshDisk();
    const log = await openOn(disk);
    await writeToLog(log, append(commands(1, 9, 1)));
    const value = disk.records.get(Buffer.from(blockKey(1)).toString('hex'))?.value ?? new Uint8Array();
    value[100] = (value[100] ?? 0) ^ 1;
    expect(await rejection(readEntries(log, 4, 5))).toBe('CORRUPT');
  });

  it('cuts short a read that runs during a truncation, and later reads return no truncated entries', async () => {
    const disk = freshDisk();
    const log = await openOn(disk);
    await writeToLog(log, append(commands(1, 5, 1)));
    await writeToLog(log, append(commands(6, 9, 1)));
    disk.instant = false;
    const cut = writeToLog(log, append([], { truncateFrom: 6 }));
    while (!disk.complete('file')) await turn();
    const overtaken = readEntries(log, 4, 9);
    disk.complete('batch');
    await cut;
    expect(await overtaken).toEqual(commands(4, 5, 1));
    expect(await readEntries(log, 8, 9)).toEqual([]);
  });

  it('returns no entries for a read of a range whose truncation is on disk but not yet confirmed', async () => {
    const disk = freshDisk();
    const log = await openOn(disk);
    for (const first of [1, 6, 11]) await writeToLog(log, append(commands(first, first + 4, 1)));
    const reading: Promise<unknown>[] = [];
    const write = disk.engine.write.bind(disk.engine);
    disk.engine.write = (batch, done) => {
      write(batch, done);
      reading.push(readEntries(log, 12, 13));
    };
    await writeToLog(log, append([], { truncateFrom: 6 }));
    expect(await Promise.all(reading)).toEqual([[]]);
  });

  it('never combines entries from before and after a truncation in one response', async () => {
    const disk = freshDisk();
    const log = await openOn(disk);
    await writeToLog(log, append(commands(1, 5, 1)));
    await writeToLog(log, append(commands(6, 9, 1)));
    disk.instant = false;
    const rewritten = writeToLog(log, append(commands(4, 9, 2), { truncateFrom: 4 }));
    while (!disk.complete('file')) await turn();
    const overtaken = readEntries(log, 4, 9);
    disk.complete('batch');
    await rewritten;
    expect(await overtaken).toEqual(commands(4, 5, 1));
    expect(await readEntries(log, 4, 9)).toEqual(commands(4, 9, 2));
  });
});
