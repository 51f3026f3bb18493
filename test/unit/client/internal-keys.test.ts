import { expect, test } from 'vitest';

import { connect, type Db, type DeleteRange, type Entry, type Range } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

const ALL = { prefix: '' };
const OWN = ['a', '~', '~home', '~lock', '~lock0', '~z', 'é'];
const INTERNAL = ['election', 'lock', 'queue', 'semaphore'].flatMap((kind) =>
  [1, 2, 3].map((at) => `~${kind}/x#${at}`),
);
const EVERY = [...OWN, ...INTERNAL].toSorted();

async function withKeys(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  for (const key of EVERY) store.put(key, '1');
  await use(db, store);
}

async function keysOf(entries: AsyncIterable<Entry> | Iterable<Entry>): Promise<readonly string[]> {
  const keys: string[] = [];
  for await (const { key } of entries) keys.push(key);
  return keys;
}

test.each<[Range & DeleteRange, readonly string[]]>([
  [{ start: '\0', end: Uint8Array.of(0xff) }, OWN],
  [{ start: '~home', end: Uint8Array.of(0xff) }, OWN.slice(2)],
  [{ start: 'a', end: '~lock/y' }, OWN.slice(0, 4)],
  [{ start: '~lock/', end: Uint8Array.of(0xff) }, [...INTERNAL.slice(3, 6), ...OWN.slice(4)]],
  [{ start: '\0', end: Uint8Array.of(0xff), includeInternal: true }, EVERY],
  [{ prefix: '~' }, EVERY.slice(1, -1)],
  [{ prefix: '~lock/' }, INTERNAL.slice(3, 6)],
])('all calls agree on the keys of %o', async (range, keys) => {
  await withKeys(async (db, store) => {
    expect(await keysOf(db.scan(range))).toEqual(keys);
    expect(await keysOf(db.namespace('').scan(range, { limit: 3 }))).toEqual(keys.slice(0, 3));
    expect(await keysOf(db.scan(range, { reverse: true }))).toEqual(keys.toReversed());
    expect(await keysOf(await db.cache(range))).toEqual(keys);
    expect(await db.count(range)).toBe(keys.length);
    expect(await db.count(range, { atRevision: store.revision })).toBe(keys.length);
    const [count, last] = (await db.txn({ do: [{ count: range }, { scan: range, reverse: true, limit: 2 }] }))
      .results;
    expect([count, await keysOf(last.entries), last.more]).toEqual([
      keys.length,
      keys.toReversed().slice(0, 2),
      true,
    ]);
    const next = store.revision + 1;
    const { deleted, revision, previous } = await db.delete(range, { returnPrevious: true });
    expect([deleted, revision, await keysOf(previous)]).toEqual([keys.length, next, keys]);
    expect(await db.count({ ...ALL, includeInternal: true })).toBe(EVERY.length - keys.length);
  });
});

test('a step that deletes everything leaves locks and jobs', async () => {
  await withKeys(async (db) => {
    const lock = await db.lock('held');
    await db.queue('jobs').push('1');
    const { results } = await db.txn({ do: [{ delete: { all: true }, fence: lock }, { scan: ALL }] });
    expect(results).toMatchObject([{ deleted: OWN.length }, { entries: [], more: false }]);
    expect([(await db.verify(lock)).holds, (await db.queue('jobs').counts()).waiting]).toEqual([true, 1]);
  });
});

test('a scan jumps over a long queue', async () => {
  await withKeys(async (db, store) => {
    for (let at = 0; at < 200; at += 1) store.put(`~queue/long#${at}`, '1');
    expect(await keysOf(db.scan(ALL))).toEqual(OWN);
    expect(store.queries.length).toBeLessThan(12);
  });
});

test('a watch and a cache of everything pass more internal changes than their window holds', async () => {
  await withKeys(async (db, store) => {
    await using watch = db.watch(ALL);
    await using cache = await db.cache(ALL);
    for (let at = 0; at < 8; at += 1) await db.put('~queue/x#1', new Uint8Array(500_000));
    await cache.waitFor(store.revision);
    await db.put('b', '1');
    expect((await watch[Symbol.asyncIterator]().next()).value).toMatchObject({ events: [{ key: 'b' }] });
    expect(() => cache.get('~queue/x#1')).toThrow('outside the cached range');
  });
});
