import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

test('every kind of write can give a key a time to live, and every entry says what is left', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.put('a', 'x', { ttlMs: 100 });
  await db.put('a', 'y', { keepTtl: true });
  await db.put('b', 'x', { ttlMs: 1 });
  await db.put('b', 'y', { ttlMs: undefined });
  expect(await db.increment('c', 1n, { ttlMs: 300 })).toMatchObject({ value: 1n, remainingMs: 300 });
  await db.txn({
    do: [
      { put: 'd', value: 'x', ttlMs: 400 },
      { increment: 'e', ttlMs: 500 },
    ],
  });
  await db.transact(async (tx) => {
    tx.put('f', 'x', { ttlMs: 600 });
    tx.increment('g', 1n, { ttlMs: 700 });
    tx.increment('g', 1n, { ttlMs: 9 });
    expect((await tx.get('f'))?.remainingMs).toBe(600);
  });
  const left: (number | undefined)[] = [];
  for await (const { remainingMs } of db.scan({ prefix: '' })) left.push(remainingMs);
  expect(left).toEqual([100, undefined, 300, 400, 500, 600, 700]);
  expect((await db.get('a'))?.toJSON()).toMatchObject({ value: 'y', remainingMs: 100 });
});

test('touch changes only the time of a key, and creates none', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.put('a', 'x', { ttlMs: 100 });
  expect([await db.touch('a', { ttlMs: 900 }), await db.touch('b', { ttlMs: 900 })]).toEqual([true, false]);
  const [a, b] = await db.getMany(['a', 'b']);
  expect([a?.text(), a?.remainingMs, b]).toEqual(['x', 900, undefined]);
});

test('an invalid time, or one together with a lease, is rejected and changes nothing', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const calls = [
    ...[0, -1, -0.5, Number.NaN, Infinity, 2 ** 40 + 1].flatMap((ttlMs) => [
      db.put('a', 'x', { ttlMs }),
      db.increment('a', 1n, { ttlMs }),
      db.touch('a', { ttlMs }),
    ]),
    db.put('a', 'x', { ttlMs: 100, lease: 7n }),
    db.put('a', 'x', { ttlMs: 100, keepTtl: true }),
    db.txn({ do: [{ put: 'a', value: 'x', ttlMs: 100, keepLease: true }] }),
  ];
  for (const outcome of await Promise.allSettled(calls)) {
    expect(outcome).toMatchObject({ reason: { code: 'INVALID_ARGUMENT' } });
  }
  expect(store.revision).toBe(1);
});

test('in transact, keepTtl and keepLease keep what an earlier write of the transaction has left', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const { id: lease } = await db.leases.grant({ ttlMs: 60_000 });
  const keeps = [{ keepTtl: true }, { keepLease: true }, { keepTtl: true, keepLease: true }];
  const firsts = [null, {}, { ttlMs: 600 }, { lease }, ...keeps];
  for (const stored of [{ ttlMs: 100 }, { lease }]) {
    for (const [first, second] of firsts.flatMap((each) => keeps.map((keep) => [each, keep] as const))) {
      await Promise.all([db.put('alone', '0', stored), db.put('together', '0', stored)]);
      await (first === null ? db.delete('alone') : db.put('alone', '1', first));
      await db.put('alone', '2', second);
      await db.transact((tx) => {
        if (first === null) tx.delete('together');
        else tx.put('together', '1', first);
        tx.put('together', '2', second);
      });
      const entries = await db.getMany(['alone', 'together']);
      const [alone, together] = entries.map((it) => [stored, first, second, it?.remainingMs, it?.lease]);
      expect(together).toEqual(alone);
    }
  }
});
