import { mkdir, readdir, rm, truncate } from 'node:fs/promises';
import path from 'node:path';
import { Level } from 'level';
import { describe, expect, it, vi } from 'vitest';

import { type LevelEngine, openLevelEngine } from '../../../src/storage/disk/level-engine.ts';
import { openLogIn, rejection, temporaryDirectory } from './fixtures.ts';
import { append, commands, nodeId, writeToLog } from './log-calls.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/**
 * The second opening moves the record from LevelDB's log to a table, which the third one has not read yet.
 */
async function engineWithTable(): Promise<{ engine: LevelEngine; tables: readonly string[] }> {
  const dir = await temporaryDirectory();
  const first = await openLevelEngine(dir, { createIfMissing: true });
  await new Promise<void>((resolve, reject) => {
    const done = (error: Error | null): void => (error === null ? resolve() : reject(error));
    first.write({ deletes: [], puts: [{ key: bytes('k'), value: bytes('v') }] }, done);
  });
  await first.close();
  await (await openLevelEngine(dir, { createIfMissing: false })).close();
  const engine = await openLevelEngine(dir, { createIfMissing: false });
  const tables = (await readdir(dir)).filter((name) => name.endsWith('.ldb'));
  expect(tables).not.toEqual([]);
  return { engine, tables: tables.map((name) => path.join(dir, name)) };
}

async function read(engine: LevelEngine): Promise<unknown> {
  return await engine.range(bytes('a'), bytes('z'), 10, false);
}

describe('a read from LevelDB', () => {
  it.each([
    ['gone', (table: string) => rm(table)],
    ['cut', (table: string) => truncate(table, 60)],
  ])('fails with CORRUPT if a table file is %s', async (_, corruption) => {
    const { engine, tables } = await engineWithTable();
    for (const table of tables) await corruption(table);
    expect(await rejection(read(engine))).toBe('CORRUPT');
    await engine.close();
  });

  it('fails with IO_FAILED, not CORRUPT, if a table file exists but cannot be read', async () => {
    const { engine, tables } = await engineWithTable();
    for (const table of tables) {
      await rm(table);
      await mkdir(table);
    }
    expect(await rejection(read(engine))).toBe('IO_FAILED');
    await engine.close();
  });
});

it('a write to a closed LevelDB database fails, and does not crash the process', async () => {
  const engine = await openLevelEngine(await temporaryDirectory(), { createIfMissing: true });
  await engine.close();
  const error = await new Promise((resolve) => {
    engine.write({ deletes: [], puts: [{ key: bytes('k'), value: bytes('v') }] }, resolve);
  });
  expect(error).toMatchObject({ code: 'LEVEL_DATABASE_NOT_OPEN' });
});

it.each([
  ['entries', append(commands(4, 5, 1))],
  ['only a term', append([], { hardState: { term: 2, votedFor: null } })],
  ['only a vote', append([], { hardState: { term: 2, votedFor: nodeId('n3') } })],
  ['a truncation', append(commands(2, 2, 2), { truncateFrom: 2 })],
])('a log write with %s is synced', async (_, write) => {
  const { log } = await openLogIn(await temporaryDirectory());
  await writeToLog(log, append(commands(1, 3, 1), { seq: write.seq - 1 }));
  const batch = vi.spyOn(Level.prototype, 'batch');
  await writeToLog(log, write);
  expect(batch).toHaveBeenCalledExactlyOnceWith(expect.any(Array), { sync: true });
});
