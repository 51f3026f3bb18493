import * as fc from 'fast-check';
import { expect, expectTypeOf, test } from 'vitest';

import {
  connect,
  type Db,
  type Entry,
  json,
  type Range,
  type Transaction,
} from '../../../src/client/index.ts';
import type { Compare } from '../../../src/wire/messages/client-protocol.ts';
import { runs } from '../../support/runs.ts';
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

async function keysOf(entries: AsyncIterable<Entry<unknown>>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of entries) keys.push(key);
  return keys;
}

function deleteKey(store: StoreNode, key: string): void {
  const target = { start: Buffer.from(key), end: null };
  store.apply({ type: 'delete', target, conditions: [], returnPrevious: false });
}

/** Returns whether `change`, made between the reads and the commit, causes a second run. */
async function conflicts(
  db: Db,
  read: (tx: Transaction) => Promise<unknown>,
  change: () => void,
): Promise<boolean> {
  let runCount = 0;
  await db.transact(async (tx) => {
    runCount += 1;
    await read(tx);
    if (runCount === 1) change();
    tx.put('0-result', '');
  });
  return runCount > 1;
}

function recordComparisons(store: StoreNode): Compare[] {
  const comparisons: Compare[] = [];
  store.beforeWrite = (operation) => {
    if (operation.type === 'txn') comparisons.push(...operation.when);
  };
  return comparisons;
}

function countTickets(tx: Transaction): Promise<number> {
  return tx.count({ prefix: 't/' });
}

async function buy(tx: Transaction, buyer: number): Promise<boolean> {
  if ((await countTickets(tx)) >= 40) return false;
  tx.put(`t/${buyer}`, '');
  return true;
}

function readFirstEntry(tx: Transaction): Promise<unknown> {
  return tx.scan({ start: 'a' })[Symbol.asyncIterator]().next();
}

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const anyKey = fc.constantFrom(...KEYS);
const anyChange = fc.record({ key: anyKey, isDelete: fc.boolean() });
const anyScan = fc.record({
  stored: fc.subarray(KEYS),
  buffered: fc.array(anyChange, { maxLength: 3 }),
  start: anyKey,
  end: fc.constantFrom(...KEYS, 'i'),
  after: fc.option(anyKey),
  limit: fc.option(fc.integer({ min: 1, max: 4 }), { nil: undefined }),
  reverse: fc.boolean(),
  concurrent: anyChange,
});

// Guarantees: READ-5
test('a scan returns the snapshot with its own writes, and conflicts exactly with changes to the part that it has passed', async () => {
  await withStore([], async (db, store) => {
    const property = fc.property(anyScan, async (scan) => {
      const { stored, buffered, start, end, after, limit, reverse, concurrent } = scan;
      for (const key of KEYS) {
        if (stored.includes(key)) store.put(key, 'stored');
        else deleteKey(store, key);
      }
      const ordered = reverse ? KEYS.toReversed() : KEYS;
      const inRange = (key: string): boolean => key >= start && key < end;
      const candidates = ordered.slice(after === null ? 0 : ordered.indexOf(after) + 1).filter(inRange);
      const exists = (key: string): boolean => {
        const write = buffered.findLast((each) => each.key === key);
        return write === undefined ? stored.includes(key) : !write.isDelete;
      };
      const expected = candidates.filter(exists).slice(0, limit);
      const last = expected.length === limit ? candidates.indexOf(expected.at(-1) ?? '') : candidates.length;
      const isChange = !concurrent.isDelete || stored.includes(concurrent.key);

      const results: string[][] = [];
      const hasConflicted = await conflicts(
        db,
        async (tx) => {
          for (const { key, isDelete } of buffered) {
            if (isDelete) tx.delete(key);
            else tx.put(key, 'buffered');
          }
          results.push(await keysOf(tx.scan({ start, end }, { after, limit, reverse })));
        },
        () => (concurrent.isDelete ? deleteKey(store, concurrent.key) : store.put(concurrent.key, 'other')),
      );
      expect(results[0]).toEqual(expected);
      expect(hasConflicted).toBe(isChange && candidates.slice(0, last + 1).includes(concurrent.key));
    });
    await fc.assert(property, { numRuns: runs(400) });
  });
}, 60_000);

// Guarantees: READ-5
test.each([
  ['an insert', true, (store: StoreNode) => store.put('t/3', '')],
  ['an update', false, (store: StoreNode) => store.put('t/1', '')],
  ['a delete', true, (store: StoreNode) => deleteKey(store, 't/1')],
  ['a write outside the range', false, (store: StoreNode) => store.put('u', '')],
  [
    'a delete and an insert that keep the count',
    false,
    (store: StoreNode) => {
      deleteKey(store, 't/1');
      store.put('t/3', '');
    },
  ],
  [
    'an expiry',
    true,
    (store: StoreNode) => {
      store.clusterTimeMs = 2_000;
      store.apply({ type: 'keyExpire', limit: 10 });
    },
  ],
])('whether a count conflicts with %s: %s', async (_, expected, change) => {
  await withStore(['t/1'], async (db, store) => {
    await db.put('t/2', '', { ttlMs: 1_000 });
    expect(await conflicts(db, countTickets, () => change(store))).toBe(expected);
  });
});

