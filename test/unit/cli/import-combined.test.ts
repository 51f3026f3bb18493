/** `quorate import` with options and inputs that affect each other. */
import { mkdir, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { contents, db, dir, importFile, quorate, useImportFixture } from './import-fixture.ts';

useImportFixture();

const PRUNE = '--prefix app/ --prune';

function etcdExport(...kvs: readonly { key: string; value?: string; lease?: number }[]): string {
  const encoded = kvs.map((kv) => ({ ...kv, key: btoa(kv.key), value: kv.value && btoa(kv.value) }));
  return JSON.stringify({ header: { cluster_id: 1 }, kvs: encoded, count: kvs.length });
}

async function diff(value: string): Promise<string> {
  return (await importFile('a.yaml', `a: ${value}`, '--prefix app/ --dry-run --diff')).out;
}

test('--allow-empty for the empty values of etcd does not also empty the prefix', async () => {
  await db.put('app/a', '1');
  const { err } = await importFile('e.json', etcdExport({ key: 'staging/a' }), `${PRUNE} --allow-empty`);
  expect(err).toContain('no key in the file begins with app/');
  expect(await contents()).toEqual({ a: '1' });
});

test('a key with a lease in an export of etcd is neither written nor pruned', async () => {
  await db.put('app/leased', 'stored');
  await importFile(
    'e.json',
    etcdExport({ key: 'app/a', value: '1' }, { key: 'app/leased', value: '2', lease: 7 }),
    PRUNE,
  );
  expect(await contents()).toEqual({ a: '1', leased: 'stored' });
});

test('--documents leaves the single documents of a directory whole', async () => {
  const release = path.join(dir, 'release');
  await mkdir(release);
  await writeFile(path.join(release, 'several.yaml'), 'a: 1\n---\na: 2\n');
  await writeFile(path.join(release, 'single.yaml'), 'b: 3\n');
  await quorate(`import ${release} --prefix app/ --documents 1,2`);
  expect(await contents()).toEqual({ 'several/a': '2', 'single/b': '3' });
});

test('the output of scan is as old as its file', async () => {
  await db.put('app/token', 'x', { ttlMs: 60_000 });
  const file = path.join(dir, 'all.jsonl');
  await writeFile(file, (await quorate('scan -o json')).out);
  await db.delete('app/token');
  await utimes(file, new Date(), new Date(Date.now() - 120_000));
  expect((await quorate(`import ${file}`)).err).toContain('expired keys skipped: 1');
  expect(await contents()).toEqual({});
});

test('quotes around a delimiter within a CSV cell do not cut its value', async () => {
  const { err } = await importFile('a.csv', 'key,value,note\nk,<a href="1,2">\n');
  expect(err).toContain('line 2: a quote is misplaced');
});

test('an import that writes nothing says so beside the revision, which an undo would use', async () => {
  expect((await importFile('a.yaml', 'a: 1')).err).toMatch(/\(revision \d+\)/u);
  expect((await importFile('a.yaml', 'a: 1')).err).toContain('nothing written');
});

test('--diff shows the differences of a long value, or says that it may hide some', async () => {
  const padding = 'x'.repeat(3_000);
  await db.put('app/a', `${padding}1${'y'.repeat(1_500)}200${padding}`);
  expect(await diff(`${padding}2${'y'.repeat(1_500)}777${padding}`)).toMatch(/x1y+200x.*x2y+777x/u);
  expect(await diff(`${padding}2${padding}777${padding}`)).toContain('differences may be hidden');
});
