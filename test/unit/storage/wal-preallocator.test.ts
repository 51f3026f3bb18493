import { randomBytes } from 'node:crypto';
import { mkdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

import { openLevelEngine } from '../../../src/storage/disk/level-engine.ts';
import { MIN_EXTENSION_BYTES } from '../../../src/storage/disk/wal-preallocator.ts';
import { blockKey, FIRST_KEY, LAST_KEY } from '../../../src/storage/log/keys.ts';
import { newestWal, recordsOf } from '../../support/wal-files.ts';
import { temporaryDirectory } from './fixtures.ts';

const LARGE_BATCH_BYTES = 1.5 * 1024 * 1024;

async function openDatabase() {
  const dir = await temporaryDirectory();
  const engine = await openLevelEngine(dir, { createIfMissing: true });
  onTestFinished(() => engine.close());
  const values: Buffer[] = [];
  async function write(bytes: number): Promise<void> {
    const value = randomBytes(bytes);
    const puts = [{ key: blockKey(values.push(value)), value }];
    await promisify(engine.write.bind(engine))({ deletes: [], puts });
  }
  async function expectEveryValueAfterReopening(): Promise<void> {
    await engine.close();
    const reopened = await openLevelEngine(dir, { createIfMissing: false });
    onTestFinished(() => reopened.close());
    const records = await reopened.range(FIRST_KEY, LAST_KEY, values.length + 1, false);
    expect(records.map(({ value }, at) => values[at]?.equals(value))).toEqual(values.map(() => true));
  }
  return { dir, engine, write, expectEveryValueAfterReopening };
}

async function unusedBytes(dir: string): Promise<number> {
  const wal = await readFile(await newestWal(dir));
  return wal.length - (recordsOf(wal).at(-1)?.end ?? 0);
}

test.for([450, 4_000, 16_500])('few batches of %i bytes change the size of the WAL', async (bytes) => {
  const { dir, write } = await openDatabase();
  const sizes = new Set<number>();
  for (let batches = 0; batches < 200; batches += 1) {
    await write(bytes);
    const { size, blocks } = await stat(await newestWal(dir));
    expect(blocks * 512, 'the file has no hole').toBeGreaterThanOrEqual(size);
    sizes.add(size);
  }
  expect(sizes.size).toBeLessThanOrEqual(10);
  expect(await unusedBytes(dir)).toBeLessThan(Math.max(MIN_EXTENSION_BYTES, 33 * bytes));
});

test('large batches get no zeros, and the small ones after them do again', async () => {
  const { dir, write } = await openDatabase();
  for (let batches = 0; batches < 10; batches += 1) await write(100_000);
  expect(await unusedBytes(dir)).toBe(0);
  for (let batches = 0; batches < 10; batches += 1) await write(450);
  expect(await unusedBytes(dir)).toBeGreaterThan(0);
});

test('small batches, batches of 1.5 MiB and compactions lose no record, and no WAL shrinks', async () => {
  const { dir, engine, write, expectEveryValueAfterReopening } = await openDatabase();
  const sizes = new Map<string, number>();
  for (let batches = 1; batches <= 350; batches += 1) {
    await write(batches % 40 === 0 ? LARGE_BATCH_BYTES : 450);
    const wal = await newestWal(dir);
    const size = (await stat(wal).catch(() => null))?.size ?? Infinity;
    expect(size).toBeGreaterThanOrEqual(sizes.get(wal) ?? 0);
    sizes.set(wal, size);
    // A compaction starts a new WAL on another thread, while the next batch is prepared.
    if (batches % 150 === 0) engine.reclaim(FIRST_KEY, blockKey(1));
  }
  expect(sizes.size).toBeGreaterThan(2);
  await expectEveryValueAfterReopening();
});

test('a batch is written even if the zeros cannot be', async () => {
  const { dir, engine, write } = await openDatabase();
  await mkdir(path.join(dir, '999999.log'));
  await write(450);
  expect(await engine.keys(FIRST_KEY, LAST_KEY, 2)).toEqual([blockKey(1)]);
});