const TICKET_STEPS = {
  count: countTickets,
  scan: (tx: Transaction) => keysOf(tx.scan({ prefix: 't/' })),
  get: (tx: Transaction) => tx.get('t/1'),
  put: (tx: Transaction) => Promise.resolve(tx.put('t/1', '')),
};

// Guarantees: READ-5
test.each([
  [['count', 'get'], 'update', true],
  [['count', 'scan'], 'update', true],
  [['scan', 'count'], 'update', true],
  [['put', 'count'], 'update', false],
  [['put', 'count'], 'rename', true],
  [['get', 'put', 'count'], 'rename', true],
] as const)(
  'whether the steps %j conflict with a concurrent %s of their key: %s',
  async (steps, change, expected) => {
    const read = async (tx: Transaction): Promise<void> => {
      for (const step of steps) await TICKET_STEPS[step](tx);
    };
    await withStore(['t/1', 't/2'], async (db, store) => {
      const hasConflicted = await conflicts(db, read, () => {
        if (change === 'rename') deleteKey(store, 't/1');
        store.put(change === 'rename' ? 't/3' : 't/1', '');
      });
      expect(hasConflicted).toBe(expected);
    });
  },
);

test('a count includes buffered puts, deletes and increments, and the commit compares only the stored keys', async () => {
  await withStore(['t/1', 't/2', 't/3'], async (db) => {
    const count = await db.namespace('t/').transact(
      async (tx) => {
        tx.put('1', 'replaced');
        tx.put('4', 'new');
        tx.increment('5');
        tx.delete('2');
        tx.delete('absent');
        tx.in(db).put('elsewhere', '');
        return await tx.count({ prefix: '' });
      },
      { maxAttempts: 1 },
    );
    expect([count, await db.count({ prefix: 't/' })]).toEqual([4, 4]);
  });
});

test('all pages, counts and keys are read at one revision, also when they are read concurrently', async () => {
  await withStore(KEYS, async (db, store) => {
    store.scheduleReadResponse = (respond) => {
      store.put(`c${store.revision}`, '');
      deleteKey(store, 'h');
      respond();
    };
    const all = { prefix: '' };
    const read = await db.transact((tx) => Promise.all([tx.count(all), keysOf(tx.scan(all)), tx.get('h')]));
    expect(read).toEqual([KEYS.length, KEYS, expect.objectContaining({ key: 'h' })]);
  });
});

test('a compaction during a scan runs the function again', async () => {
  await withStore(KEYS, async (db, store) => {
    let runCount = 0;
    const keys = await db.transact(async (tx) => {
      runCount += 1;
      await tx.get('a');
      if (runCount === 1) {
        deleteKey(store, 'a');
        store.apply({ type: 'compact', revision: store.revision });
      }
      return await keysOf(tx.scan({ prefix: '' }));
    });
    expect([runCount, keys]).toEqual([2, KEYS.slice(1)]);
  });
});

test('a range of 300 keys costs two comparisons, however often it and its keys are read', async () => {
  const keys = Array.from({ length: 300 }, (_, index) => `t/${index}`);
  await withStore(keys, async (db, store) => {
    store.maxPageRecords = 1_000;
    const comparisons = recordComparisons(store);
    await db.transact(async (tx) => {
      await tx.getMany(await keysOf(tx.scan({ prefix: 't/' })));
      await tx.count({ prefix: 't/' });
      tx.put('total', '300');
    });
    expect(comparisons.map(({ operand }) => operand.type)).toEqual(['count', 'modRevision']);
  });
});

test('a loop that ends early does not conflict with later keys', async () => {
  await withStore(['a', 'b'], async (db, store) => {
    expect(await conflicts(db, readFirstEntry, () => store.put('b', ''))).toBe(false);
    expect(await conflicts(db, readFirstEntry, () => store.put('a', ''))).toBe(true);
  });
});

test('the keys of locks and queues are neither read nor compared, unless the range asks for them', async () => {
  await withStore(['a', '~lock/x#1', '~m', 'é'], async (db, store) => {
    const visible = { start: 'a' };
    const read = await db.transact((tx) =>
      Promise.all([tx.count(visible), keysOf(tx.scan(visible, { reverse: true }))]),
    );
    expect(read).toEqual([3, ['é', '~m', 'a']]);
    const lock = (): void => store.put(`~lock/y#${store.revision}`, '');
    expect(await conflicts(db, (tx) => tx.count(visible), lock)).toBe(false);
    expect(await conflicts(db, (tx) => tx.count({ ...visible, includeInternal: true }), lock)).toBe(true);
  });
});

test('a scan can end at a key of the maximum length, and continue after it', async () => {
  const longest = 'k'.repeat(32 * 1024);
  await withStore([longest, 'l'], async (db) => {
    expect(await keysOf(db.scan({ start: 'k' }))).toEqual([longest, 'l']);
    const read = (tx: Transaction): Promise<unknown> => keysOf(tx.scan({ start: 'k' }, { limit: 1 }));
    expect(await conflicts(db, read, () => {})).toBe(false);
  });
});

