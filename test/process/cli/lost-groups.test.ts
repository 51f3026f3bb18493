/**
 * `export --lost` and `import` re-apply lost revisions in atomic groups.
 * @module-tag long
 */
import { readFile, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import type { Db } from '../../../src/client/index.ts';
import { waitFor } from '../../support/harness/wait-for.mjs';
import { caughtUp } from '../../support/agreement.ts';
import { type Cluster, startCluster } from '../../support/cluster.ts';
import { quorate, Running } from './cli-process.ts';

const HOUR_MS = 3_600_000;
const PATIENT = { timeoutMs: 30_000 };

/** Commits `write` on n1 and n2 only, recovers the cluster from n3, and restarts n1. */
async function loseWrites(cluster: Cluster, db: Db, write: () => Promise<unknown>) {
  const [n1, n2, n3] = [cluster.node('n1'), cluster.node('n2'), cluster.node('n3')];
  const run = (...args: string[]) => quorate([...args, '--endpoints', n3.client, '-o', 'json']);
  await caughtUp(cluster);
  await n3.kill9();
  await db.get('any', PATIENT);
  await write();
  await Promise.all([n1.kill9(), n2.kill9()]);
  n3.launch();
  await waitFor('n3 serves', async () => ((await n3.status()).phase === 'serving' ? true : undefined));
  expect(await run('recover', '--accept-loss')).toMatchObject({ code: 0 });
  n1.launch();
  await waitFor('n1 has moved its data', async () => (await n1.status()).retainedDirectories[0]);
  await db.get('any', PATIENT);
  const file = path.join(cluster.backend.dir, 'lost.jsonl');
  return {
    file,
    run,
    exportLost: (...flags: string[]) =>
      run('export', file, '--lost', path.join(n1.dataDir, 'lost'), ...flags),
    report: () => readFile(`${file}.conflicts`, 'utf8'),
  };
}

function putAll(db: Db, values: Record<string, string>): Promise<unknown> {
  return db.txn({ do: Object.entries(values).map(([put, value]) => ({ put, value })) });
}

async function valuesOf(db: Db, ...keys: string[]): Promise<(string | null)[]> {
  return (await db.getMany(keys)).map((entry) => entry?.text() ?? null);
}

async function payloadsOf(db: Db, queue: string): Promise<string[]> {
  const payloads = [];
  for await (const job of db.queue(queue).list()) payloads.push(job.entry.text());
  return payloads;
}

test('orders return with their jobs, and a conflicting transfer is not applied in part', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  await putAll(db, { alice: '100', bob: '100' });
  const orders = Array.from({ length: 20 }, (_, at) => `order/${at}`);
  const { file, run, exportLost, report } = await loseWrites(cluster, db, async () => {
    for (const order of orders)
      await db.txn({
        do: [
          { put: order, value: '' },
          { push: db.queue('ship'), value: order },
        ],
      });
    await putAll(db, { alice: '70', bob: '130' });
  });
  await db.put('alice', '100');
  await db.queue('ship').push('new');

  const conflict = { code: 4, err: expect.stringContaining('read dependencies are unknown') };
  expect.soft(await exportLost()).toMatchObject(conflict);
  for (const applied of [20, 0]) {
    const imported = await run('import', file);
    expect.soft(await valuesOf(db, 'alice', 'bob')).toEqual(['100', '100']);
    expect(await payloadsOf(db, 'ship')).toEqual(['new', ...orders]);
    expect(await db.count({ prefix: 'order/' })).toBe(20);
    expect(imported).toMatchObject(conflict);
    expect(JSON.parse(imported.out)).toMatchObject({ applied, skipped: 20 - applied, conflicts: 1 });
    expect(await report()).toMatch(/"alice","value":"70".*"bob","value":"130"/u);
  }
});

