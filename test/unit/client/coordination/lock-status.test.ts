import { hostname } from 'node:os';
import { expect, test } from 'vitest';

import { connectWithPlatform } from '../../../../src/client/connect.ts';
import { connect, type Db } from '../../../../src/client/index.ts';
import { nodePlatform } from '../../../support/node-platform.ts';
import { waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

const SELF = `${hostname()} pid ${process.pid}`;

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

/** All keys with this prefix, in order. */
async function texts(db: Db, prefix: string): Promise<readonly string[]> {
  const found: string[] = [];
  for await (const entry of db.scan({ prefix })) found.push(entry.text());
  return found;
}

test('a lock shows its holder, the remaining time, and the waiting clients in their order', async () => {
  await withStore(async (db) => {
    expect(await db.lockStatus('jobs')).toEqual({ holder: undefined, remainingMs: undefined, waiting: [] });
    await using lock = await db.lock('jobs', { ttlMs: 7_000 });
    const others = ['b', 'a', ''].map(async (label, place) => {
      await waitForContenders(db, '~lock/jobs#', place + 1);
      return await db.lock('jobs', { label });
    });
    await waitForContenders(db, '~lock/jobs#', 4);
    const { holder, remainingMs, waiting } = await db.lockStatus('jobs');
    expect(holder).toMatchObject({ label: SELF, token: lock.token });
    expect(await db.leases.get(holder?.lease ?? 0n)).toMatchObject({ ttlMs: 7_000, remainingMs });
    expect(waiting.map(({ label }) => label)).toEqual(['b', 'a', '']);
    await lock.release();
    for (const each of others) await (await each).release();
  });
});

test('a lock key that was written without a lease shows a holder and no remaining time', async () => {
  await withStore(async (db, store) => {
    store.put('~lock/jobs#0000000000000001', 'me');
    const { holder, remainingMs } = await db.lockStatus('jobs');
    expect([holder, remainingMs]).toEqual([{ label: 'me', token: store.revision, lease: 0n }, undefined]);
  });
});

test('semaphores and queue jobs record who holds them, and a client without a default name records none', async () => {
  await withStore(async (db, store) => {
    const semaphore = db.semaphore('exports', 1);
    await semaphore.acquire({ label: 'first' });
    const stop = new AbortController();
    const gaveUp = expect(semaphore.acquire({ signal: stop.signal })).rejects.toMatchObject({
      code: 'ABORTED',
    });
    await waitForContenders(db, '~semaphore/exports#next/', 1);
    expect(await texts(db, '~semaphore/exports#')).toEqual(['first', SELF]);
    stop.abort();
    await gaveUp;

    await db.queue('mails').push('a mail');
    await db.queue('mails').take({ label: 'worker 7' });
    expect(await texts(db, '~queue/mails#worker/')).toEqual([expect.stringContaining('"who":"worker 7"')]);

    await using page = await connectWithPlatform(nodePlatform, store.node.url, {});
    await page.lock('jobs');
    expect((await db.lockStatus('jobs')).holder?.label).toBe('');
  });
});

test('campaign rejects the label option with INVALID_ARGUMENT', async () => {
  await withStore(async (db) => {
    const election = db.election('primary');
    const both: unknown = Reflect.apply(Reflect.get(election, 'campaign'), election, ['a', { label: 'b' }]);
    await expect(both).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

test('the name of a holder is text', async () => {
  await withStore(async (db) => {
    const lock: unknown = Reflect.apply(Reflect.get(db, 'lock'), db, ['jobs', { label: new Uint8Array(1) }]);
    await expect(lock).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: '"label" must be a string',
    });
  });
});
