import { once } from 'node:events';
import { Readable } from 'node:stream';
import { expect, expectTypeOf, test } from 'vitest';

import { importKeys } from '../../../src/client/import/index.ts';
import { connect, type Db, json } from '../../../src/client/index.ts';
import { waitForContenders } from '../../support/wait-queues.ts';
import { StoreNode } from './store-node.ts';

const BYPASS = {
  code: 'INVALID_ARGUMENT',
  outcome: 'not-applied',
  message: expect.stringContaining('inside transact would bypass the transaction'),
  details: { hint: expect.stringContaining('db.outsideTransaction') },
};

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

/**
 * Returns a promise, and a function that resolves it with the outcome of a write in the context of its
 * caller.
 */
function probeWrite(db: Db): { readonly written: Promise<unknown>; readonly write: () => void } {
  let write: () => void;
  const written = new Promise((resolve) => {
    write = () => resolve(db.put('probe', 'written'));
  });
  return { written, write: () => write() };
}

const CALLS: Readonly<Record<string, (db: Db) => Promise<unknown>>> = {
  get: (db) => db.get('k'),
  getMany: (db) => db.getMany(['k']),
  getWithMetadata: (db) => db.getWithMetadata('k'),
  history: (db) => db.history('k'),
  revert: (db) => db.revert('k', 2),
  importKeys: (db) => importKeys(db, [{ key: 'k', value: '2' }]),
  put: (db) => db.put('k', '2'),
  touch: (db) => db.touch('k', { ttlMs: 1_000 }),
  delete: (db) => db.delete('k'),
  increment: (db) => db.increment('k'),
  scan: (db) => db.scan({ prefix: 'k' })[Symbol.asyncIterator]().next(),
  count: (db) => db.count({ prefix: 'k' }),
  txn: (db) => db.txn({ do: [{ get: 'k' }] }),
  transact: (db) => db.transact((tx) => tx.put('k', '2')),
  transactWithMetadata: (db) => db.transactWithMetadata((tx) => tx.put('k', '2')),
  'get in a namespace': (db) => db.namespace('a/').get('k'),
  'put with a codec': (db) => db.withCodec(json<number>()).put('k', 2),
  'get under withLock': (db) => db.withLock('l', () => db.get('k')),
  'queue.push': (db) => db.queue('q').push('a'),
  'queue.push with a dedupId': (db) => db.queue('q').push('a', { dedupId: 'a' }),
  'queue.remove': (db) => db.queue('q').remove('1'),
  'queue.retry': (db) => db.queue('q').retry('1'),
  'queue.purge': (db) => db.queue('q').purge(),
  'queue.retryDeadLetters': (db) => db.queue('q').retryDeadLetters(),
  'queue.removeDeadLetters': (db) => db.queue('q').removeDeadLetters(),
  'queue.pause': (db) => db.queue('q').pause(),
  'queue.resume': (db) => db.queue('q').resume(),
};

// Guarantees: WRITE-6
test.each(Object.entries(CALLS))(
  '%s is rejected inside transact, except in outsideTransaction',
  async (_, call) => {
    await withStore(async (db, store) => {
      store.put('k', '1');
      await db.namespace('other/').transact(async (tx) => {
        await expect(call(db)).rejects.toMatchObject(BYPASS);
        await tx.get('k');
        await expect(call(db)).rejects.toMatchObject(BYPASS);
        expect(await tx.in(db).get('k')).toMatchObject({ version: 1 });
        await db.outsideTransaction(() => call(db));
        await expect(call(db)).rejects.toMatchObject(BYPASS);
      });
    });
  },
);

test('a read that bypasses tx fails the transaction instead of losing updates', async () => {
  await withStore(async (db) => {
    const counters = db.withCodec(json<number>());
    await counters.put('n', 0);
    const calls = Array.from({ length: 20 }, () =>
      counters.transact(async (tx) => tx.put('n', ((await counters.get('n'))?.value ?? 0) + 1)),
    );
    await Promise.all(calls.map((call) => expect(call).rejects.toThrow('use tx.get')));
    expect((await counters.get('n'))?.value).toBe(0);
  });
});

test('outsideTransaction covers an asynchronous function, returns its result, and works without a transaction', async () => {
  await withStore(async (db) => {
    const copy = async (): Promise<string | undefined> => {
      await db.put('a', '1');
      return (await db.get('a'))?.text();
    };
    expectTypeOf(db.outsideTransaction(() => 1)).toEqualTypeOf<number>();
    expect(await db.outsideTransaction(copy)).toBe('1');
    expect(await db.transact(() => db.outsideTransaction(copy))).toBe('1');
    const inner = db.transact(() => db.outsideTransaction(() => db.transact(copy)));
    await expect(inner).rejects.toMatchObject(BYPASS);
  });
});