test('groups are transitive, include deletes, and are checked again by the import', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  await putAll(db, { 'range/1': '', 'range/2': '', 'kept/1': '', 'kept/2': '', count: '5', c: 'old' });
  const { file, run, exportLost, report } = await loseWrites(cluster, db, async () => {
    await putAll(db, { a: '', link: '' });
    await putAll(db, { b: '', c: '' });
    await db.txn({ do: [{ delete: 'link' }, { put: 'b', value: '' }] });
    for (const prefix of ['range/', 'kept/']) await db.delete({ prefix });
    await putAll(db, { transient: '', partner: '' });
    await db.increment('count');
    await db.put(Uint8Array.of(0xff), Uint8Array.of(0x80), { lease: await db.lease({ ttlMs: 600_000 }) });
    await putAll(db, { 'fenced/1': '', unfenced: '' });
    for (let at = 0; at < 130; at += 1) await putAll(db, { [`many/${at}`]: '', hot: '' });
    for (const key of ['big/1', 'big/2']) await putAll(db, { [key]: 'x'.repeat(1e6), big: '' });
  });
  expect(JSON.parse((await exportLost()).out)).toMatchObject({ conflicts: 2 });
  await putAll(db, { c: 'new', 'kept/1': 'new', transient: '', count: '6' });
  await db.txn({ do: [{ delete: 'transient' }, { put: 'c', value: 'old' }] });
  await db.fences.set('fenced/', { lock: 'writer' });

  expect(await run('import', file, '--if-absent')).toMatchObject({ code: 2 });
  expect(JSON.parse((await run('import', file)).out)).toMatchObject({ applied: 2, skipped: 0, conflicts: 7 });
  const keys = [];
  for await (const { key } of db.scan({ start: 'a', end: '~' })) keys.push(key);
  expect(keys).toEqual(['c', 'count', 'kept/1', 'kept/2']);
  expect((await db.get(Uint8Array.of(0xff)))?.remainingMs).toBeGreaterThan(0);
  for (const key of ['a', 'kept/2', 'partner', 'count', 'unfenced', 'many/129', 'big/2'])
    expect((await report()).includes(`"${key}"`), key).toBe(true);
});

test('jobs keep their options, completed jobs stay completed, and an interrupted import duplicates none', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  const mails = db.queue('mails');
  await mails.push('completed later');
  const bulk = Array.from({ length: 300 }, (_, at) => String(at));
  const { file, run, exportLost, report } = await loseWrites(cluster, db, async () => {
    await (await mails.take()).done();
    await mails.push('completed', { dedupId: 'completed' });
    await (await mails.take()).done();
    await mails.push('dead');
    await (await mails.take()).fail('bad', { retry: false });
    await mails.push('running');
    await mails.take();
    await mails.push('delayed', { delayMs: HOUR_MS, type: 'reminder', dedupId: 'delayed' });
    await mails.push('retried', { dedupId: 'retried' });
    for (const value of bulk) await db.queue('bulk').push(value);
  });
  await mails.push('retried', { dedupId: 'retried' });
  await exportLost();
  {
    // The import is killed at the end of this block.
    await using _ = new Running(['import', file, '--endpoints', cluster.node('n3').client]);
    await (await db.queue('bulk').take(PATIENT)).done();
  }
  for (const { out } of await Promise.all([run('import', file), run('import', file)]))
    expect(JSON.parse(out)).toMatchObject({ conflicts: 2 });

  expect(await payloadsOf(db, 'bulk')).toEqual(bulk.slice(1));
  expect(await payloadsOf(db, 'mails')).toEqual(['retried', 'running']);
  expect(await mails.counts()).toEqual({ waiting: 2, delayed: 1, running: 0, dead: 0 });
  expect(await mails.push('', { dedupId: 'completed' })).toMatchObject({ isDuplicate: true });
  const delayed = await mails.get((await mails.push('', { dedupId: 'delayed' })).id);
  expect(delayed).toMatchObject({ status: 'delayed', type: 'reminder' });
  expect(await report()).toContain('dead-letter');
});

test('a job past its deduplication window is imported only once', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  const mails = db.queue('mails');
  const dedupKey = '~queue/mails#dedup/a';
  const { file, run, exportLost } = await loseWrites(cluster, db, async () => {
    await mails.push('a', { dedupId: 'a', dedupMs: 0 });
    await waitFor('the window has expired', async () =>
      (await db.get(dedupKey))?.remainingMs === undefined ? true : undefined,
    );
  });
  await exportLost();
  expect(JSON.parse((await run('import', file)).out)).toMatchObject({ applied: 1 });
  await (await mails.take()).done();
  await waitFor('the dedupId is released', async () => ((await db.get(dedupKey)) ? undefined : true));
  expect(JSON.parse((await run('import', file)).out)).toMatchObject({ applied: 0, skipped: 1 });

  // Another node's export can have the job in a different group.
  await exportLost();
  await writeFile(file, (await readFile(file, 'utf8')).replace('"group":"', '"group":"other'));
  expect(JSON.parse((await run('import', file)).out)).toMatchObject({ applied: 0, conflicts: 1 });
  await db.compact((await db.put('later', '')).revision);
  expect(JSON.parse((await run('import', file)).out)).toMatchObject({ applied: 0, conflicts: 1 });
});

