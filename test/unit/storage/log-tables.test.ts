/** Checks how LevelDB handles a log. Its info file LOG contains what it has compacted. */
import { randomBytes } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';

import type { Entry } from '../../../src/raft/contract/entry.ts';
import { openLogIn, temporaryDirectory } from './fixtures.ts';
import { append, writeToLog } from './log-calls.ts';

const MIB = 1024 * 1024;
/** Each write has this number of entries, 1 MiB in total. */
const ENTRIES = 16;

function entriesFrom(first: number): readonly Entry[] {
  return Array.from({ length: ENTRIES }, (_, at) => ({
    kind: 'command',
    index: first + at,
    term: 1,
    data: randomBytes(MIB / ENTRIES),
  }));
}

async function merges(dir: string): Promise<readonly string[]> {
  const told = await readFile(path.join(dir, 'LOG'), 'utf8');
  return told.split('\n').filter((line) => line.includes('Compacting'));
}

async function bytesIn(dir: string): Promise<number> {
  const names = await readdir(dir);
  const found = await Promise.all(names.map((name) => stat(path.join(dir, name)).catch(() => null)));
  // LevelDB can convert a log into a table and remove it at any time. In that case, count the files again.
  if (found.includes(null)) return await bytesIn(dir);
  return found.reduce((sum, file) => sum + (file?.size ?? 0), 0);
}

it('LevelDB never merges the tables of a growing log, and log compaction releases their disk space', async () => {
  const dir = await temporaryDirectory();
  const { directory, log } = await openLogIn(dir);
  const tables = path.join(dir, 'log');
  const last = 30 * ENTRIES;
  for (let first = 1; first <= last; first += ENTRIES) await writeToLog(log, append(entriesFrom(first)));
  expect(await bytesIn(tables)).toBeGreaterThan(30 * MIB);
  expect(await merges(tables)).toEqual([]);

  log.compact(last, () => {});
  while (log.baseIndex < last) await writeToLog(log, append([]));
  await directory.close();
  expect(await bytesIn(tables)).toBeLessThan(MIB);
});
