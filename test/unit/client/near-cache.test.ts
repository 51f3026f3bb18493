import { expect, test } from 'vitest';

import { connectWithPlatform } from '../../../src/client/connect.ts';
import { connect, type Db, json } from '../../../src/client/index.ts';
import { ignoreStalls } from '../../support/ignore-stalls.ts';
import { nodePlatform } from '../../support/node-platform.ts';
import { StoreNode } from './store-node.ts';

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

test('a cache contains the existing keys and all later writes, and knows its revision', async () => {
  await withStore(async (db) => {
    for (const key of ['c/b', 'c/a', 'c/é', 'c/\u{10000}', 'c/\uffff', 'other']) await db.put(key, key);
    await using cache = await db.cache({ prefix: 'c/' });
    expect(cache.get('c/a')?.text()).toBe('c/a');
    expect(cache.get('c/none')).toBeUndefined();
    const { revision } = await db.put('c/a', 'new');
    await cache.waitFor(revision);
    expect([cache.get('c/a')?.text(), cache.revision, cache.size]).toEqual(['new', revision, 5]);
    const deleted = await db.delete('c/b');
    await cache.waitFor(deleted.revision);
    // The keys are in the order of the store, which differs from that of strings in JavaScript.
    const keys: string[] = [];
    for await (const { key } of db.scan({ prefix: 'c/' })) keys.push(key);
    expect([...cache].map(({ key }) => key)).toEqual(keys);
    expect(cache.status().node).toBe('n1');
  });
});

// Guarantees: WATCH-4
test('while a cache lacks a write, its reported age reaches back to before that write', async () => {
  await withStore(async (db, store) => {
    await using cache = await db.cache({ prefix: '' }, { confirmMs: 100 });
    const completeAt = (): number => performance.now() - cache.ageMs;
    expect(cache.ageMs).toBeLessThan(5_000);
    store.deliversWatchEvents = false;
    const { revision } = await db.put('a', 'unheard');
    const writtenAt = performance.now();
    // Several requests are answered in the meantime.
    while (performance.now() < writtenAt + 350) await db.get('a');
    expect(cache.get('a')).toBeUndefined();
    expect(completeAt()).toBeLessThan(writtenAt);
    store.deliversWatchEvents = true;
    await db.put('b', 'heard');
    await cache.waitFor(revision);
    while (completeAt() < writtenAt) await db.get('a');
    expect(cache.get('a')?.text()).toBe('unheard');
  });
});

test('the age of a cache counts from when its freshness check was sent, not from when the response arrived', async () => {
  await using store = await StoreNode.start();
  let wallMs = Date.now();
  await using db = await connectWithPlatform({ ...nodePlatform, wallNow: () => wallMs }, store.node.url, {});
  await using cache = await db.cache({ prefix: '' }, { confirmMs: 100 });
  store.deliversWatchEvents = false;
  const response = await new Promise<() => void>((resolve) => {
    store.scheduleReadResponse = resolve;
  });
  await db.put('a', 'unheard');
  wallMs += 20_000;
  response();
  // Answered after the first request on the same connection.
  await db.put('b', 'unheard');
  expect(cache.ageMs).toBeGreaterThanOrEqual(20_000);
  expect(cache.get('a')).toBeUndefined();
});

// Guarantees: WATCH-4
test('the time that the host sleeps counts toward the age of a cache, and a clock that is set back does not', async () => {
  await using store = await StoreNode.start();
  let aheadMs = 0;
  const platform = { ...nodePlatform, wallNow: () => Date.now() + aheadMs };
  await using db = await connectWithPlatform(platform, store.node.url, {});
  await using cache = await db.cache({ prefix: '' });
  aheadMs = 600_000;
  expect(cache.ageMs).toBeGreaterThanOrEqual(600_000);
  aheadMs = -600_000;
  expect(cache.ageMs).toBeGreaterThan(0);
});

// Guarantees: WATCH-4
test.each<[string, (db: Db, store: StoreNode) => Promise<unknown>]>([
  ['transact', (db) => db.transact((tx) => tx.put('c/a', '1'))],
  ['a put through another view', (db) => db.namespace('c/').withCodec(json()).put('a', 1)],
  ['txn', (db) => db.txn({ do: [{ increment: 'c/a' }] })],
  [
    "a read of another client's write",
    (db, store) => Promise.resolve(store.put('c/a', '1')).then(() => db.get('c/a')),
  ],
])('waitFor without a revision waits for %s', async (_, call) => {
  await withStore(async (db, store) => {
    await using cache = await db.cache({ prefix: 'c/' });
    store.deliversWatchEvents = false;
    await cache.waitFor();
    await call(db, store);
    await expect(cache.waitFor({ timeoutMs: 10 })).rejects.toMatchObject({ code: 'TIMEOUT' });
    store.deliversWatchEvents = true;
    store.put('other', '');
    await cache.waitFor();
    expect(cache.get('c/a')?.text()).toBe('1');
  });
});

