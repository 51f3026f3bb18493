import { describe, expect, it } from 'vitest';

import { writeChecksumHeader } from '../../../src/storage/contract/checksum-header.ts';
import { chainStart } from '../../../src/storage/contract/hash-chain.ts';
import { blockKey, stateKey } from '../../../src/storage/log/keys.ts';
import { decodeState, encodeState } from '../../../src/storage/log/state-record.ts';
import {
  decodeWatermarkFile,
  initialWatermarkFile,
  SLOT_BYTES,
  WATERMARK_FILE,
} from '../../../src/storage/log/watermark-slots.ts';
import { encodeEnvelope } from '../../../src/wire/log/envelope.ts';
import { rejection } from './fixtures.ts';
import { append, commands, readWholeLog, writeToLog } from './log-calls.ts';
import type { MemoryDisk } from './memory-disk.ts';
import { freshDisk, INCARNATION, openOn } from './memory-log.ts';

/**
 * Returns a log with the blocks 1 to 10, 11 to 20 and 21 to 30, all durable. If it was closed, the watermark
 * is at
 * 30. Otherwise nothing happened after each batch, and the watermark is at 20.
 */
async function threeBlocks({ closed }: { readonly closed: boolean }): Promise<MemoryDisk> {
  const disk = freshDisk();
  const log = await openOn(disk);
  for (const first of [1, 11, 21]) await writeToLog(log, append(commands(first, first + 9, 1)));
  if (closed) await log.close();
  return disk.clone();
}

function recordAt(disk: MemoryDisk, key: Uint8Array): Uint8Array {
  const record = disk.records.get(Buffer.from(key).toString('hex'));
  if (record === undefined) throw new Error('no such record');
  return record.value;
}

function corruption(disk: MemoryDisk, key: Uint8Array): void {
  const value = Uint8Array.from(recordAt(disk, key));
  value[20] = (value[20] ?? 0) ^ 1;
  disk.put(key, value);
}

/** Changes the version of a record to an unknown one, with a valid checksum. */
function reseal(record: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(record);
  writeChecksumHeader(copy, 9);
  return copy;
}

function envelopeAt(clusterTimeMs: number): Uint8Array {
  return encodeEnvelope(clusterTimeMs, []);
}