test('another client is unaffected, and its transaction does not hide the enclosing one', async () => {
  await withStore(async (db, store) => {
    await using other = await connect(store.node.url);
    await db.transact(async () => {
      await other.put('a', '1');
      await other.queue('q').push('a');
      await other.transact(() => expect(db.get('a')).rejects.toMatchObject(BYPASS));
    });
  });
});

test('concurrent code, and code that outlives the function, are unaffected', async () => {
  await withStore(async (db) => {
    const concurrent = probeWrite(db);
    const late = probeWrite(db);
    const open = db.transact(() => concurrent.written);
    concurrent.write();
    await open;
    const stop = new AbortController();
    await db.transact(() => void once(stop.signal, 'abort').then(late.write));
    await db.transact(async () => {
      stop.abort();
      await late.written;
    });
  });
});

test('a stream over a scan belongs to the place that reads it, not to the one that creates it', async () => {
  await withStore(async (db) => {
    const toStream = () => Readable.from(db.scan({ prefix: '' }));
    const outer = toStream();
    await expect(db.transact(() => outer.toArray())).rejects.toMatchObject(BYPASS);
    expect(await (await db.transact(toStream)).toArray()).toEqual([]);
  });
});

test('locks, elections, semaphores, watches and the reads of queues work inside transact', async () => {
  await withStore(async (db) => {
    const queue = db.queue('q');
    const { id } = await queue.push('a');
    await db.transact(async () => {
      await using lock = await db.lock('l');
      await using _ = await db.semaphore('s', 1).acquire();
      await using leadership = await db.election('e').campaign('a');
      await leadership.proclaim('b');
      expect(await db.tryLock('l')).toBeUndefined();
      expect((await db.listLocks()).items).toHaveLength(1);
      expect((await db.verify(lock)).holds).toBe(true);
      expect([(await queue.counts()).waiting, (await queue.get(id))?.status]).toEqual([1, 'waiting']);
      await waitForContenders(db, '~lock/', 1);
    });
  });
});

/**
 * Each starts background work that calls `listener`, and resolves when that work has finished or needs no
 * cleanup.
 */
const BACKGROUND: Readonly<
  Record<string, (db: Db, listener: () => void, store: StoreNode) => Promise<unknown>>
> = {
  'a job handler': async (db, listener) => {
    const stop = new AbortController();
    await db.outsideTransaction(() => db.queue('q').push('a'));
    const handler = (): void => {
      listener();
      stop.abort();
    };
    await db.queue('q').work(handler, { signal: stop.signal });
  },
  'the function of a leader': (db, listener) =>
    db.election('e').lead('a', async (leadership) => {
      listener();
      await leadership.resign();
    }),
  'the error handler of a cache': async (db, listener, store) => {
    store.put('config', 'not JSON');
    await db.withCodec(json()).cache({ prefix: 'config' }, { onError: listener });
  },
  'the error handler of a registration': async (db, listener, store) => {
    const stop = new AbortController();
    const onError = (): void => {
      listener();
      stop.abort();
    };
    const registered = db.keepRegistered('instance', 'a', { onError, signal: stop.signal });
    await waitForContenders(db, 'instance', 1);
    const entry = await db.outsideTransaction(() => db.get('instance'));
    store.apply({ type: 'leaseRevoke', id: entry?.lease ?? 0n });
    await registered;
  },
  'a listener of a lost lease': async (db, listener, store) => {
    const lease = await db.lease({ ttlMs: 600 });
    lease.lost.addEventListener('abort', listener);
    store.apply({ type: 'leaseRevoke', id: lease.id });
  },
  'a warning listener': async (db, listener, store) => {
    store.put('config', 'not JSON');
    process.once('warning', listener);
    await db.withCodec(json()).cache({ prefix: 'config' });
  },
};

// Guarantees: WRITE-6
test.each(Object.entries(BACKGROUND))(
  '%s may write while the function that started it runs',
  async (_, start) => {
    await withStore(async (db, store) => {
      const { written, write } = probeWrite(db);
      await db.transact(() => Promise.all([start(db, write, store), written]));
      expect((await db.get('probe'))?.text()).toBe('written');
    });
  },
);
