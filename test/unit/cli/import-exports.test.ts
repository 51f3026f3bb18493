/** An import deletes and revives nothing by accident, and an export replaces only an earlier version of itself. */
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

import { contents, db, dir, importFile, quorate, store, useImportFixture } from './import-fixture.ts';

useImportFixture();

const HOUR_MS = 3_600_000;
const PRUNE = 'import - --prefix app/ --prune';
const OWN = { prefix: 'app/', clusterId: 'cluster-1' };
const OTHER = { prefix: 'app/', clusterId: 'cluster-2' };

function exportOf(header: object, ...lines: readonly object[]): string {
  const all = [{ format: 'quorate-keys-1', revision: 1, ...header }, ...lines, { end: true }];
  return all.map((line) => `${JSON.stringify(line)}\n`).join('');
}

function hoursAgo(hours: number): string {
  return new Date(Date.now() - hours * HOUR_MS).toISOString();
}

function expiring(name: string, hours: number): object {
  return { key: `app/${name}`, value: 'exported', remainingMs: hours * HOUR_MS };
}

async function hoursLeft(name: string): Promise<number> {
  return Math.round(((await db.get(`app/${name}`))?.remainingMs ?? Number.NaN) / HOUR_MS);
}

describe('emptying a prefix', () => {
  const outside = { key: 'other', value: '1' };
  test.each([
    ['an export of all keys', exportOf({ ...OWN, prefix: '' }, outside), 'no key in the file begins'],
    ['an empty export of all keys', exportOf({ ...OWN, prefix: '' }), 'add --allow-empty'],
    ['an export of another cluster', exportOf(OTHER), 'add --allow-empty'],
    ['an export of 0.4', exportOf({ prefix: 'app/' }), 'add --allow-empty'],
    ['two exports that each match half', exportOf(OTHER) + exportOf({ ...OWN, prefix: 'b/' }), 'would empty'],
    ['only expired keys', exportOf({ ...OTHER, time: hoursAgo(2) }, expiring('a', 1)), 'that are skipped'],
  ])('with %s takes --allow-empty', async (_, input, message) => {
    store.put('app/old', '1');
    expect(await quorate(PRUNE, input)).toMatchObject({ code: 2, err: expect.stringContaining(message) });
    expect(await contents()).toEqual({ old: '1' });
    expect(await quorate(`${PRUNE} --allow-empty`, input)).toMatchObject({ code: 0 });
    expect(await contents('')).toEqual({});
  });

  test('--allow-empty accepts an empty document, but no export of a narrower prefix', async () => {
    store.put('app/old', '1');
    const { err } = await quorate(`${PRUNE} --allow-empty`, exportOf({ ...OWN, prefix: 'app/a/' }));
    expect(err).toContain('only the keys under app/a/');
    expect(await importFile('a.json', '{}', '--prefix app/ --prune --allow-empty')).toMatchObject({
      code: 0,
    });
    expect(await contents()).toEqual({});
  });

  test.each(['env', 'yaml'])('a blank pipe is rejected as %s, also with --allow-empty', async (format) => {
    store.put('app/old', '1');
    for (const input of ['', '\n', '\uFEFF\r\n']) {
      for (const line of ['import -', `${PRUNE} --allow-empty`]) {
        const { code, err } = await quorate(`${line} --format ${format}`, input);
        expect([code, err]).toEqual([2, expect.stringContaining('the input is empty')]);
      }
    }
    expect(await contents()).toEqual({ old: '1' });
  });
});

describe('internal keys', () => {
  test('the output of scan does not revive a finished job or a released lock', async () => {
    const queue = db.queue('mails');
    await queue.push('a');
    await db.put('~lock/no-lock', '1');
    const lock = await db.lock('nightly');
    const { out } = await quorate('scan -o json');
    await lock.release();
    await db.delete({ all: true, includeInternal: true });
    const { code, err } = await quorate('import -', out);
    expect([code, err]).toEqual([0, expect.stringContaining('lock and queue keys skipped')]);
    expect(await contents('~')).toEqual({ 'lock/no-lock': '1' });
  });

  test('they are skipped in other formats too', async () => {
    await importFile('a.json', '{"mails#item/1": "a"}', '--prefix ~queue/');
    await importFile('a.json', '[{"key": "~queue/mails#item/1", "flags": 0, "value": "YQ=="}]', '');
    expect(await contents('~')).toEqual({});
  });
});

