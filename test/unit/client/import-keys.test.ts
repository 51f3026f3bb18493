import { afterEach, beforeEach, expect, test } from 'vitest';

import { type ImportEntry, type ImportProgress, importKeys } from '../../../src/client/import/index.ts';
import { connect, type Db, json } from '../../../src/client/index.ts';
import { mayGrowStore } from '../../../src/server/maintenance/space/pressure-tracker.ts';
import { failedResponse } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

let store: StoreNode;
let db: Db;

beforeEach(async () => {
  store = await StoreNode.start();
  store.maxPageRecords = 1_000;
  db = await connect(store.node.url);
});

afterEach(async () => {
  await db.close();
  await store[Symbol.asyncDispose]();
});

function entriesOf(values: Record<string, string>): ImportEntry[] {
  return Object.entries(values).map(([key, value]) => ({ key, value }));
}

function numbered(count: number, value = 'v'): ImportEntry[] {
  return Array.from({ length: count }, (_, at) => ({ key: `k${at}`, value }));
}

async function contents(): Promise<Record<string, string>> {
  const entries = await Array.fromAsync(db.scan({ prefix: '', includeInternal: true }));
  return Object.fromEntries(entries.map((entry) => [entry.key, entry.text()]));
}

/** Runs `write` after the import has read the store, and before it writes. */
function beforeFirstWrite(write: () => void): (progress: ImportProgress) => void {
  return ({ phase, done }) => {
    if (phase === 'write' && done === 0) write();
  };
}

test('prune makes a namespace equal to the entries in one revision, and a dry run only says how', async () => {
  await importKeys(db, entriesOf({ 'app/same': '1', 'app/changed': '1', 'app/old': '1', apple: '1' }));
  const app = db.namespace('app/');
  const entries = entriesOf({ same: '1', changed: '2', new: '2' });
  const changes = { added: ['new'], changed: ['changed'], deleted: ['old'], unchanged: 1, atomic: true };
  expect(await importKeys(app, entries, { prune: true, dryRun: true })).toMatchObject({
    ...changes,
    revision: 2,
  });
  expect(await importKeys(app, entries, { prune: true })).toEqual({
    ...changes,
    skipped: 0,
    kept: 0,
    revision: 3,
  });
  expect(await contents()).toEqual({ 'app/same': '1', 'app/changed': '2', 'app/new': '2', apple: '1' });
  expect((await app.get('same'))?.modRevision).toBe(2);
  expect(await importKeys(app, entries, { prune: true })).toMatchObject({ unchanged: 3, revision: 3 });
});

test('prune keeps internal keys, keys that expire, and keys that change during the call', async () => {
  await db.lock('nightly');
  await db.queue('mails').push('hello');
  const internal = await contents();
  await db.put('~leased', '1', { lease: await db.lease({ ttlMs: 60_000 }) });
  await db.put('~expiring', '1', { ttlMs: 60_000 });
  await importKeys(db, entriesOf({ '~busy': '1', '~old': '1' }));
  const onProgress = beforeFirstWrite(() => store.put('~busy', '2'));
  const result = await importKeys(db.namespace('~'), [], { prune: true, allowEmpty: true, onProgress });
  expect(result).toMatchObject({ deleted: ['old'], kept: 3 });
  expect(await contents()).toEqual({ ...internal, '~leased': '1', '~expiring': '1', '~busy': '2' });
});

test('a concurrent write to an unchanged key does not leave a mix of two releases', async () => {
  await importKeys(db, entriesOf({ a: '1', b: '1' }));
  await importKeys(db, entriesOf({ a: '1', b: '2' }), {
    onProgress: beforeFirstWrite(() => store.put('a', '3')),
  });
  expect(await contents()).toEqual({ a: '1', b: '2' });
});

test.each([1, 3])('ifAbsent skips a key that appears during an import of %i', async (count) => {
  const onProgress = beforeFirstWrite(() => store.put('k0', 'mine'));
  const { added, skipped } = await importKeys(db, numbered(count), { ifAbsent: true, onProgress });
  expect([added.length, skipped, (await contents())['k0']]).toEqual([count - 1, 1, 'mine']);
});

test('a key gets the lifetime of its entry, but a TTL does not replace a lease', async () => {
  const lease = await db.lease({ ttlMs: 60_000 });
  await Promise.all([
    db.put('a', '1', { lease }),
    db.put('b', '1', { lease }),
    db.put('c', '1', { ttlMs: 60_000 }),
    db.put('d', '1'),
  ]);
  const expiring = ['a', 'd'].map((key) => ({ key, value: '1', ttlMs: 5_000 }));
  const result = await importKeys(db, [...expiring, ...entriesOf({ b: '1', c: '1' })]);
  expect(result).toMatchObject({ changed: ['d', 'b', 'c'], skipped: 1 });
  const entries = await db.getMany(['a', 'b', 'c', 'd']);
  expect(entries.map((entry) => [entry?.lease !== 0n, entry?.remainingMs !== undefined])).toEqual([
    [true, false],
    [false, false],
    [false, false],
    [false, true],
  ]);
});

test('4,032 conditional writes are one revision, and more are batches that delete last', {
  tags: ['long'],
}, async () => {
  const app = db.namespace('app/');
  expect(await importKeys(app, numbered(4_032), { ifAbsent: true })).toMatchObject({
    atomic: true,
    revision: 2,
  });
  const counts: number[] = [];
  const onProgress = (progress: ImportProgress): void => {
    if (progress.phase === 'write') counts.push(progress.done);
  };
  const entries = numbered(600).map(({ key }) => ({ key: `new/${String(key)}`, value: 'v' }));
  const { atomic, deleted } = await importKeys(app, entries, { prune: true, onProgress });
  expect([atomic, deleted.length, counts[0], counts.at(-1)]).toEqual([false, 4_032, 0, 4_632]);
  expect(await app.count({ prefix: '' }, { atRevision: 3 })).toBe(4_032 + (counts[1] ?? 0));
  expect(await app.count({ prefix: '' })).toBe(600);
});

