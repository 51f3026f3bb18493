import { expect, expectTypeOf, test } from 'vitest';

import {
  connect,
  type Db,
  type Entry,
  type PutResult,
  type Txn,
  type TxnStep,
} from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

test('a transaction runs either do or otherwise in one revision, and returns one result for each step', async () => {
  await withStore(async (db) => {
    const first = await db.txn({
      when: [{ key: 'a', version: 0 }],
      do: [{ put: 'a', value: 'one' }, { increment: 'n', by: 5n }, { get: 'a' }],
      otherwise: [{ get: 'a' }],
    });
    expect(first).toMatchObject({
      succeeded: true,
      revision: 2,
      results: [{ revision: 2 }, { value: 5n }, {}],
    });
    if (!first.succeeded) throw new Error('it did succeed');
    expectTypeOf(first.results[0]).toEqualTypeOf<PutResult>();
    expectTypeOf(first.results[1].value).toEqualTypeOf<bigint>();
    expectTypeOf(first.results[2]).toEqualTypeOf<Entry | undefined>();
    expect(first.results[2]?.text()).toBe('one');

    const second = await db.txn({
      when: [{ key: 'a', version: 0 }],
      do: [{ put: 'a', value: 'two' }],
      otherwise: [{ getMany: ['a', 'b'] }, { count: { prefix: '' } }, { scan: { prefix: '' }, limit: 1 }],
    });
    if (second.succeeded) throw new Error('a was there');
    expect(second.revision).toBe(2);
    const [many, count, page] = second.results;
    expect(many.map((entry) => entry?.text())).toEqual(['one', undefined]);
    expect(count).toBe(2);
    expect(page.entries.map(({ key }) => key)).toEqual(['a']);
    expect(page.more).toBe(true);
  });
});

test('a transaction without comparisons always succeeds, and succeeded has the type true', async () => {
  await withStore(async (db) => {
    const { succeeded, results } = await db.txn({ do: [{ increment: 'n' }, { get: 'n' }] });
    expectTypeOf(succeeded).toEqualTypeOf<true>();
    expect([results[0].value, results[1]?.text()]).toEqual([1n, '1']);
  });
});

test('changing the buffer of a comparison right after the call does not affect the transaction', async () => {
  await withStore(async (db) => {
    await db.put('a', 'one');
    const value = Buffer.from('one');
    const asked = db.txn({ when: [{ key: 'a', value }], do: [{ get: 'a' }] });
    value.fill(0);
    expect((await asked).succeeded).toBe(true);
  });
});

test('transactions can be nested, and all kinds of comparisons are distinguished', async () => {
  await withStore(async (db) => {
    await db.put('a', 'x');
    await db.put('a', 'y');
    const holds = async (compare: Txn['when']): Promise<boolean> =>
      (await db.txn({ when: compare, do: [{ get: 'a' }] })).succeeded;
    expect(await holds([{ key: 'a', value: 'y' }])).toBe(true);
    expect(await holds([{ key: 'a', value: 'y', operator: '!=' }])).toBe(false);
    expect(await holds([{ key: 'a', version: 2 }])).toBe(true);
    expect(await holds([{ key: 'a', createRevision: 2 }])).toBe(true);
    expect(await holds([{ key: 'a', modRevision: 2, operator: '>' }])).toBe(true);
    expect(await holds([{ key: 'a', lease: 0n }])).toBe(true);
    expect(await holds([{ prefix: '', modRevision: 3, operator: '<' }])).toBe(false);

    const nested = await db.txn({
      do: [
        { put: 'b', value: '1' },
        { txn: { when: [{ key: 'b', version: 0 }], do: [{ put: 'c', value: '2' }] } },
      ],
    });
    expect(nested.results[1].succeeded).toBe(true);
    expect((await db.get('c'))?.modRevision).toBe(nested.revision);
  });
});

test('a read-only transaction is sent as a read, and a failed one names the step', async () => {
  await withStore(async (db, store) => {
    await db.put('a', 'x');
    await db.txn({ do: [{ get: 'a' }, { count: { prefix: '' } }] });
    expect(store.queries.map(({ type }) => type)).toEqual(['txn']);
    const failing = db.txn({
      do: [
        { put: 'b', value: '1' },
        { put: 'a', value: 'y', ifAbsent: true },
      ],
    });
    await expect(failing).rejects.toMatchObject({ code: 'CONFLICT', details: { at: 'do[1]' } });
    expect(await db.get('b')).toBeUndefined();
  });
});

