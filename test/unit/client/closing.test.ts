import { expect, test } from 'vitest';

import { connect, type Db } from '../../../src/client/index.ts';
import { waitForContenders } from '../../support/wait-queues.ts';
import { StoreNode } from './store-node.ts';

/** Loops that first yield an existing item, and then continue until their client is closed. */
const LOOPS: Readonly<Record<string, (db: Db) => AsyncIterable<unknown>>> = {
  'a watch': (db) => db.watch({ prefix: '~' }, { from: 1 }),
  'a watch with a snapshot': (db) => db.watch({ prefix: '~' }, { from: 'snapshot' }),
  'the leaders of an election': (db) => db.election('primary').observe(),
};

test.each(Object.entries(LOOPS))('a loop over %s ends when its client is closed', async (_, over) => {
  await using store = await StoreNode.start();
  await using other = await connect(store.node.url);
  await other.election('primary').campaign('n1');
  const db = await connect(store.node.url);
  const loop = over(db)[Symbol.asyncIterator]();
  expect((await loop.next()).done).toBe(false);
  const rest = (async () => {
    while ((await loop.next()).done !== true);
  })();
  await db.close();
  await rest;
});

test.each(Object.entries(LOOPS))(
  'a loop over %s that has just begun ends when its client is closed',
  async (_, over) => {
    await using store = await StoreNode.start();
    const db = await connect(store.node.url);
    const first = over(db)[Symbol.asyncIterator]().next();
    await db.close();
    expect((await first).done).toBe(true);
  },
);

test('the changes of a cache end when its client is closed', async () => {
  await using store = await StoreNode.start();
  const db = await connect(store.node.url);
  const cache = await db.cache({ prefix: '' });
  const next = cache.changes().next();
  await db.close();
  expect(await next).toMatchObject({ done: true });
});

test('a scan that is interrupted by the end of its client fails, because it is incomplete', async () => {
  await using store = await StoreNode.start();
  const db = await connect(store.node.url);
  const next = db.scan({ prefix: '' })[Symbol.asyncIterator]().next();
  const failed = expect(next).rejects.toMatchObject({ code: 'CLOSED' });
  await db.close();
  await failed;
});

test('a job that is unfinished when the loop continues is available to the next worker', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const queue = db.queue('mails', { backoffMs: 0 });
  await queue.push('first');
  await queue.push('second');
  const seen: string[] = [];
  while (seen.length < 3) {
    await using job = await queue.take();
    seen.push(job.entry.text());
    if (seen.length > 1) await job.done();
  }
  expect(seen).toEqual(['first', 'first', 'second']);
  await waitForContenders(db, '~', 0);
});
