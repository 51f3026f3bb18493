/**
 * What `export --lost` writes, and the script of the runbook that uses it.
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

import type { Db } from '../../../src/client/index.ts';
import { caughtUp } from '../../support/agreement.ts';
import { type Cluster, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { ROOT } from '../../tidy/repository.ts';
import { quorate } from './cli-process.ts';
import { codeBelow } from './operations/page.ts';

const HOUR_MS = 3_600_000;
const PATIENT = { timeoutMs: 30_000 };
const SMALL_LOG = { args: ['--snapshot-log-bytes', '65536'] };

interface Line {
  readonly revision: number | null;
  readonly changes: readonly Readonly<Record<string, unknown>>[];
}

/** Commits `write` on n1 and n2 only, recovers the cluster from n3, and restarts n1. */
async function loseWrites(cluster: Cluster, db: Db, write: () => Promise<unknown>) {
  const n1 = cluster.node('n1');
  const n2 = cluster.node('n2');
  const n3 = cluster.node('n3');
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
    /** Returns the lines between the header and the end marker. */
    read: async (): Promise<readonly Line[]> => {
      const lines = (await readFile(file, 'utf8')).trim().split('\n');
      return lines.slice(1, -1).map((line) => JSON.parse(line));
    },
  };
}

function putAll(db: Db, values: Record<string, string>): Promise<unknown> {
  return db.txn({ do: Object.entries(values).map(([put, value]) => ({ put, value })) });
}

async function payloadsOf(db: Db, queue: string): Promise<string[]> {
  const payloads = [];
  for await (const job of db.queue(queue).list()) payloads.push(job.entry.text());
  return payloads;
}

/** Removes the history so far from the snapshot and the log of n1. */
async function compactHistory(cluster: Cluster, db: Db): Promise<void> {
  await db.compact((await db.put('filler', '')).revision);
  const { lastIndex } = await cluster.node('n1').status();
  await waitFor('the log is compacted', async () => {
    await db.put('filler', 'x'.repeat(100_000));
    return (await cluster.node('n1').status()).logBaseIndex > lastIndex ? true : undefined;
  });
}

test('the export lists each lost revision in order with the current values, and import rejects it', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  const mails = db.queue('mails');
  await putAll(db, { alice: '100', bob: '100', 'range/1': 'a', 'range/2': 'b' });
  const completed = await mails.push('completed');
  const options = { type: 'reminder', dedupId: 'once', maxAttempts: 2 };
  let leaseId = '';
  const { file, run, exportLost, read } = await loseWrites(cluster, db, async () => {
    await putAll(db, { alice: '70', bob: '130' });
    await db.put('alice', '60', { ttlMs: HOUR_MS });
    await db.delete({ prefix: 'range/' });
    await (await mails.take()).done();
    await db.txn({
      do: [
        { put: 'order', value: 'new' },
        { push: mails, value: 'delayed', delayMs: HOUR_MS, ...options },
      ],
    });
    const lease = await db.lease({ ttlMs: 600_000 });
    leaseId = String(lease.id);
    await db.put(Uint8Array.of(0xff), Uint8Array.of(0x80), { lease });
    await db.lock('nightly');
  });
  const { revision } = await db.put('alice', '1');
  await db.compact(revision);

  const exported = await exportLost();
  expect(exported).toMatchObject({ code: 0, err: expect.not.stringContaining('warning') });
  expect(JSON.parse(exported.out)).toMatchObject({ exported: 9, ungrouped: 0 });
  const lines = await read();
  const current = { value: '1', modRevision: revision };
  const duration = expect.toSatisfy((ms: number) => ms > 0 && ms <= HOUR_MS);
  expect(lines.map(({ changes }) => changes)).toMatchObject([
    [
      { key: 'alice', value: '70', before: '100', current },
      { key: 'bob', value: '130', before: '100', current: { value: '100' } },
    ],
    [{ key: 'alice', value: '60', before: '70', remainingMs: duration, current }],
    [
      { key: 'range/1', value: null, before: 'a', current: { value: 'a' } },
      { key: 'range/2', value: null, before: 'b', current: { value: 'b' } },
    ],
    [{ queue: 'mails', job: completed.id, status: null, value: null, current: { value: 'completed' } }],
    [
      { key: 'order', value: 'new', before: null, current: null },
      { queue: 'mails', status: 'delayed', value: 'delayed', options: { ...options, delayMs: duration } },
    ],
    [{ key: { b64: '/w==' }, value: { b64: 'gA==' }, lease: leaseId }],
  ]);
  expect(lines[1]?.revision).toBe(Number(lines[0]?.revision) + 1);

  const lost = path.join(cluster.node('n1').dataDir, 'lost');
  const selected = await run('export', '--lost', lost, '--prefix', 'bob');
  expect(selected.out.trim().split('\n').slice(1, -1), 'the whole revision').toEqual([
    JSON.stringify(lines[0]),
  ]);
  const jobs = await run('export', '--lost', lost, '--prefix', 'mail');
  expect(jobs.out.match(/"queue":"mails"/gu), 'a prefix also selects queues').toHaveLength(2);
  const parent = path.join(cluster.backend.dir, 'copy');
  await mkdir(path.join(parent, 'lost'), { recursive: true });
  expect(await run('export', '--lost', parent)).toMatchObject({
    code: 2,
    err: expect.stringContaining(`use --lost ${parent}/lost`),
  });
  expect(await run('import', file)).toMatchObject({
    code: 2,
    err: expect.stringContaining('is an export of lost writes'),
  });
  expect((await db.txn({ do: [] })).revision, 'nothing was written').toBe(revision);
});