// The clock of a StoreNode stands still, so it sends no periodic progress.
test('waitFor reaches a revision outside the cached range, also after a reconnect', async () => {
  await withStore(async (db, store) => {
    await using cache = await db.cache({ prefix: 'c/' }, { confirmMs: 600_000 });
    await cache.waitFor((await db.put('other', '')).revision);
    store.node.connections[0]?.destroy();
    store.put('other', '');
    await cache.waitFor(store.revision);
    expect(cache.revision).toBe(store.revision);
  });
});

test('calls that wait for a lagging node share one progress request, and repeat it', async () => {
  await withStore(async (db, store) => {
    await using cache = await db.cache({ prefix: 'c/' }, { confirmMs: 600_000 });
    await db.get('round trip');
    store.deliversWatchEvents = false;
    const waits = [3, 1, 2].map((ahead) => cache.waitFor(store.revision + ahead));
    for (let trip = 0; trip < 5; trip += 1) await db.get('round trip');
    expect(store.progressRequestCount).toBe(1);
    store.deliversWatchEvents = true;
    for (const index of [1, 2, 0]) {
      store.put('other', '');
      await waits[index];
    }
  });
});

test('waitFor rejects the result or the promise of a write in place of its revision', async () => {
  await withStore(async (db) => {
    await using cache = await db.cache({ prefix: '' });
    const put = db.put('a', '');
    for (const wrong of [put, await put, null]) {
      const waiting: unknown = Reflect.apply(cache.waitFor.bind(cache), null, [wrong]);
      await expect(waiting).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    }
  });
});

test('waiting for a revision that does not arrive ends with the timeout or the signal', async () => {
  await withStore(async (db) => {
    await using cache = await db.cache({ prefix: '' });
    await expect(cache.waitFor(99, { timeoutMs: 20 })).rejects.toMatchObject({ code: 'TIMEOUT' });
    const signal = AbortSignal.abort('why');
    await expect(cache.waitFor(99, { signal })).rejects.toMatchObject({ code: 'ABORTED', cause: 'why' });
    // Simulates a program without types that passes a wrong value as the revision.
    await expect(cache.waitFor(JSON.parse('"5"'))).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

test('filling a cache uses its own timeoutMs, not the one of the connection', async () => {
  ignoreStalls();
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, { timeoutMs: 1_000 });
  const responses: (() => void)[] = [];
  store.scheduleReadResponse = (response) => void responses.push(response);
  const filling = db.cache({ prefix: '' }, { timeoutMs: 5_000 });
  // This request begins later. When it times out, the connection's timeout has also passed for the cache,
  // which has a longer one.
  await expect(db.get('a')).rejects.toMatchObject({ code: 'TIMEOUT' });
  store.scheduleReadResponse = (response) => response();
  for (const response of responses) response();
  await using cache = await filling;
  expect(cache.size).toBe(0);
});

test('a loop over the changes of a cache sees values in order, and ends up with the newest one', async () => {
  await withStore(async (db) => {
    const cache = await db.withCodec(json<number>()).cache({ prefix: 'n' });
    const seen: number[] = [];
    const looking = (async () => {
      for await (const revision of cache.changes()) {
        seen.push(cache.get('n')?.value ?? 0);
        if (revision === 11) break;
      }
    })();
    for (let value = 1; value <= 10; value += 1) await db.put('n', String(value));
    await looking;
    expect(seen.at(-1)).toBe(10);
    expect(seen).toEqual(seen.toSorted((a, b) => a - b));
    cache.close();
  });
});

test('a closed cache returns nothing, not even entries that it had already sorted', async () => {
  await withStore(async (db) => {
    await db.put('a', '1');
    const cache = await db.cache({ prefix: '' });
    expect([...cache]).toHaveLength(1);
    cache.close();
    expect(() => [...cache]).toThrow(expect.objectContaining({ code: 'CLOSED' }));
  });
});

test('a cache throws INVALID_ARGUMENT for keys outside its range, and CLOSED after it is closed', async () => {
  await withStore(async (db) => {
    const cache = await db.cache({ start: 'b', end: 'd' });
    for (const key of ['a', 'd']) {
      expect(() => cache.get(key)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
    }
    const changes = cache.changes().next();
    cache.close();
    expect(await changes).toEqual({ done: true, value: undefined });
    expect(() => cache.get('b')).toThrow(expect.objectContaining({ code: 'CLOSED' }));
    await expect(cache.waitFor(99)).rejects.toMatchObject({ code: 'CLOSED' });
    const other = await db.cache({ prefix: '' });
    const waiting = expect(other.waitFor(99)).rejects.toMatchObject({ code: 'CLOSED' });
    await db.close();
    await waiting;
  });
});

test('if the history was removed, a cache fills itself again and returns the old state until then', async () => {
  await withStore(async (db, store) => {
    await db.put('a', '1');
    await using cache = await db.cache({ prefix: '' });
    const [connection] = store.node.connections;
    // The connection breaks. Before the next one, the store continues and trims its history.
    connection?.destroy();
    store.put('a', '2');
    store.put('b', '2');
    store.apply({ type: 'compact', revision: store.revision });
    expect(cache.get('a')?.text()).toBe('1');
    await cache.waitFor(store.revision);
    expect([...cache].map((entry) => `${entry.key}=${entry.text()}`)).toEqual(['a=2', 'b=2']);
  });
});
