import { once } from 'node:events';
import { expect, test } from 'vitest';

import { connect, type Db } from '../../../../src/client/index.ts';
import { StoreNode } from '../store-node.ts';

async function withStore(use: (db: Db) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db);
}

test('the pages of a list have each lock once, whatever its name, and no stray key', async () => {
  await withStore(async (db) => {
    const names = ['a', 'a!', 'a#b', 'a$', 'a%23', 'app/x', 'é'];
    for (const name of names) await db.lock(name, { label: name });
    for (const stray of ['~lock/stray', '~lock/%41#1', '~lock/\uDC80#1']) await db.put(stray, '');
    const seen = [];
    let after: string | undefined;
    do {
      const page = await db.listLocks({ after, limit: 2 });
      seen.push(...page.items.map(({ name, holders }) => [name, holders[0]?.label]));
      after = page.next;
    } while (after !== undefined);
    expect(seen).toHaveLength(names.length);
    expect(seen).toEqual(expect.arrayContaining(names.map((name) => [name, name])));
    expect((await db.namespace('app/').listLocks()).items).toMatchObject([{ name: 'x' }]);
    expect((await db.listLocks({ prefix: 'a#' })).items).toMatchObject([{ name: 'a#b' }]);
  });
});

test('forceRelease frees a lock only for the token that holds it', async () => {
  await withStore(async (db) => {
    const stuck = await db.lock('jobs', { label: 'stuck' });
    const watch = db.watch({ prefix: '~lock/' }, { from: stuck.token + 1 });
    const joined = watch[Symbol.asyncIterator]().next();
    const next = db.lock('jobs', { label: 'next' });
    await joined;
    const [lock] = (await db.listLocks()).items;
    expect(lock).toMatchObject({
      holders: [{ label: 'stuck', token: stuck.token, remainingMs: expect.any(Number) }],
      waiting: [{ label: 'next' }],
      waitingCount: 1,
    });
    expect(await db.forceRelease('jobs', lock?.waiting[0]?.token ?? 0)).toBe(false);
    const lost = once(stuck.lost, 'abort');
    expect(await db.forceRelease('jobs', stuck.token)).toBe(true);
    await Promise.all([lost, next]);
    expect(await db.forceRelease('jobs', stuck.token)).toBe(false);
  });
});

test('semaphores, elections and queues are listed', async () => {
  await withStore(async (db) => {
    const kind = 'semaphore';
    const { token } = await db.semaphore('s', 2).acquire();
    await db.semaphore('s', 2).acquire();
    expect(await db.forceRelease('s', token, { kind })).toBe(true);
    expect((await db.listLocks({ kind })).items).toMatchObject([{ name: 's', holderCount: 1 }]);
    await db.election('e').campaign('me');
    expect((await db.listLocks({ kind: 'election' })).items).toMatchObject([{ holders: [{ label: 'me' }] }]);
    await db.queue('mails').push('a');
    expect((await db.listQueues()).items).toEqual([
      { name: 'mails', waiting: 1, delayed: 0, running: 0, dead: 0, isPaused: false },
    ]);
  });
});

test('revert writes an earlier version again, unless the key has changed', async () => {
  await withStore(async (db) => {
    const before = await db.put('other', '');
    const old = await db.put('k', 'old');
    await db.put('other', '');
    const seen = await db.put('k', 'new', { ttlMs: 60_000 });
    await expect(db.revert('k', old.revision, { ifRevision: old.revision })).rejects.toMatchObject({
      code: 'CONFLICT',
    });
    await db.revert('k', old.revision, { ifRevision: seen.revision });
    expect((await db.get('k'))?.toJSON()).toMatchObject({ value: 'old', remainingMs: expect.any(Number) });
    expect(await db.revert('k', before.revision)).toMatchObject({ type: 'delete' });
    await db.compact(old.revision + 1);
    await db.revert('k', old.revision, { ifRevision: 0 });
    expect((await db.get('k'))?.text()).toBe('old');
    await expect(db.revert('k', before.revision)).rejects.toMatchObject({ code: 'COMPACTED' });
  });
});

test('after all history is compacted, revert finds only the current version', async () => {
  await withStore(async (db) => {
    const old = await db.put('k', 'old');
    const current = await db.put('k', 'new');
    const { revision } = await db.put('other', '');
    await db.compact(revision + 1);
    await expect(db.revert('k', old.revision)).rejects.toMatchObject({ code: 'COMPACTED' });
    await expect(db.revert('absent', old.revision)).rejects.toMatchObject({ code: 'COMPACTED' });
    expect(await db.revert('k', current.revision)).toMatchObject({ type: 'put' });
    expect((await db.get('k'))?.text()).toBe('new');
  });
});