test('compacted revisions are listed key by key with a warning, and later ones keep their groups', async () => {
  await using cluster = await startCluster(SMALL_LOG);
  const db = await cluster.connect();
  await putAll(db, { deleted: 'old', untouched: '', count: '5' });
  const { exportLost, read } = await loseWrites(cluster, db, async () => {
    await db.put('z', 'first');
    await db.txn({ do: [{ delete: 'deleted' }, { push: db.queue('ship'), value: 'job' }] });
    await db.put('count', '6');
    await db.put('a', 'compacted');
    await compactHistory(cluster, db);
    await putAll(db, { a: 'known', b: 'known' });
  });
  await db.put('count', '6');
  expect(await exportLost()).toMatchObject({
    code: 0,
    err: expect.stringContaining('deletes may be missing'),
  });
  expect((await read()).filter(({ changes }) => changes[0]?.['key'] !== 'filler')).toMatchObject([
    { revision: null, changes: [{ key: 'z', value: 'first', current: null }] },
    { revision: null, changes: [{ queue: 'ship', value: 'job', status: 'waiting' }] },
    { revision: null, changes: [{ key: 'count', value: '6', current: { value: '6' } }] },
    { revision: null, changes: [{ key: 'deleted', value: null, current: { value: 'old' } }] },
    {
      revision: expect.any(Number),
      changes: [{ key: 'a', value: 'known', before: 'compacted' }, { key: 'b' }],
    },
  ]);
});

test.for(['complete', 'compacted'])(
  'the script of the runbook restores 70 orders that share a counter, once: %s history',
  async (history) => {
    await using cluster = await startCluster(SMALL_LOG);
    const db = await cluster.connect();
    const shipping = db.queue('app/shipping');
    const order = (key: string) =>
      db.transact(async (tx) => {
        const count = await tx.get('app/order-count');
        tx.put(key, 'a book');
        tx.put('app/order-count', String(Number(count?.text() ?? 0) + 1));
        tx.push(shipping, key);
      });
    const keys = Array.from({ length: 70 }, (_, at) => `app/orders/${at}`);
    const { exportLost } = await loseWrites(cluster, db, async () => {
      for (const key of keys) await order(key);
      await (await shipping.take()).done();
      if (history === 'compacted') await compactHistory(cluster, db);
    });
    await order('app/orders/new');
    expect(await exportLost()).toMatchObject({ code: 0 });

    const cwd = cluster.backend.dir;
    const [script = ''] = codeBelow(['docs/operate/disaster-recovery.md'], 'Review lost writes', 'js');
    const local = script.replace(/connect\(.*\)/u, `connect('quorate://${cluster.node('n3').client}')`);
    await writeFile(path.join(cwd, 'script.mjs'), local);
    await mkdir(path.join(cwd, 'node_modules'));
    await symlink(ROOT, path.join(cwd, 'node_modules', 'quorate-kv'));
    for (const outcome of ['restored', 'exists']) {
      const { stdout } = await promisify(execFile)(process.execPath, ['script.mjs'], { cwd });
      expect(stdout).toBe(keys.map((key) => `${key} ${outcome}\n`).join(''));
      expect((await db.get('app/order-count'))?.text()).toBe('71');
      expect(await payloadsOf(db, 'app/shipping')).toEqual(['app/orders/new', ...keys.slice(1)]);
    }
  },
);
