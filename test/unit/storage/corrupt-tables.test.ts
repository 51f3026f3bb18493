/** Checks what a start does with corrupt tables of LevelDB, which does not verify them itself. */
import {
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  rmdir,
  stat,
  symlink,
  truncate,
  writeFile,
} from 'node:fs/promises';
import path from 'node:path';
import { Level } from 'level';
import { expect, test } from 'vitest';

import {
  checkNodeCanStart,
  openOfflineDirectory,
} from '../../../src/restore/inspection/offline-directory.ts';
import { openLevelEngine } from '../../../src/storage/disk/level-engine.ts';
import { LOCAL_DISK } from '../../../src/storage/disk/local-disk.ts';
import { findDatabaseCorruption } from '../../../src/storage/level-files/read-database.ts';
import { findTableCorruption, readTable } from '../../../src/storage/level-files/table-file.ts';
import { FIRST_KEY, LAST_KEY } from '../../../src/storage/log/keys.ts';
import type { QuorateError } from '../../../src/wire/errors.ts';
import { openDirectory, openLogIn, temporaryDirectory } from './fixtures.ts';
import { append, commands, writeToLog } from './log-calls.ts';

/**
 * A log of a cluster with this number of nodes. Part of it is in a table with corrupt filters, which no node
 * needs.
 */
async function corruptDirectory(nodes: number): Promise<string> {
  const dir = await temporaryDirectory();
  for (const first of [1, 11]) {
    const { directory, log } = await openLogIn(dir);
    const { incarnation } = directory.identity;
    const voters = ['n1', 'n2', 'n3'].slice(0, nodes).map((id) => ({ id, incarnation }));
    await directory.saveGenesis({ clusterId: 'c'.repeat(32), clusterName: 'orders', voters });
    await writeToLog(log, append(commands(first, first + 9, first)));
    await directory.close();
  }
  const log = path.join(dir, 'log');
  const table = path.join(log, (await readdir(log)).find((name) => name.endsWith('.ldb')) ?? '');
  await writeFile(table, withCorruptFilters(await readFile(table)));
  return dir;
}

/** LevelDB converts earlier writes into a table whenever it is opened again. */
async function logWithTables(count: number): Promise<string> {
  const dir = await temporaryDirectory();
  for (let opened = 0; opened <= count; opened += 1) {
    const { directory, log } = await openLogIn(dir);
    const first = 10 * opened + 1;
    await writeToLog(log, append(commands(first, first + 9, first)));
    await directory.close();
  }
  return path.join(dir, 'log');
}

function withCorruptFilters(table: Uint8Array): Uint8Array {
  for (let at = table.length - 1; at >= 0; at -= 1) {
    const spoilt = Uint8Array.from(table);
    spoilt[at] = (spoilt[at] ?? 0) ^ 1;
    const told = [...readTable(spoilt)].flatMap((part) => (part.kind === 'corrupt' ? [part.what] : []));
    // Except in the footer, which contains the position of the filters.
    if (at < table.length - 48 && told.join() === 'its filters are corrupt') return spoilt;
  }
  throw new Error('the table has no filters');
}

test('every single flipped bit in a LevelDB table file is detected', async () => {
  const log = await logWithTables(1);
  const table = await readFile(
    path.join(log, (await readdir(log)).find((name) => name.endsWith('.ldb')) ?? ''),
  );
  expect(findTableCorruption(table)).toBeNull();
  for (let bit = 0; bit < 8 * table.length; bit += 1) {
    const mask = 1 << (bit % 8);
    table[bit >> 3] = (table[bit >> 3] ?? 0) ^ mask;
    if (findTableCorruption(table) === null) expect.fail(`bit ${bit} of ${8 * table.length} can flip`);
    table[bit >> 3] = (table[bit >> 3] ?? 0) ^ mask;
  }
});

test('the check of LevelDB tables reads the next table without waiting for the current one', async () => {
  const log = await logWithTables(2);
  const bothAsked = Promise.withResolvers<void>();
  let asked = 0;
  const read = async (name: string): Promise<Uint8Array> => {
    if (name.endsWith('.ldb')) {
      asked += 1;
      if (asked === 2) bothAsked.resolve();
      await bothAsked.promise;
    }
    return await readFile(path.join(log, name));
  };
  expect(await findDatabaseCorruption({ names: await readdir(log), read })).toBeNull();
  expect(asked).toBe(2);
});

test('a corrupt table is reported even if reading the next table fails', async () => {
  const log = await logWithTables(2);
  const names = (await readdir(log)).toSorted();
  const [corrupt, unreadable] = names.filter((name) => name.endsWith('.ldb'));
  const read = async (name: string): Promise<Uint8Array> => {
    if (name === unreadable) throw new Error('EIO');
    const content = await readFile(path.join(log, name));
    return name === corrupt ? content.fill(0, 0, 8) : content;
  };
  expect(await findDatabaseCorruption({ names, read })).toMatchObject({ file: corrupt });
});

test('a node of a three-node cluster replaces its data directory if a table is corrupt, and records the reason', async () => {
  const { identity } = await openDirectory(await corruptDirectory(3));
  expect(identity.replaces?.reason).toMatch(
    /cannot be used: log\/\d+\.ldb, at byte \d+: its filters are corrupt$/u,
  );
});

