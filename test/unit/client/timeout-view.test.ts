/** `withTimeout`. test/process/node/failed-calls.test.ts checks which calls the deadline applies to. */
import { expect, test } from 'vitest';

import { connect, json } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

test('derived views inherit the deadline, and a later timeout replaces it', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, { timeoutMs: 600_000 });
  const view = db.withTimeout(1).namespace('app/').withCodec(json());
  store.scheduleReadResponse = () => {};
  await expect(view.get('a')).rejects.toMatchObject({ code: 'TIMEOUT' });
  await expect(view.queue('jobs').counts()).rejects.toMatchObject({ code: 'TIMEOUT' });
  store.scheduleReadResponse = (respond) => void setTimeout(respond, 20);
  store.put('app/a', '1');
  expect((await view.get('a', { timeoutMs: 600_000 }))?.value).toBe(1);
  expect((await view.withTimeout(600_000).get('a'))?.value).toBe(1);
  expect((await db.get('app/a'))?.text()).toBe('1');
});

test('a call that bypasses a transaction is rejected through any view of the client', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const view = db.withTimeout(60_000);
  await expect(db.transact(() => view.put('a', '1'))).rejects.toThrow('would bypass the transaction');
  await expect(view.transact(() => db.put('a', '1'))).rejects.toThrow('would bypass the transaction');
  await view.transact((tx) => tx.in(db.namespace('app/')).put('a', '1'));
});

test('transactions of different views take turns', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const increments = Array.from({ length: 50 }, () =>
    db
      .withTimeout(60_000)
      .transact(async (tx) => tx.put('n', String(Number((await tx.get('n'))?.text() ?? 0) + 1)), {
        maxAttempts: 3,
      }),
  );
  await Promise.all(increments);
  expect((await db.get('n'))?.text()).toBe('50');
});

test.for([0, -1, Infinity, Number.NaN, undefined, '3000'])('withTimeout rejects %s', async (timeoutMs) => {
  await using db = await connect('quorate://127.0.0.1:1', { lazy: true });
  expect(() => Reflect.apply(db.withTimeout.bind(db), null, [timeoutMs])).toThrow('timeoutMs must be');
});
