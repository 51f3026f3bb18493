/** A small data directory, and copies with all kinds of corruption to its files. */
import { createHash } from 'node:crypto';
import { readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { usedBytes } from '../../support/wal-files.ts';
import { crashCopy, openLogIn, temporaryDirectory } from '../../unit/storage/fixtures.ts';
import { append, commands, writeToLog } from '../../unit/storage/log-calls.ts';

export const LAST = 60;
const POSITIONS = 16;

/**
 * Creates a directory whose data is partly in a table file and partly in LevelDB's own log. It is closed, so
 * the watermark is at the end.
 */
export async function closedDirectory(): Promise<string> {
  const dir = await temporaryDirectory();
  for (const first of [1, 31]) {
    const { directory, log } = await openLogIn(dir);
    for (let at = first; at < first + 30; at += 10) await writeToLog(log, append(commands(at, at + 9, at)));
    await directory.close();
  }
  return dir;
}

export type Corruption = (file: string) => Promise<void>;

export const CORRUPTIONS: Readonly<Record<string, readonly Corruption[]>> = {
  'a flipped bit': Array.from({ length: POSITIONS }, (_, i) => async (file: string) => {
    const bytes = await readFile(file);
    const at = Math.floor((usedBytes(file, bytes) * i) / POSITIONS);
    bytes[at] = (bytes[at] ?? 0) ^ (1 << (i % 8));
    await writeFile(file, bytes);
  }),
  'a cut tail': [1, 10, 100, 1_000].map((bytes) => async (file: string) => {
    await truncate(file, Math.max(0, usedBytes(file, await readFile(file)) - bytes));
  }),
  'a zeroed tail': [
    async (file) => {
      const bytes = await readFile(file);
      await writeFile(file, bytes.fill(0, usedBytes(file, bytes) >> 1));
    },
  ],
  'a deletion': [(file) => rm(file)],
};

/** Returns a copy for each kind of corruption to each file, except LevelDB's lock file and its info log. */
export async function* corruptCopies(
  dir: string,
  corruptions: readonly Corruption[],
): AsyncGenerator<{ readonly copy: string; readonly file: string }> {
  const names = await readdir(dir, { recursive: true, withFileTypes: true });
  for (const each of names.filter((name) => name.isFile() && !name.name.startsWith('LO'))) {
    const file = path.relative(dir, path.join(each.parentPath, each.name));
    for (const corruption of corruptions) {
      const copy = await crashCopy(dir);
      await corruption(path.join(copy, file));
      yield { copy, file };
    }
  }
}

/** Returns the content and the times of every file and directory. */
export async function fingerprint(dir: string): Promise<readonly string[]> {
  const names = (await readdir(dir, { recursive: true })).toSorted();
  return await Promise.all(
    names.map(async (name) => {
      const file = path.join(dir, name);
      const { mtimeMs, ctimeMs, size, mode } = await stat(file);
      const bytes = (await stat(file)).isFile() ? await readFile(file) : '';
      return [name, mtimeMs, ctimeMs, size, mode, createHash('sha256').update(bytes).digest('hex')].join(' ');
    }),
  );
}
