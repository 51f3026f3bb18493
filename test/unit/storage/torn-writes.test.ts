/** What a crash leaves of the last record in a preallocated write-ahead log, and what only corruption can. */
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

import type { Entry } from '../../../src/raft/contract/entry.ts';
import { readLogFile, readWalFile } from '../../../src/storage/level-files/log-file.ts';
import { WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import { OfflineDirectory } from '../../../src/storage/offline/offline-directory.ts';
import { newestWal, recordsOf } from '../../support/wal-files.ts';
import { crashCopy, openLogIn, rejection, temporaryDirectory } from './fixtures.ts';
import { append, writeToLog } from './log-calls.ts';

const SECTOR_BYTES = 512;
const BLOCK_BYTES = 32_768;

function entryOf(index: number, bytes: number): Entry {
  return { kind: 'command', index, term: 1, data: randomBytes(bytes).map((byte) => byte | 1) };
}

/** Returns a closed directory whose WAL has one record for each size, and the watermark before the last. */
async function directoryWith(sizes: readonly number[]) {
  const dir = await temporaryDirectory();
  const { directory, log } = await openLogIn(dir);
  let earlierWatermark = Buffer.of();
  for (const [at, bytes] of sizes.entries()) {
    earlierWatermark = await readFile(path.join(dir, WATERMARK_FILE));
    await writeToLog(log, append([entryOf(at + 1, bytes)]));
  }
  await directory.close();
  const wal = await readFile(await newestWal(path.join(dir, 'log')));
  const records = recordsOf(wal);
  const last = records.at(-1) ?? expect.unreachable('the WAL has records');
  expect(wal.length, 'the WAL is preallocated').toBeGreaterThan(last.end);
  return { dir, earlierWatermark, wal, records, last };
}

function kindsOf(wal: Uint8Array): readonly string[] {
  return Array.from(readWalFile(wal), ({ kind }) => kind);
}

/** Returns the offsets of the sectors that overlap [from, to). */
function sectorsOf(from: number, to: number): readonly number[] {
  const first = Math.floor(from / SECTOR_BYTES);
  return Array.from({ length: Math.ceil(to / SECTOR_BYTES) - first }, (_, at) => (first + at) * SECTOR_BYTES);
}

/** Returns a copy in which the sectors are as they were before the write that began at `offset`. */
function withoutSectors(wal: Buffer, offset: number, sectors: readonly number[]): Buffer {
  const copy = Buffer.from(wal);
  for (const sector of sectors) copy.fill(0, Math.max(sector, offset), sector + SECTOR_BYTES);
  return copy;
}

/** Returns the size of a first entry after which the second record begins at `offset`. */
async function sizeThatEndsAt(offset: number): Promise<number> {
  const { last } = await directoryWith([20_000]);
  return 20_000 + offset - last.end;
}

describe.for([
  ['within one block', 20_480 + 100, 1_500],
  ['whose header spans two sectors', 20_480 - 5, 1_500],
  ['that spans two blocks', BLOCK_BYTES - 700, 1_500],
  ['after the padding at the end of a block', BLOCK_BYTES - 3, 1_500],
] as const)('a last record %s', ([, firstEnd, bytes]) => {
  const create = async () => {
    const directory = await directoryWith([await sizeThatEndsAt(firstEnd), bytes]);
    expect(directory.records[0]?.end).toBe(firstEnd);
    return { ...directory, wal: directory.wal.subarray(0, 2 * BLOCK_BYTES) };
  };

  test('is not corrupt, whichever of its sectors a power cut leaves out', async () => {
    const { wal, last } = await create();
    const sectors = sectorsOf(last.offset, last.end);
    for (let subset = 1; subset < 2 ** sectors.length; subset += 1) {
      const missing = sectors.filter((_, at) => (subset >> at) & 1);
      const kinds = kindsOf(withoutSectors(wal, last.offset, missing));
      expect(kinds.join(), missing.join()).toMatch(/^record(?:,torn)?$/u);
    }
  });

  test('is not corrupt, wherever a kill ends it', async () => {
    const { wal, last } = await create();
    for (let cut = last.offset; cut < last.end; cut += cut < last.offset + 16 ? 1 : 13) {
      expect(kindsOf(Buffer.from(wal).fill(0, cut)).join(), `${cut}`).toMatch(/^record(?:,torn)?$/u);
    }
  });

  test('is corrupt after each flipped bit that makes it corrupt in a file without zeros', async () => {
    const { wal, last } = await create();
    for (let at = last.offset; at < last.end; at += at < last.offset + 7 ? 1 : 97) {
      for (let bit = 0; bit < 8; bit += 1) {
        const flipped = Buffer.from(wal);
        flipped.writeUInt8(wal.readUInt8(at) ^ (1 << bit), at);
        if (!readLogFile(flipped.subarray(0, last.end)).some(({ kind }) => kind === 'corrupt')) continue;
        expect(kindsOf(flipped), `byte ${at}, bit ${bit}`).toContain('corrupt');
      }
    }
  });
});

test('a record of several blocks is not corrupt if a power cut leaves out whole blocks or pages', async () => {
  const { wal, last } = await directoryWith([1_000, 3 * BLOCK_BYTES]);
  for (const unit of [4_096, BLOCK_BYTES]) {
    for (let start = 0; start < last.end; start += unit) {
      const missing = sectorsOf(Math.max(start, last.offset), start + unit);
      const kinds = kindsOf(withoutSectors(wal, last.offset, missing));
      expect(kinds.join(), `${start}`).toMatch(/^record(?:,torn)?$/u);
    }
  }
});

test.for([
  ['in the same block', [3_000, 3_000, 3_000]],
  ['in the next block', [3_000, BLOCK_BYTES, 3_000]],
] as const)('a zeroed sector is corruption if a record follows %s', async ([, sizes]) => {
  const { wal, records } = await directoryWith(sizes);
  const { offset, end } = records[1] ?? expect.unreachable('there are three records');
  // A zeroed header ends its block in any log file, so only the watermark can reveal one.
  const withoutHeader = sectorsOf(offset, end).filter((sector) => sector > offset && sector !== BLOCK_BYTES);
  for (const sector of withoutHeader) {
    expect(kindsOf(withoutSectors(wal, offset, [sector])), `${sector}`).toContain('corrupt');
  }
});

async function tornCopy() {
  const { dir, earlierWatermark, wal, last } = await directoryWith([1_000, 1_000, 3_000]);
  const copy = await crashCopy(dir);
  const torn = withoutSectors(wal, last.offset, sectorsOf(last.offset, last.end).slice(2, 3));
  await writeFile(await newestWal(path.join(copy, 'log')), torn);
  return { copy, earlierWatermark };
}

describe('a log whose last batch lacks a sector', () => {
  test('opens without that batch and without a warning', async () => {
    const { copy, earlierWatermark } = await tornCopy();
    await writeFile(path.join(copy, WATERMARK_FILE), earlierWatermark);
    {
      await using offline = await OfflineDirectory.open(copy);
      expect(await offline.findLogCorruption()).toEqual([]);
    }
    const { directory, log } = await openLogIn(copy);
    expect(log.recovered.last.index).toBe(2);
    expect(directory.warnings).toEqual([]);
  });

  test('is rejected if the watermark shows that the batch was durable', async () => {
    const { copy } = await tornCopy();
    expect(await rejection(openLogIn(copy))).toBe('REPAIRING');
  });
});