test('the size of a request limits a transaction', async () => {
  const third = 'x'.repeat((db.status().limits?.maxRequestBytes ?? 0) / 3);
  expect(await importKeys(db, numbered(2, third))).toMatchObject({ atomic: true, revision: 2 });
  expect(await importKeys(db, numbered(3, `${third}y`))).toMatchObject({ atomic: false, added: ['k2'] });
});

test.each([2, 200])(
  'the largest %i conditional puts that count as atomic fit into a request',
  async (count) => {
    const options = { ifAbsent: true, fence: await db.lock('deploy') };
    const entriesOfSize = (bytes: number): ImportEntry[] => {
      const value = new Uint8Array(bytes);
      return numbered(count).map(({ key }) => ({ key, value, ttlMs: 2 ** 40 }));
    };
    let bytes = Math.floor((db.status().limits?.maxRequestBytes ?? 0) / count) - 100;
    while (!(await importKeys(db, entriesOfSize(bytes), { ...options, dryRun: true })).atomic) bytes -= 8;
    const revision = store.revision + 1;
    expect(await importKeys(db, entriesOfSize(bytes), options)).toMatchObject({ atomic: true, revision });
  },
);

test('a failure after the first batch has an unknown outcome, deletes nothing, and can be repeated', async () => {
  store.put('app/old', '1');
  const app = db.namespace('app/');
  const stop = new AbortController();
  const onProgress = ({ phase, done }: ImportProgress): void => {
    if (phase === 'write' && done > 0) stop.abort();
  };
  const entries = numbered(4, 'x'.repeat(500_000));
  await expect(
    importKeys(app, entries, { prune: true, signal: stop.signal, onProgress }),
  ).rejects.toMatchObject({
    code: 'ABORTED',
    outcome: 'unknown',
  });
  expect(await importKeys(app, entries, { prune: true })).toMatchObject({ unchanged: 1, deleted: ['old'] });
});

test('a fenced prefix takes the token of its lock', async () => {
  const app = db.namespace('app/');
  store.put('app/old', '1');
  await db.fences.set('app/', { lock: 'deploy' });
  await expect(importKeys(app, numbered(2), { prune: true })).rejects.toMatchObject({
    code: 'FENCED',
    outcome: 'not-applied',
  });
  const fence = await db.lock('deploy');
  expect(await importKeys(app, numbered(2), { prune: true, fence })).toMatchObject({ deleted: ['old'] });
});

test('a user who may only write overwrites every key, but cannot prune', async () => {
  await importKeys(db, entriesOf({ 'app/a': '1' }));
  const { script } = store.node;
  store.node.script = {
    ...script,
    read: (message, to) =>
      message.query.type === 'txn'
        ? script.read?.(message, to)
        : to.send(failedResponse(message.id, 'PERMISSION_DENIED')),
  };
  const app = db.namespace('app/');
  const entries = entriesOf({ a: '1', b: '1' });
  await expect(importKeys(app, entries, { prune: true })).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
  });
  expect(await importKeys(app, entries)).toMatchObject({ changed: ['a', 'b'], revision: 3 });
});

test('an import that only deletes is accepted by a full store', async () => {
  await importKeys(db, entriesOf({ 'app/a': '1', 'app/b': '1' }));
  const grows: boolean[] = [];
  store.beforeWrite = (operation) => void grows.push(mayGrowStore(operation, () => true));
  await importKeys(db.namespace('app/'), entriesOf({ a: '1' }), { prune: true });
  expect(grows).toEqual([false]);
});

test('values pass through the codec', async () => {
  await importKeys(db.withCodec(json()), [{ key: 'flag', value: { on: true } }]);
  expect(await contents()).toEqual({ flag: '{"on":true}' });
});

test.each<[string, (db: Db) => Promise<unknown>]>([
  ['"k0" appears twice', (it) => importKeys(it, [...numbered(300), { key: Buffer.from('k0'), value: '' }])],
  ['too large', (it) => importKeys(it, [...numbered(300), { key: 'a', value: 'x'.repeat(2 ** 21) }])],
  ['unknown field "ttl"', (it) => importKeys(it, [Object({ key: 'a', value: '', ttl: 1 })])],
  ['requires an array', (it) => importKeys(it, Object({ a: '1' }))],
  ['ends with a separator', (it) => importKeys(it, numbered(1), { prune: true })],
  ['ends with a separator', (it) => importKeys(it.namespace('app'), numbered(1), { prune: true })],
  ['without entries', (it) => importKeys(it.namespace('app/'), [], { prune: true })],
  [
    'the input changed',
    (it) => {
      const once = numbered(2).values();
      return importKeys(it.namespace('app/'), () => once, { prune: true });
    },
  ],
])('an import that fails with %j writes nothing', async (message, call) => {
  store.put('app/old', '1');
  await expect(call(db)).rejects.toThrow(message);
  expect(store.revision).toBe(2);
});

test('an entry with a TTL does not replace a lease that its key gets during the import', async () => {
  const { id: lease } = await db.leases.grant({ ttlMs: 60_000 });
  const put = { type: 'put', key: Buffer.from('a'), value: Buffer.from('live'), lease } as const;
  const onProgress = beforeFirstWrite(() => store.apply({ ...put, conditions: [], returnPrevious: false }));
  const result = await importKeys(db, [{ key: 'a', value: 'old', ttlMs: 1_000 }], { onProgress });
  expect([result.skipped, (await db.get('a'))?.lease]).toEqual([1, lease]);
});