test('an invalid transaction is rejected and changes nothing', async () => {
  await withStore(async (db, store) => {
    const rejected = async (txn: unknown, code: string): Promise<void> => {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- as a program without types may call it
      await expect(db.txn(txn as { do: TxnStep[] })).rejects.toMatchObject({ code, outcome: 'not-applied' });
    };
    const put = { put: 'a', value: 'x' };
    await rejected({ do: [put, put] }, 'DUPLICATE_KEY');
    await rejected({ do: Array.from({ length: 129 }, () => ({ get: 'a' })) }, 'TOO_MANY_OPERATIONS');
    await rejected({ wenn: [], do: [put] }, 'INVALID_ARGUMENT');
    await rejected({ do: [{ ...put, ifRevison: 3 }] }, 'INVALID_ARGUMENT');
    await rejected({ do: [{ ...put, get: 'a' }] }, 'INVALID_ARGUMENT');
    await rejected({ when: [{ key: 'a' }], do: [put] }, 'INVALID_ARGUMENT');
    await rejected({ when: [{ key: 'a', value: 'x', version: 1 }], do: [put] }, 'INVALID_ARGUMENT');
    await rejected({ when: [{ key: 'a', prefix: 'b', version: 1 }], do: [put] }, 'INVALID_ARGUMENT');
    await rejected({ when: [{ key: 'a', version: 1, operator: '==' }], do: [put] }, 'INVALID_ARGUMENT');
    expect(store.revision).toBe(1);
  });
});

test('earlier revisions can be read, and the error for a future or compacted one names the nearest readable one', async () => {
  await withStore(async (db) => {
    for (const value of ['one', 'two', 'three']) await db.put('a', value);
    await db.put('b', 'x');
    await db.delete('a');
    expect((await db.get('a', { atRevision: 3 }))?.text()).toBe('two');
    expect(await db.getWithMetadata('a', { atRevision: 4 })).toMatchObject({
      revision: 4,
      entry: { modRevision: 4 },
    });
    expect((await db.getMany(['a', 'b'], { atRevision: 2 })).map((each) => each?.text())).toEqual([
      'one',
      undefined,
    ]);
    expect(await db.count({ prefix: '' }, { atRevision: 5 })).toBe(2);
    expect(await db.count({ prefix: '' })).toBe(1);
    await expect(db.get('a', { atRevision: 9 })).rejects.toMatchObject({
      code: 'FUTURE_REVISION',
      details: { revision: 6 },
    });
    expect(await db.compact(4)).toEqual({ compactRevision: 4, revision: 6 });
    await expect(db.count({ prefix: '' }, { atRevision: 3 })).rejects.toMatchObject({
      code: 'COMPACTED',
      details: { compactRevision: 4 },
    });
    await expect(db.compact(3)).rejects.toMatchObject({ code: 'COMPACTED' });
    await expect(db.get('a', { atRevision: 0 })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

test('all pages of a scan have the revision of the first one, whatever is written in the meantime', async () => {
  await withStore(async (db, store) => {
    for (const key of ['a', 'b', 'c', 'd', 'e', 'f', 'g']) store.put(key, 'old');
    const seen: string[] = [];
    for await (const entry of db.scan({ prefix: '' })) {
      seen.push(`${entry.key}=${entry.text()}`);
      const target = { start: Buffer.from('e'), end: null };
      store.apply({ type: 'delete', target, conditions: [], returnPrevious: false });
      store.put('f', 'new');
      store.put('cc', 'new');
    }
    expect(seen).toEqual(['a=old', 'b=old', 'c=old', 'd=old', 'e=old', 'f=old', 'g=old']);
  });
});

test('results that are too large for one response are rejected completely: reads, deletions and transactions', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.put('large', new Uint8Array(1 << 20));
  const often = Array.from({ length: 8 }, () => 'large');
  const rejection = { code: 'RESULT_TOO_LARGE', outcome: 'not-applied', details: { limit: 8 << 20 } };
  await expect(db.getMany(often)).rejects.toMatchObject(rejection);
  await expect(db.getMany(often, { atRevision: 2 })).rejects.toMatchObject(rejection);
  const gets = often.map((key) => ({ get: key }));
  await expect(db.txn({ do: gets })).rejects.toMatchObject({ ...rejection, details: { at: 'do[7]' } });
  await expect(db.txn({ do: [{ put: 'a', value: '1' }, ...gets] })).rejects.toMatchObject(rejection);
  expect(await db.get('a')).toBeUndefined();
});

test('scans and counts can filter by create and mod revision, across pages and in transactions', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  for (let at = 10; at < 40; at += 1) await db.put(`k${at}`, '1');
  await db.put('k12', '2');
  const all = { prefix: '' };
  const keys: string[] = [];
  for await (const entry of db.scan(all, { minModRevision: 30 })) keys.push(entry.key);
  expect(keys).toEqual(['k12', 'k38', 'k39']);
  expect(await db.count(all, { minModRevision: 30, maxCreateRevision: 20 })).toBe(1);
  expect(await db.count(all, { maxModRevision: 31, atRevision: 31 })).toBe(30);
  const { results } = await db.txn({ do: [{ scan: all, minModRevision: 32, reverse: true }] });
  expect(results[0]).toMatchObject({ entries: [{ key: 'k12' }], more: false });
  await expect(db.count(all, { minModRevision: 0 })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
});

test('changing the lists of a transaction while it is in progress does not affect it', async () => {
  await withStore(async (db) => {
    const keys = ['a', 'b'];
    const steps = [{ put: 'a', value: '1' }, { getMany: keys }, { txn: { do: [{ get: 'a' }] } }];
    const result = db.txn({ do: steps });
    steps.length = 0;
    keys.length = 0;
    expect((await result).results).toHaveLength(3);
  });
});
