/** The SDK's locks, elections, semaphores and fences. */
import assert from 'node:assert/strict';
import type { Db } from 'quorate-kv';

import { type Call, fixed, sized } from './contract.ts';
import { assertValue, inGo } from './steps.ts';

export const SDK_COORDINATION: readonly Call[] = [
  fixed(
    'lock, until it is held',
    ['commit'],
    async ({ db, key, timed }) => {
      await using lock = await timed(() => db.lock(key));
      assert.ok((await db.verify(lock)).holds);
    },
    inGo('lock'),
  ),
  fixed(
    'withLock',
    ['commit', 'commit'],
    async ({ db, key, timed }) => {
      assert.ok((await timed(() => db.withLock(key, (lock) => lock.token))) > 0);
      await assertFree(db, key);
    },
    inGo('lockAndUnlock'),
  ),
  fixed('tryLock and release', ['commit', 'commit'], async ({ db, key, timed }) => {
    await timed(async () => {
      await using lock = await db.tryLock(key);
      assert.ok(lock);
    });
    await assertFree(db, key);
  }),
  fixed('tryLock on a held lock', ['commit'], async ({ db, other, key, timed }) => {
    const held = await other.lock(key);
    assert.equal(await timed(() => db.tryLock(key)), undefined);
    await held.release();
  }),
  fixed(
    'release, until a waiter holds the lock',
    ['commit'],
    async ({ db, other, key, timed }) => {
      const held = await db.lock(key);
      const waiting = other.lock(key);
      while ((await other.lockStatus(key)).waiting.length === 0);
      const [next] = await timed(() => Promise.all([waiting, held.release()]));
      assert.ok(next.token > held.token);
      await next.release();
    },
    inGo('handOver'),
  ),
  fixed('lockStatus', ['read'], async ({ db, key, timed }) => {
    await using lock = await db.lock(key);
    assert.equal((await timed(() => db.lockStatus(key))).holder?.token, lock.token);
  }),
  sized('listLocks', ['get'], async ({ db, key, items, timed }) => {
    const locks = await Promise.all(items.map((item) => db.lock(item.key)));
    assert.equal((await timed(() => db.listLocks({ prefix: key }))).items.length, items.length);
    await Promise.all(locks.map((lock) => lock.release()));
  }),
  fixed('verify', ['read'], async ({ db, key, timed }) => {
    await using lock = await db.lock(key);
    assert.ok((await timed(() => db.verify(lock))).holds);
  }),
  fixed('put with a fence', ['commit'], async ({ db, key, value, timed }) => {
    await using fence = await db.lock(key);
    await timed(() => db.put(key, value, { fence }));
    await assertValue(db, key, value);
  }),
  fixed('fence a prefix and remove it', ['commit', 'commit'], async ({ db, key, timed }) => {
    await timed(async () => {
      await db.fences.set(key, { lock: key });
      assert.ok(await db.fences.remove(key));
    });
  }),
  fixed(
    'campaign and resign',
    ['commit', 'commit'],
    async ({ db, key, value, timed }) => {
      await timed(async () => (await db.election(key).campaign(value)).resign());
      assert.equal(await db.election(key).leader(), undefined);
    },
    inGo('campaignAndResign'),
  ),
  fixed(
    'proclaim',
    ['commit'],
    async ({ db, key, value, timed }) => {
      await using leadership = await db.election(key).campaign('first');
      await timed(() => leadership.proclaim(value));
      assert.equal((await db.election(key).leader())?.text(), value);
    },
    inGo('proclaim'),
  ),
  fixed(
    'leader of an election',
    ['read'],
    async ({ db, key, value, timed }) => {
      const leadership = await db.election(key).campaign(value);
      assert.equal((await timed(() => db.election(key).leader()))?.text(), value);
      await leadership.resign();
    },
    inGo('leader'),
  ),
  fixed('observe an election', ['read'], async ({ db, key, value, timed }) => {
    const leadership = await db.election(key).campaign(value);
    await using leaders = db.election(key).observe();
    assert.equal((await timed(() => leaders.next())).value?.text(), value);
    await leadership.resign();
  }),
  fixed('semaphore: acquire and release', ['commit', 'commit'], async ({ db, key, timed }) => {
    await timed(async () => (await db.semaphore(key, 3).acquire()).release());
    assert.deepEqual((await db.listLocks({ kind: 'semaphore', prefix: key })).items, []);
  }),
];

async function assertFree(db: Db, name: string) {
  assert.equal((await db.lockStatus(name)).holder, undefined);
}
