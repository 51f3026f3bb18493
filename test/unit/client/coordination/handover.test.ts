/** What it costs to pass a lock, a leadership or a permit to the next program. */
import { expect, test } from 'vitest';

import { connect, type Db, type LockHandle } from '../../../../src/client/index.ts';
import { waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

/** No renewal comes between the requests that the tests count. */
const HOLD = { ttlMs: 600_000 };
const WAITERS = 12;

type Acquire = (db: Db) => Promise<LockHandle>;

const lock: Acquire = (db) => db.lock('a', HOLD);
const campaign: Acquire = (db) => db.election('a').campaign('me', HOLD);
const permit: Acquire = (db) => db.semaphore('a', 1).acquire(HOLD);

/** Returns a holder, and the calls of the programs behind it in their order. */
async function queueUp(db: Db, acquire: Acquire) {
  const holder = await acquire(db);
  const waiters: Promise<LockHandle>[] = [];
  while (waiters.length < WAITERS) {
    waiters.push(acquire(db));
    await waitForContenders(db, '~', waiters.length + 1);
  }
  return { holder, waiters };
}

function watchesOfWaiters({ node }: StoreNode) {
  return node.connections
    .flatMap(({ received }) => received)
    .filter((message) => message.type === 'watch')
    .filter(({ range, filter }) => filter === 'deletes' && range.end !== null);
}

test.each([
  { what: 'a lock', acquire: lock, expected: ['leaseRevoke'], maxReads: 1 },
  { what: 'a leadership', acquire: campaign, expected: ['leaseRevoke'], maxReads: 1 },
  { what: 'a permit', acquire: permit, expected: ['leaseRevoke', 'txn'], maxReads: 2 },
])(
  '$what passes on with the commits $expected, and waits for no read',
  async ({ acquire, expected, maxReads }) => {
    await using store = await StoreNode.start();
    store.maxPageRecords = 1_000;
    await using db = await connect(store.node.url);
    const { holder, waiters } = await queueUp(db, acquire);
    const { scheduleReadResponse } = store;
    let held = holder;
    for (const waiter of waiters) {
      const commits: string[] = [];
      const unanswered: (() => void)[] = [];
      store.beforeWrite = ({ type }) => commits.push(type);
      store.scheduleReadResponse = (respond) => unanswered.push(respond);
      store.queries.length = 0;
      await held.release();
      held = await waiter;
      expect(commits).toEqual(expected);

      store.scheduleReadResponse = scheduleReadResponse;
      for (const respond of unanswered) respond();
      // After two round trips, the programs further back have had their events and sent their reads.
      for (const _ of [1, 2]) expect((await db.verify(held)).holds).toBe(true);
      expect(store.queries.filter(({ type }) => type === 'txn').length).toBeLessThanOrEqual(maxReads);
    }
  },
);

test('a release reaches three waiting clients, however many there are', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const { holder, waiters } = await queueUp(db, lock);
  const [first = ''] = await waitForContenders(db, '~', WAITERS + 1);
  const watches = watchesOfWaiters(store);
  expect(watches).toHaveLength(WAITERS);
  expect(watches.filter(({ range }) => Buffer.from(range.start).toString() <= first)).toHaveLength(3);
  await holder.release();
  for (const waiter of waiters) await (await waiter).release();
});

test('a client needs one watch until it reaches the front of the queue', async () => {
  await using store = await StoreNode.start();
  store.maxPageRecords = 1_000;
  await using db = await connect(store.node.url);
  const { holder, waiters } = await queueUp(db, lock);
  await holder.release();
  for (const waiter of waiters) await (await waiter).release();
  expect(watchesOfWaiters(store)).toHaveLength(WAITERS);
});

test.each([1, 3, 6])(
  'a client does not pass the holder when the %i before it leave concurrently',
  async (count) => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    const holder = await lock(db);
    const lease = await db.lease(HOLD);
    for (let each = 0; each < count; each += 1) await db.put('~lock/a#', '', { sequential: true, lease });
    const verified = lock(db).then((held) => db.verify(held));
    await waitForContenders(db, '~', count + 2);
    await lease.revoke();
    // After two round trips, the program has acted on the deletions.
    for (const _ of [1, 2]) expect((await db.verify(holder)).holds).toBe(true);
    await holder.release();
    expect((await verified).holds).toBe(true);
  },
);