test('jobs that complete together and keys that expire together do not merge their groups', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  const ship = db.queue('ship');
  const { file, run, exportLost } = await loseWrites(cluster, db, async () => {
    const order = (at: number) =>
      db.txn({
        do: [
          { put: `order/${at}`, value: '' },
          { put: `hold/${at}`, value: '', ttlMs: 1 },
          { push: ship, value: '' },
        ],
      });
    await Promise.all(Array.from({ length: 50 }, (_, at) => order(at)));
    const stop = new AbortController();
    const working = ship.work(() => {}, { concurrency: 50, signal: stop.signal });
    for (const prefix of ['hold/', '~queue/ship#item/'])
      await waitFor(`${prefix} is empty`, async () =>
        (await db.count({ prefix })) === 0 ? true : undefined,
      );
    stop.abort();
    await working;
  });
  expect(await exportLost()).toMatchObject({ code: 0 });
  expect(await run('import', file)).toMatchObject({ code: 0, out: expect.stringContaining('"applied":50') });
  expect(await payloadsOf(db, 'ship')).toEqual([]);
});

test('a group is a conflict if --prefix splits it, or if compaction hides whether its keys changed', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  await db.put('in/existing', 'old');
  const { file, run, exportLost, report } = await loseWrites(cluster, db, async () => {
    await putAll(db, { 'in/split': '', 'out/split': '' });
    for (const key of ['in/existing', 'in/transient', 'out/other']) await db.put(key, 'lost');
  });
  await db.put('in/transient', '');
  await db.delete('in/transient');
  await db.compact((await db.put('later', '')).revision);
  await exportLost('--prefix', 'in/');
  expect(JSON.parse((await run('import', file)).out)).toMatchObject({ applied: 1, conflicts: 2 });
  expect(await valuesOf(db, 'in/existing', 'in/split', 'in/transient', 'out/other')).toEqual([
    'lost',
    null,
    null,
    null,
  ]);
  expect(await report()).toMatch(/--prefix.*out\/split.*\n.*compacted/u);

  await writeFile(file, (await readFile(file, 'utf8')).replaceAll(/"sinceRevision":\d+,/gu, ''));
  expect(JSON.parse((await run('import', file)).out)).toEqual({ applied: 1, skipped: 1, conflicts: 1 });
});

test('the age of the lost writes is subtracted from their TTLs and job delays', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  await db.put('expired', 'old');
  const { file, run, exportLost } = await loseWrites(cluster, db, async () => {
    await db.put('expired', '', { ttlMs: HOUR_MS });
    await db.put('valid', '', { ttlMs: 3 * HOUR_MS });
    for (const hours of [1, 3]) await db.queue('mails').push('', { delayMs: hours * HOUR_MS });
  });
  const writtenAt = new Date(Date.now() - 2 * HOUR_MS);
  await utimes(path.join(cluster.node('n1').dataDir, 'lost', 'quorate.watermark'), writtenAt, writtenAt);
  await exportLost();
  expect(await run('import', file)).toMatchObject({ code: 0 });
  expect(await db.get('expired')).toBeUndefined();
  expect((await db.get('valid'))?.remainingMs).toBeLessThanOrEqual(HOUR_MS);
  expect(await db.queue('mails').counts()).toMatchObject({ waiting: 1, delayed: 1 });
});

test('lost revisions that were compacted are reported, and applied only after the operator edits them', async () => {
  await using cluster = await startCluster({ args: ['--snapshot-log-bytes', '65536'] });
  const db = await cluster.connect();
  await db.put('deleted', '');
  const { file, run, exportLost, report } = await loseWrites(cluster, db, async () => {
    await db.txn({ do: [{ delete: 'deleted' }, { push: db.queue('ship'), value: 'job' }] });
    await db.compact((await db.put('order', '')).revision);
    const { lastIndex } = await cluster.node('n1').status();
    await waitFor('the log is compacted', async () => {
      await db.put('filler', 'x'.repeat(100_000));
      return (await cluster.node('n1').status()).logBaseIndex > lastIndex ? true : undefined;
    });
  });
  expect(await exportLost()).toMatchObject({ code: 4 });
  expect(await run('import', file)).toMatchObject({ code: 4 });
  expect(await valuesOf(db, 'deleted', 'order')).toEqual(['', null]);

  const input = (await report()).replaceAll(/"conflict":"[^"]*",/gu, '');
  expect(await quorate(['import', '--endpoints', cluster.node('n3').client], { input })).toMatchObject({
    code: 0,
  });
  expect(await valuesOf(db, 'deleted', 'order')).toEqual([null, '']);
  expect(await payloadsOf(db, 'ship')).toEqual(['job']);
});