describe('opening a log', () => {
  it('accepts an intact log after a clean close or a crash, and moves the watermark to its end', async () => {
    for (const closed of [true, false]) {
      const disk = await threeBlocks({ closed });
      const log = await openOn(disk);
      expect(await readWholeLog(log, log.recovered.last.index)).toEqual(commands(1, 30, 1));
      const slots = decodeWatermarkFile(disk.files.get(WATERMARK_FILE) ?? new Uint8Array());
      expect(slots.newest?.end.index).toBe(30);
    }
  });

  it('rejects a log with a corrupt block as CORRUPT, even if it is the last block', async () => {
    for (const closed of [true, false]) {
      for (const first of [1, 11, 21]) {
        const disk = await threeBlocks({ closed });
        corruption(disk, blockKey(first));
        expect(await rejection(openOn(disk))).toBe('CORRUPT');
      }
    }
  });

  it('reports a missing block as data loss', async () => {
    for (const closed of [true, false]) {
      for (const first of [1, 11, 21]) {
        const disk = await threeBlocks({ closed });
        disk.delete(blockKey(first));
        expect(await rejection(openOn(disk))).toBe('REPAIRING');
      }
    }
  });

  it('rejects an otherwise valid log that ends before the point that the watermark file records as durable', async () => {
    const disk = await threeBlocks({ closed: true });
    disk.delete(blockKey(21));
    disk.delete(stateKey(30));
    expect(await rejection(openOn(disk))).toBe('REPAIRING');
  });

  it('rejects a log that has lost its last write, even if that write held only a term and vote', async () => {
    const disk = freshDisk();
    const log = await openOn(disk);
    await writeToLog(log, append(commands(1, 10, 1)));
    const before = recordAt(disk, stateKey(10));
    await writeToLog(log, append([], { hardState: { term: 9, votedFor: null } }));
    await log.close();
    disk.put(stateKey(10), before);
    expect(await rejection(openOn(disk))).toBe('REPAIRING');
  });

  it('rejects a log whose state record (term and vote) is missing or corrupt', async () => {
    const missing = await threeBlocks({ closed: true });
    missing.delete(stateKey(30));
    expect(await rejection(openOn(missing))).toBe('REPAIRING');
    const broken = await threeBlocks({ closed: true });
    corruption(broken, stateKey(30));
    expect(await rejection(openOn(broken))).toBe('CORRUPT');
  });

  it('rejects a log that has blocks but no state record, even if the watermark records no writes', async () => {
    const disk = await threeBlocks({ closed: true });
    for (const end of [10, 20, 30]) disk.delete(stateKey(end));
    disk.files.set(WATERMARK_FILE, initialWatermarkFile(chainStart(INCARNATION)));
    expect(await rejection(openOn(disk))).toBe('REPAIRING');
  });

  it('rejects a missing or empty watermark file', async () => {
    const missing = await threeBlocks({ closed: true });
    missing.files.delete(WATERMARK_FILE);
    expect(await rejection(openOn(missing))).toBe('REPAIRING');
    const blank = await threeBlocks({ closed: true });
    blank.files.set(WATERMARK_FILE, new Uint8Array(2 * SLOT_BYTES));
    expect(await rejection(openOn(blank))).toBe('REPAIRING');
  });

  it('rejects a valid block that has the right indexes but comes from a different log', async () => {
    const other = freshDisk();
    const log = await openOn(other);
    await writeToLog(log, append(commands(1, 9, 1)));
    await writeToLog(log, append(commands(10, 10, 1)));
    await writeToLog(log, append(commands(11, 20, 1)));
    const disk = await threeBlocks({ closed: true });
    disk.put(blockKey(11), recordAt(other, blockKey(11)));
    expect(await rejection(openOn(disk))).toBe('CORRUPT');
  });

  it('rejects the whole log of another directory', async () => {
    const disk = await threeBlocks({ closed: true });
    disk.files.set(WATERMARK_FILE, initialWatermarkFile(chainStart('f'.repeat(32))));
    expect(await rejection(openOn(disk))).toBe('CORRUPT');
  });

  it('rejects a valid block under a wrong key, lower or higher', async () => {
    for (const key of [9, 12]) {
      const disk = await threeBlocks({ closed: true });
      disk.put(blockKey(key), recordAt(disk, blockKey(11)));
      disk.delete(blockKey(11));
      expect(await rejection(openOn(disk))).toBe('CORRUPT');
    }
  });

  it('rejects a log whose stored term is lower than the term of its last entry', async () => {
    const disk = await threeBlocks({ closed: true });
    const found = decodeState(recordAt(disk, stateKey(30)));
    if (found.kind !== 'valid') throw new Error('not a state record');
    disk.put(stateKey(30), encodeState({ ...found.state, hardState: { term: 0, votedFor: null } }));
    expect(await rejection(openOn(disk))).toBe('CORRUPT');
  });

  it('rejects a log whose last block has no state record, because a vote may have been lost with it', async () => {
    const disk = await threeBlocks({ closed: false });
    disk.delete(stateKey(30));
    expect(await rejection(openOn(disk))).toBe('REPAIRING');
  });

  it('rejects a log in which an older state record is stored under the key of the newest one', async () => {
    const disk = await threeBlocks({ closed: false });
    disk.put(stateKey(30), recordAt(disk, stateKey(20)));
    expect(await rejection(openOn(disk))).toBe('CORRUPT');
  });

  it('rejects a log in which truncated entries are back although a later vote was stored', async () => {
    const disk = await threeBlocks({ closed: false });
    const other = disk.clone();
    const log = await openOn(other);
    await writeToLog(log, append([], { truncateFrom: 21 }));
    await writeToLog(log, append([], { hardState: { term: 9, votedFor: null } }));
    disk.put(stateKey(20), recordAt(other, stateKey(20)));
    await expect(openOn(disk)).rejects.toThrow('the removed entries reappeared');
  });

  it('rejects a log in which a truncation was lost but a later append was stored', async () => {
    const disk = await threeBlocks({ closed: false });
    const other = disk.clone();
    const log = await openOn(other);
    await writeToLog(log, append(commands(21, 22, 2), { truncateFrom: 21 }));
    await writeToLog(log, append(commands(23, 24, 2)));
    for (const key of [blockKey(23), stateKey(24)]) disk.put(key, recordAt(other, key));
    expect(await rejection(openOn(disk))).toBe('CORRUPT');
  });

  it('reports FORMAT_UNSUPPORTED for an unknown format in a block, a state record or the watermark', async () => {
    for (const key of [blockKey(1), blockKey(21), stateKey(30)]) {
      const disk = await threeBlocks({ closed: true });
      disk.put(key, reseal(recordAt(disk, key)));
      expect(await rejection(openOn(disk))).toBe('FORMAT_UNSUPPORTED');
    }
    const disk = await threeBlocks({ closed: true });
    const slots = disk.files.get(WATERMARK_FILE) ?? new Uint8Array();
    disk.overwriteNow(WATERMARK_FILE, 0, reseal(slots.subarray(0, SLOT_BYTES)));
    expect(await rejection(openOn(disk))).toBe('FORMAT_UNSUPPORTED');
  });

  it('lowers a stored commit index to the last entry, and restores the highest cluster time of the entries', async () => {
    const disk = freshDisk();
    const log = await openOn(disk);
    await writeToLog(
      log,
      append(
        [
          { kind: 'command', index: 1, term: 1, data: envelopeAt(77_000) },
          { kind: 'command', index: 2, term: 1, data: envelopeAt(76_000) },
        ],
        { commitHint: 99 },
      ),
    );
    const again = await openOn(disk);
    expect(again.recovered.commitHint).toBe(2);
    expect(again.clusterTimeMs).toBe(77_000);
  });
});
