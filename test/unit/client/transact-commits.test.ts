/** What the commit of `transact` writes and reports: range deletes, its revision, and conflicting keys. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { connect, type Db, type Entry, type Transaction } from '../../../src/client/index.ts';
import { runs } from '../../support/runs.ts';
import { failedResponse } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

async function withStore(
  keys: readonly string[],
  use: (db: Db, store: StoreNode) => Promise<void>,
): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  for (const key of keys) store.put(key, 'stored');
  await use(db, store);
}

async function pairsOf(entries: AsyncIterable<Entry>): Promise<string[]> {
  const pairs: string[] = [];
  for await (const entry of entries) pairs.push(`${entry.key}=${entry.text()}`);
  return pairs;
}

function numbered(prefix: string, length: number): string[] {
  return Array.from({ length }, (_, index) => `${prefix}${index}`);
}

const ALL = { prefix: '' };
/** No key lies between `b` and `b\0`, and the keys of locks and queues lie before `~~`. */
const KEYS = ['a', 'b', 'b\0', 'c', 'd', 'e', '~~'];
const anyKey = fc.constantFrom(...KEYS);
const anyCall = fc.record({
  method: fc.constantFrom('put', 'put', 'delete', 'deleteRange', 'deleteRange', 'get', 'count', 'scan'),
  key: anyKey,
  range: fc.record({ start: fc.constantFrom('', ...KEYS), end: fc.option(anyKey, { nil: undefined }) }),
  limit: fc.constantFrom(undefined, 1, 2),
  reverse: fc.boolean(),
});
type Call = typeof anyCall extends fc.Arbitrary<infer Value> ? Value : never;

function callModel(map: Map<string, string>, call: Call, value: string): unknown {
  const { method, key, range, limit, reverse } = call;
  const keys = KEYS.filter((each) => map.has(each) && each >= range.start && each < (range.end ?? '\x7f'));
  if (method === 'get') return map.get(key);
  if (method === 'count') return keys.length;
  if (method === 'scan') {
    return (reverse ? keys.toReversed() : keys).slice(0, limit).map((each) => `${each}=${map.get(each)}`);
  }
  if (method === 'put') map.set(key, value);
  else for (const each of method === 'delete' ? [key] : keys) map.delete(each);
  return undefined;
}

async function callTransaction(tx: Transaction, call: Call, value: string): Promise<unknown> {
  const { method, key, range, limit, reverse } = call;
  if (method === 'get') return (await tx.get(key))?.text();
  if (method === 'count') return await tx.count(range);
  if (method === 'scan') return await pairsOf(tx.scan(range, { limit, reverse }));
  if (method === 'put') return tx.put(key, value);
  return tx.delete(method === 'delete' ? key : { start: range.start || '\0', end: range.end ?? '\x7f' });
}

// Guarantees: READ-5
test('a transaction behaves like its calls on a sorted map at the time of its commit', async () => {
  const anyCase = fc.record({
    stored: fc.subarray(KEYS),
    calls: fc.array(anyCall, { minLength: 3, maxLength: 10 }),
    concurrent: fc.array(fc.record({ key: anyKey, isDelete: fc.boolean() }), { maxLength: 2 }),
  });
  await withStore([], async (db, store) => {
    const property = fc.property(anyCase, async ({ stored, calls, concurrent }) => {
      await db.delete({ all: true });
      const map = new Map(stored.map((key) => [key, 'stored']));
      for (const [key, value] of map) store.put(key, value);
      const pending = [...concurrent];
      store.beforeWrite = () => {
        for (const { key, isDelete } of pending.splice(0)) {
          if (isDelete) {
            const target = { start: Buffer.from(key), end: null };
            store.apply({ type: 'delete', target, conditions: [], returnPrevious: false });
            map.delete(key);
          } else {
            store.put(key, 'other');
            map.set(key, 'other');
          }
        }
      };
      const results = await db.transact(
        async (tx) => {
          const seen: unknown[] = [];
          for (const [index, call] of calls.entries()) seen.push(await callTransaction(tx, call, `${index}`));
          return seen;
        },
        { maxAttempts: 2 },
      );
      expect(results).toEqual(calls.map((call, index) => callModel(map, call, `${index}`)));
      expect((await db.getMany(KEYS)).map((entry) => entry?.text())).toEqual(KEYS.map((key) => map.get(key)));
    });
    await fc.assert(property, { numRuns: runs(200) });
  });
}, 60_000);

test('one revision deletes a parent and replaces its 200 children with 124 others', async () => {
  await withStore(['n/p', 'n/q', 'p/1', ...numbered('n/p/', 200)], async (db, store) => {
    const before = store.revision;
    await db.namespace('n/').transact((tx) => {
      tx.delete('p');
      tx.delete({ prefix: 'p/' });
      for (const key of numbered('p/1', 124)) tx.put(key, 'new');
    });
    expect([store.revision, await db.count(ALL)]).toEqual([before + 1, 126]);
  });
});

test('reads of a deleted range do not conflict, and the commit deletes a concurrent insert', async () => {
  await withStore(['a', '~lock/x#1'], async (db, store) => {
    store.beforeWrite = () => store.put('b', '');
    const read = await db.transact(
      (tx) => {
        tx.delete({ all: true });
        return Promise.all([tx.get('b'), tx.count(ALL), pairsOf(tx.scan(ALL))]);
      },
      { maxAttempts: 1 },
    );
    expect(read).toEqual([undefined, 0, []]);
    expect(await pairsOf(db.scan({ ...ALL, includeInternal: true }))).toEqual(['~lock/x#1=stored']);
  });
});