test('sixty concurrent buyers of one client take turns, and get exactly the forty tickets', async () => {
  await withStore([], async (db, store) => {
    store.maxPageRecords = 1_000;
    const sold = await Promise.all(
      Array.from({ length: 60 }, (_, buyer) => db.transact((tx) => buy(tx, buyer), { maxAttempts: 2 })),
    );
    expect([sold.filter(Boolean).length, await db.count({ prefix: 't/' })]).toEqual([40, 40]);
  });
});

test('calls whose ranges overlap but differ take turns too', async () => {
  await withStore([], async (db, store) => {
    store.maxPageRecords = 1_000;
    const book = (slot: number): Promise<void> =>
      db.transact(
        async (tx) => tx.put(`w/z${slot}`, String(await tx.count({ start: `w/${slot}`, end: 'w0' }))),
        { maxAttempts: 2 },
      );
    await Promise.all(Array.from({ length: 40 }, (_, slot) => book(slot)));
    expect(await db.count({ prefix: 'w/' })).toBe(40);
  });
});

test('a function that returns before its read has finished writes nothing', async () => {
  await withStore([], async (db) => {
    let forgotten: Promise<unknown> | undefined;
    const committed = db.transact((tx) => {
      forgotten = Promise.allSettled([buy(tx, 1)]);
      tx.put('paid', '');
    });
    await expect(committed).rejects.toThrow('missing await?');
    await forgotten;
    expect(await db.count({ prefix: '' })).toBe(0);
  });
});

test('a range read is rejected after the transaction, with an option of db.scan, and on an incremented key', async () => {
  await withStore([], async (db) => {
    const all = { prefix: '' };
    const finished = await db.transact((tx) => tx);
    await expect(finished.count(all)).rejects.toThrow('already finished');
    await expect(keysOf(finished.scan(all))).rejects.toThrow('already finished');
    const options = { limit: 1, atRevision: 1 };
    await expect(db.transact((tx) => keysOf(tx.scan(all, options)))).rejects.toThrow('atRevision');
    const incrementAndScan = async (tx: Transaction): Promise<unknown> => {
      tx.increment('n');
      return await keysOf(tx.scan(all));
    };
    await expect(db.transact(incrementAndScan)).rejects.toThrow('after incrementing');
  });
});

test('a scan in a transaction decodes stored and buffered values with its codec', async () => {
  await withStore([], async (db) => {
    const numbers = db.namespace('n/').withCodec(json<number>());
    await numbers.put('a', 1);
    const values = await numbers.transact(async (tx) => {
      tx.put('b', 2);
      const found: number[] = [];
      for await (const { value } of tx.scan({ prefix: '' })) found.push(value);
      return found;
    });
    expect(values).toEqual([1, 2]);
  });
});

const USER_KEYS = ['u/1/', 'u/1/a', 'u/1/b', 'u/1/c'];

test.each([
  [undefined, USER_KEYS, USER_KEYS],
  [null, USER_KEYS, USER_KEYS],
  ['', USER_KEYS, []],
  ['u/0/z', USER_KEYS, []],
  ['u/1/', USER_KEYS.slice(1), []],
  ['u/1/b', ['u/1/c'], ['u/1/', 'u/1/a']],
  ['u/1/bb', ['u/1/c'], ['u/1/', 'u/1/a', 'u/1/b']],
  ['u/2/a', [], USER_KEYS],
  ['~lock/', [], USER_KEYS],
])('db.scan stays within its prefix with the cursor %j', async (after, following, preceding) => {
  await withStore(['u/0/a', ...USER_KEYS, 'u/2/a', 'u/2/b'], async (db) => {
    const range = { prefix: 'u/1/' };
    expect(await keysOf(db.scan(range, { after }))).toEqual(following);
    expect(await keysOf(db.scan(range, { after, reverse: true }))).toEqual(preceding.toReversed());
  });
});

test('a cursor is relative to the namespace, and reveals no internal key', async () => {
  await withStore(['a', 'n/1', 'n/2', 'n/3', '~lock/x#1', '~lock/x#2', '~m'], async (db) => {
    const all = { prefix: '' };
    expect(await keysOf(db.namespace('n/').scan(all, { after: '1', limit: 1 }))).toEqual(['2']);
    expect(await keysOf(db.scan(all, { after: '~lock/x#1' }))).toEqual(['~m']);
    expect(await keysOf(db.scan(all, { after: '~lock/x#2', reverse: true, limit: 1 }))).toEqual(['n/3']);
    expect(await keysOf(db.scan(all, { after: '', reverse: true }))).toEqual([]);
    // A query string such as ?after[]=1 gives an array.
    const query: object = { after: ['1'] };
    await expect(keysOf(db.scan(all, query))).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

test('a range with both a prefix and a start does not compile', () => {
  expectTypeOf<{ prefix: string; start: string }>().not.toExtend<Range>();
  expectTypeOf<{ prefix: string; end: string }>().not.toExtend<Range>();
  expectTypeOf<{ start: string; end: string }>().toExtend<Range>();
});