test('a table file that disappears once during the check is not reported as corruption, and the log opens', async () => {
  const dir = await temporaryDirectory();
  for (const first of [1, 11]) {
    const { directory, log } = await openLogIn(dir);
    await writeToLog(log, append(commands(first, first + 9, first)));
    await directory.close();
  }
  const place = LOCAL_DISK.at(dir);
  const read = place.files.read.bind(place.files);
  let isChanging = true;
  place.files.read = (name) => {
    if (!isChanging || !name.endsWith('.ldb')) return read(name);
    isChanging = false;
    return Promise.resolve(null);
  };
  const engine = await place.openLog({ createIfMissing: false });
  expect(isChanging).toBe(false);
  await engine.close();
});

test('a single node with a corrupt table block refuses to start with CORRUPT, and names the file', async () => {
  const dir = await corruptDirectory(1);
  const log = path.join(dir, 'log');
  const table = path.join(log, (await readdir(log)).find((name) => name.endsWith('.ldb')) ?? '');
  const content = await readFile(table);
  content[20] = (content[20] ?? 0) ^ 1;
  await writeFile(table, content);
  const rejection = {
    code: 'CORRUPT',
    message: expect.stringMatching(/log\/\d+\.ldb, at byte 0: a block has a checksum mismatch$/u),
  };
  {
    await using place = await openOfflineDirectory(dir);
    expect(await checkNodeCanStart(place)).toMatchObject({ verdict: 'rejected', error: { code: 'CORRUPT' } });
  }
  await expect(openLogIn(dir)).rejects.toMatchObject(rejection);
});

test('a single node starts with a warning if only the filters of a LevelDB table are corrupt', async () => {
  const dir = await corruptDirectory(1);
  const warning =
    /^log\/\d+\.ldb, at byte \d+: its filters are corrupt; ignored, because filter blocks are not used/u;
  {
    await using place = await openOfflineDirectory(dir);
    expect(await checkNodeCanStart(place)).toEqual({
      verdict: 'repaired',
      how: [expect.stringMatching(warning)],
    });
  }
  const { directory, log } = await openLogIn(dir);
  expect(log.recovered.last.index).toBe(20);
  expect(directory.warnings).toEqual([expect.stringMatching(warning)]);
});

test('if a LevelDB log file is temporarily unreadable, opening fails and no entries are lost', async () => {
  const dir = await temporaryDirectory();
  const { directory, log } = await openLogIn(dir);
  await writeToLog(log, append(commands(1, 9, 1)));
  await directory.close();
  const levelDirectory = path.join(dir, 'log');
  const name = (await readdir(levelDirectory)).find((each) => each.endsWith('.log')) ?? '';
  const there = path.join(levelDirectory, name);
  const aside = path.join(dir, 'aside');
  await rename(there, aside);
  // Permissions do not stop root, but a link to itself does.
  await symlink(there, there);
  await expect(openLogIn(dir)).rejects.toMatchObject({ message: expect.stringContaining('ELOOP') });
  await rename(aside, there);
  expect((await openLogIn(dir)).log.recovered.last.index).toBe(9);
});

test('if LevelDB cannot write while it opens, the error is IO_FAILED and the log opens intact later', async () => {
  const dir = await temporaryDirectory();
  const { directory, log } = await openLogIn(dir);
  await writeToLog(log, append(commands(1, 9, 1)));
  await directory.close();
  // These directories block the table that LevelDB creates from its newest log.
  const inTheWay = ['000004.ldb', '000005.ldb', '000006.ldb'].map((name) => path.join(dir, 'log', name));
  for (const each of inTheWay) await mkdir(each);
  await expect(openLogIn(dir)).rejects.toMatchObject({ code: 'IO_FAILED' });
  for (const each of inTheWay) await rmdir(each);
  expect((await openLogIn(dir)).log.recovered.last.index).toBe(9);
});

test('a start with a truncated MANIFEST keeps the tables that it no longer lists', async () => {
  const dir = await temporaryDirectory();
  const { directory, log } = await openLogIn(dir);
  await writeToLog(log, append(commands(1, 9, 1)));
  await directory.close();
  const level = new Level(path.join(dir, 'log'));
  await level.open();
  const manifest = path.join(level.location, (await readFile(`${level.location}/CURRENT`, 'utf8')).trim());
  const { size } = await stat(manifest);
  // Writes a further table, and appends it to the MANIFEST.
  await level.put('z', 'z');
  await level.compactRange('y', 'y');
  await level.close();
  await truncate(manifest, size);
  const before = await readdir(level.location);
  await expect(openLogIn(dir)).rejects.toMatchObject({ code: 'CORRUPT' });
  expect(await readdir(level.location)).toEqual(before);
});

test('a page of the log fails instead of skipping an unreadable table', async () => {
  const log = await logWithTables(1);
  const engine = await openLevelEngine(log, { createIfMissing: false });
  const oldest = path.join(log, '000005.ldb');
  await rm(oldest);
  await mkdir(oldest);
  await expect(engine.page(FIRST_KEY, LAST_KEY, 1)).rejects.toMatchObject({ code: 'IO_FAILED' });
  await engine.close();
});

test('of several concurrent starts in one process, one opens the whole log', async () => {
  const dir = path.dirname(await logWithTables(1));
  const starts = Array.from({ length: 4 }, () =>
    openLogIn(dir).then(
      ({ log }) => `${log.recovered.last.index} entries`,
      (error: QuorateError) => error.code,
    ),
  );
  expect((await Promise.all(starts)).toSorted()).toEqual([
    '20 entries',
    'DATA_LOCKED',
    'DATA_LOCKED',
    'DATA_LOCKED',
  ]);
});