test('a range delete resets the counters and TTLs of the keys that are written again', async () => {
  await withStore([], async (db) => {
    for (const key of ['a', 'b', 'c', 'd']) await db.put(key, '100', { ttlMs: 9_000 });
    await db.transact((tx) => {
      tx.increment('a', 10);
      tx.increment('d');
      tx.delete({ all: true });
      tx.increment('a', 2);
      tx.increment('a', 3);
      tx.increment('b', -1, { ttlMs: 500 });
      tx.put('c', 'new', { keepTtl: true });
    });
    expect(await pairsOf(db.scan(ALL))).toEqual(['a=5', 'b=-1', 'c=new']);
    const entries = await db.getMany(['a', 'b', 'c']);
    expect(entries.map((entry) => entry?.remainingMs)).toEqual([undefined, 500, undefined]);
  });
});

function replaceFencedKeys(tx: Transaction): void {
  tx.delete({ prefix: 'f/' });
  tx.put('f/b', 'new');
}

test('the fence of a transaction covers every part of a range delete', async () => {
  await withStore(['f/a', 'f/c'], async (db) => {
    await using fence = await db.lock('owner');
    await db.fences.set('f/', fence);
    await expect(db.transact(replaceFencedKeys)).rejects.toMatchObject({ code: 'FENCED' });
    await db.transact(replaceFencedKeys, { fence });
    expect(await pairsOf(db.scan(ALL))).toEqual(['f/b=new']);
  });
});

test('a range delete is rejected after the transaction, and with a misspelled field', async () => {
  await withStore([], async (db) => {
    const finished = await db.transact((tx) => tx);
    expect(() => finished.delete({ all: true })).toThrow('already finished');
    const misspelled = { start: 'a', end: 'b', ned: 'c' };
    await expect(db.transact((tx) => tx.delete(misspelled))).rejects.toThrow('{ ned }');
  });
});

test('transactWithMetadata returns the revision of the commit, or else of the snapshot', async () => {
  await withStore(['a'], async (db, store) => {
    let runCount = 0;
    const written = await db.transactWithMetadata(async (tx) => {
      runCount += 1;
      await tx.get('a');
      store.put(runCount === 1 ? 'a' : 'other', '');
      tx.put('b', '');
      return runCount;
    });
    expect(written).toEqual({ result: 2, revision: (await db.get('b'))?.modRevision });
    const read = await db.transactWithMetadata(async (tx) => {
      await tx.get('a');
      store.put('a', '');
    });
    expect(read.revision).toBe(written.revision);
    expect(await db.transactWithMetadata(() => 'idle')).toEqual({ result: 'idle', revision: 0 });
  });
});

/** Returns the error of a transaction in the namespace `n/` that reads, writes and has one attempt. */
function errorOf(db: Db, read: (tx: Transaction) => Promise<unknown>): Promise<unknown> {
  const body = (tx: Transaction): Promise<void> => read(tx).then(() => tx.put('result', ''));
  return db
    .namespace('n/')
    .transact(body, { maxAttempts: 1 })
    .catch((error: unknown) => error);
}

test.each([
  ['n/k0', { key: 'n/k0' }, 'the key "n/k0"'],
  ['n/k124', { key: 'n/k124' }, 'the key "n/k124"'],
  ['n/c/1', { key: 'n/c/', rangeEnd: 'n/c0' }, 'the range "n/c/" to "n/c0"'],
  ['n/s/1', { key: 'n/s/', rangeEnd: 'n/s0' }, 'the range "n/s/" to "n/s0"'],
])('CONFLICT names which of 128 comparisons a write to %s has failed', async (key, details, text) => {
  await withStore(['n/s/1'], async (db, store) => {
    store.beforeWrite = () => store.put(key, '');
    const error = await errorOf(db, (tx) =>
      Promise.all([
        tx.getMany(numbered('k', 125)),
        tx.count({ prefix: 'c/' }),
        pairsOf(tx.scan({ prefix: 's/' })),
      ]),
    );
    expect(error).toMatchObject({ code: 'CONFLICT', details, message: expect.stringContaining(text) });
  });
});

test.each([
  [['a'], { key: 'n/a' }],
  [['a', 'b'], {}],
])('if reads fail after a conflict on %j, CONFLICT has the details %j', async (keys, details) => {
  await withStore([], async (db, store) => {
    store.beforeWrite = () => {
      store.put('n/a', '');
      store.node.script = {
        ...store.node.script,
        read: ({ id }, to) => to.send(failedResponse(id, 'PERMISSION_DENIED')),
      };
    };
    const error = await errorOf(db, (tx) => tx.getMany(keys));
    expect(error).toEqual(expect.objectContaining({ code: 'CONFLICT', details }));
  });
});

test('the search for the conflict among 128 comparisons sends two reads', async () => {
  await withStore([], async (db, store) => {
    store.beforeWrite = () => {
      store.put('n/k127', '');
      store.queries.length = 0;
    };
    const error = await errorOf(db, (tx) => tx.getMany(numbered('k', 128)));
    expect(error).toMatchObject({ code: 'CONFLICT', details: { key: 'n/k127' } });
    expect(store.queries).toHaveLength(2);
  });
});

test("an unanswered search for the conflict does not wait for the client's timeout", {
  tags: ['long'],
  timeout: 10_000,
}, async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, { timeoutMs: 600_000 });
  store.beforeWrite = () => {
    store.put('n/a', '');
    store.scheduleReadResponse = () => {};
  };
  expect(await errorOf(db, (tx) => tx.getMany(['a', 'b']))).toMatchObject({ code: 'CONFLICT' });
});