describe('TTLs', () => {
  test('an export has its cluster and the current time, also at an earlier revision', async () => {
    const { revision } = await db.put('app/a', '1', { ttlMs: 3 * HOUR_MS });
    store.clusterTimeMs = HOUR_MS;
    store.put('later', '1');
    const startMs = Date.now();
    const { out } = await quorate(`export --revision ${revision}`);
    const [header, line] = out.split('\n', 2).map((each) => JSON.parse(each));
    expect(header).toMatchObject({ clusterId: 'cluster-1', revision });
    expect(Date.parse(header.time)).toBeGreaterThanOrEqual(startMs);
    expect(Math.round(line.remainingMs / HOUR_MS)).toBe(2);
  });

  test('the age of each export in a file is subtracted, and is never below zero', async () => {
    const input =
      exportOf({ ...OTHER, time: hoursAgo(2) }, expiring('old', 5)) +
      exportOf({ ...OTHER, time: hoursAgo(-2) }, expiring('future', 5)) +
      exportOf({ prefix: 'app/' }, expiring('0.4', 5)) +
      exportOf({ ...OWN, time: hoursAgo(1) }, expiring('own', 5)) +
      JSON.stringify(expiring('plain', 5));
    const names = ['old', 'future', '0.4', 'own', 'plain'];
    await quorate('import -', input);
    expect(await Promise.all(names.map(hoursLeft))).toEqual([3, 5, 5, 4, 5]);
    await quorate('import - --preserve-ttls', input);
    expect(await Promise.all(names.map(hoursLeft))).toEqual([5, 5, 5, 5, 5]);
  });

  test('an expired line is counted, and its stored key is neither replaced nor pruned', async () => {
    store.put('app/stored', 'mine');
    store.put('app/old', '1');
    const lines = [expiring('gone', 1), expiring('stored', 1), { key: 'app/new', value: '1' }];
    const { err } = await quorate(PRUNE, exportOf({ ...OTHER, time: hoursAgo(2) }, ...lines));
    expect(err).toContain('expired keys skipped: 2; the export is 2 h');
    expect(await contents()).toEqual({ new: '1', stored: 'mine' });
  });

  test('a line with no time left does not replace its key', async () => {
    store.put('app/a', 'mine');
    const { code } = await quorate('import - --preserve-ttls', JSON.stringify(expiring('a', 0)));
    expect([code, await contents()]).toEqual([0, { a: 'mine' }]);
  });

  test.each([
    ['appears twice', exportOf({ time: hoursAgo(2) }, expiring('a', 1), expiring('a', 5))],
    ['line 1: time must be', exportOf({ time: '2027-01-10T09:30:00' }, expiring('a', 1))],
  ])('rejects a file with "%s"', async (message, input) => {
    expect(await quorate('import -', input)).toMatchObject({
      code: 2,
      err: expect.stringContaining(message),
    });
  });

  test('an undo does not log a user in again, and restores a key that the release gave a TTL', async () => {
    await db.put('app/session', 'ada', { ttlMs: HOUR_MS });
    await db.put('app/kept', 'old', { ttlMs: HOUR_MS });
    const { revision } = await db.put('app/color', 'blue');
    await db.put('app/color', 'red', { ttlMs: HOUR_MS });
    await db.put('app/kept', 'new');
    await db.delete('app/session');
    const { out } = await quorate(`export --prefix app/ --revision ${revision}`);
    expect((await quorate(`${PRUNE} --preserve-ttls`, out)).err).toContain('own export: 2');
    expect(await contents()).toEqual({ color: 'blue', kept: 'new' });
    expect((await db.get('app/color'))?.remainingMs).toBeUndefined();
  });

  test('--prune skips only the TTLs of its own export among several', async () => {
    await quorate(PRUNE, exportOf(OWN, expiring('own', 1)) + exportOf(OTHER, expiring('other', 1)));
    expect(await contents()).toEqual({ other: 'exported' });
  });
});

describe('an export over an earlier file', () => {
  const line = { key: 'app/a', value: 'old' };
  test.each([
    ['--prefix two/', exportOf(OWN, line), 'an export of the prefix app/'],
    ['', exportOf(OWN, line), 'an export of the prefix app/'],
    ['--prefix app/', exportOf({ ...OWN, prefix: '' }, line), 'an export of all keys'],
    ['--prefix app/', exportOf(OTHER, line), 'an export of another cluster'],
    [
      '--prefix app/',
      exportOf(OWN, line) + exportOf({ prefix: 'b/' }, { key: 'b/', value: '' }),
      'prefix b/',
    ],
    ['--prefix two/', exportOf({}, line), 'keys outside the prefix two/'],
    ['--prefix app/', exportOf(OWN, line).slice(0, -5), 'truncated or invalid'],
  ])('with "%s" takes --overwrite for %j', async (flags, old, message) => {
    store.put('app/a', 'new');
    store.put('two/a', 'new');
    const file = path.join(dir, 'keys.jsonl');
    await writeFile(file, old);
    const command = `export ${file} ${flags}`.trim();
    expect(await quorate(command)).toMatchObject({ code: 2, err: expect.stringContaining(message) });
    expect(await readFile(file, 'utf8')).toBe(old);
    expect(await quorate(`${command} --overwrite`)).toMatchObject({ code: 0 });
  });

  test.each([OWN, { prefix: 'app/' }, {}])('replaces an export with the header %j', async (header) => {
    store.put('app/a', 'new');
    const file = path.join(dir, 'keys.jsonl');
    await writeFile(file, exportOf(header, line));
    expect(await quorate(`export ${file} --prefix app/`)).toMatchObject({ code: 0 });
    expect(await readFile(file, 'utf8')).toContain('"value":"new"');
  });
});

test.each(['', ' --if-absent'])('a value as large as a request is exported and imported%s', async (flags) => {
  const maxValueBytes = db.status().limits?.maxRequestBytes ?? 0;
  store.node.script = { ...store.node.script, limits: { maxValueBytes } };
  store.put('app/large', 'x'.repeat(maxValueBytes));
  store.put('app/small', '1');
  const { out } = await quorate('export');
  await db.delete({ prefix: 'app/' });
  expect(await quorate(`import -${flags}`, out)).toMatchObject({ code: 0, out: '2\n' });
  expect((await db.get('app/large'))?.value.length).toBe(maxValueBytes);
});
