/** The rules of docs/guide/error-handling.md#signals-and-callbacks. */
import { getEventListeners } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';

import { connect, type Db, json } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

type Call<Result> = (db: Db, options: { readonly signal: AbortSignal }) => Result;

const ALL = { prefix: '' };
const REASON = new Error('shutting down');
const ABORTED = { code: 'ABORTED', cause: REASON, message: expect.stringContaining('(shutting down)') };

async function setUp() {
  const store = await StoreNode.start();
  const db = await connect(store.node.url);
  onTestFinished(async () => {
    await db.close();
    await store[Symbol.asyncDispose]();
  });
  const stop = new AbortController();
  return { db, signal: stop.signal, abort: () => stop.abort(REASON) };
}

const HANDLES: Record<string, Call<Promise<unknown>>> = {
  cache: (db, options) => db.cache(ALL, options),
  lease: (db, options) => db.lease({ ttlMs: 10_000, ...options }),
  lock: (db, options) => db.lock('a', options),
  tryLock: (db, options) => db.tryLock('a', options),
  acquire: (db, options) => db.semaphore('a', 2).acquire(options),
  campaign: (db, options) => db.election('a').campaign('', options),
};

test.each(Object.entries(HANDLES))('%s stops listening to its signal when it resolves', async (_, call) => {
  const { db, signal } = await setUp();
  await call(db, { signal });
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('a cache and a job stay usable after the signal of their call aborts', async () => {
  const { db, signal, abort } = await setUp();
  await db.queue('q').push('');
  const job = await db.queue('q').take({ signal });
  const cache = await db.cache(ALL, { signal });
  abort();
  await cache.waitFor((await db.put('a', '1', { fence: job })).revision);
  expect(cache.get('a')?.text()).toBe('1');
  await job.done();
});

test.each(
  Object.entries<Call<Promise<unknown>>>({
    ...HANDLES,
    get: (db, options) => db.get('a', options),
    put: (db, options) => db.put('a', '', options),
    take: (db, options) => db.queue('q').take(options),
    transact: (db, options) => db.transact((tx) => tx.put('a', ''), options),
    withLock: (db, options) => db.withLock('a', () => {}, options),
    'watch.started': (db, options) => db.watch('a', options).started(),
  }),
)('%s reports why it was aborted', async (_, call) => {
  const { db, signal, abort } = await setUp();
  const pending = call(db, { signal });
  abort();
  await expect(pending).rejects.toMatchObject(ABORTED);
});

test.each(
  Object.entries<Call<AsyncIterable<unknown>>>({
    scan: (db, options) => db.scan(ALL, options),
    'leases.list': (db, options) => db.leases.list(options),
    'fences.list': (db, options) => db.fences.list(options),
    'queue.list': (db, options) => db.queue('q').list(options),
  }),
)('%s does not yield the rest of a page after an abort', async (_, call) => {
  const { db, signal, abort } = await setUp();
  for (const name of ['a', 'b']) {
    await db.put(name, '', { lease: await db.lease({ ttlMs: 10_000 }) });
    await db.queue('q').push(name);
    await db.fences.set(`${name}/`, { lock: name });
  }
  const items = call(db, { signal })[Symbol.asyncIterator]();
  await items.next();
  abort();
  await expect(items.next()).rejects.toMatchObject(ABORTED);
});

test('job.done has the reason of its abort as the cause', async () => {
  const { db, signal, abort } = await setUp();
  await db.queue('q').push('');
  const job = await db.queue('q').take();
  const pending = job.done({ signal });
  abort();
  await expect(pending).rejects.toMatchObject({ code: 'ABORTED', cause: REASON });
});

function fail(): never {
  throw REASON;
}

test.each([
  ['throws', fail],
  ['rejects', () => Promise.reject(REASON)],
])('a cache whose onError %s stops with that error', async (_, onError) => {
  const { db } = await setUp();
  const cache = await db.withCodec(json()).cache(ALL, { onError });
  const { revision } = await db.put('a', 'not JSON');
  await expect(cache.waitFor(revision + 1)).rejects.toBe(REASON);
  expect(() => cache.get('a')).toThrow(REASON);
});

test('cache rejects with the error that onError throws during the initial load', async () => {
  const { db } = await setUp();
  await db.put('a', 'not JSON');
  await expect(db.withCodec(json()).cache(ALL, { onError: fail })).rejects.toBe(REASON);
});
