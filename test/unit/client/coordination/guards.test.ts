import { once } from 'node:events';
import { expect, test } from 'vitest';

import { connect, type Db } from '../../../../src/client/index.ts';
import { failedResponse } from '../scripted-node.ts';
import { StoreNode } from '../store-node.ts';

interface Held extends AsyncDisposable {
  readonly lost: AbortSignal;
}

const KINDS: Readonly<Record<string, (db: Db) => Promise<Held>>> = {
  'a lock': async (db) => await db.lock('jobs', { ttlMs: 60_000 }),
  'an election': async (db) => await db.election('primary').campaign('me', { ttlMs: 60_000 }),
  'a permit of a semaphore': async (db) => await db.semaphore('exports', 1).acquire({ ttlMs: 60_000 }),
  'an item of a queue': async (db) => {
    await db.queue('mails').push('mail');
    return await db.queue('mails').take({ ttlMs: 60_000 });
  },
};

test.each(Object.entries(KINDS))(
  'the holder of %s is notified when another client deletes all keys, and the next client can get it',
  async (_, take) => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    await using other = await connect(store.node.url);
    const held = await take(db);
    const lost = once(held.lost, 'abort');
    await other.delete({ all: true, includeInternal: true });
    await lost;
    expect(held.lost.reason).toMatchObject({ code: 'LEASE_NOT_FOUND' });
    const next = await take(other);
    expect(next.lost.aborted).toBe(false);
    await next[Symbol.asyncDispose]();
    expect(next.lost.aborted).toBe(false);
  },
);

test('a client that got a lock after the history was compacted is still notified when its lock key is deleted', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await using other = await connect(store.node.url);
  const first = await other.lock('jobs');
  const waiting = db.lock('jobs', { ttlMs: 60_000 });
  while ((await other.lockStatus('jobs')).waiting.length === 0);
  const { revision } = await other.put('a', 'b');
  await other.compact(revision);
  await first.release();
  const second = await waiting;
  const lost = once(second.lost, 'abort');
  await other.delete({ prefix: '~' });
  await lost;
});

/**
 * Rejects the first watch permanently, as nodes do while a permission is missing. `rejected` resolves when
 * that has happened.
 */
function rejectingOnce(store: StoreNode): { readonly rejected: Promise<unknown> } {
  const { watch } = store.node.script;
  const rejection = new AbortController();
  store.node.script = {
    ...store.node.script,
    watch: (message, to) => {
      if (message.type !== 'watch' || rejection.signal.aborted) return watch?.(message, to);
      to.send(failedResponse(message.id, 'PERMISSION_DENIED'));
      rejection.abort();
    },
  };
  return { rejected: once(rejection.signal, 'abort') };
}

function deleteUnder(store: StoreNode, start: string): void {
  const target = { start: Buffer.from(start), end: Buffer.of() };
  store.apply({ type: 'delete', target, conditions: [], returnPrevious: false });
}

test('a lock holder whose watch was rejected is still notified when its lock key is deleted', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const { rejected } = rejectingOnce(store);
  const held = await db.lock('jobs', { ttlMs: 3_000 });
  const lost = once(held.lost, 'abort');
  await rejected;
  deleteUnder(store, '~');
  await lost;
  expect(held.lost.reason).toMatchObject({ code: 'LEASE_NOT_FOUND' });
});

test('a queue worker whose watch was rejected is still notified when another worker takes over its item', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const { rejected } = rejectingOnce(store);
  await db.queue('mails').push('mail');
  const job = await db.queue('mails').take({ ttlMs: 3_000 });
  const lost = once(job.lost, 'abort');
  await rejected;
  deleteUnder(store, job.waitQueue);
  store.put(job.waitQueue, 'the next worker');
  await lost;
  expect(job.lost.reason).toMatchObject({ code: 'LEASE_NOT_FOUND' });
});
