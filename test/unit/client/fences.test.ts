import { expect, test } from 'vitest';

import { connect, type Db, type LockToken, QuorateError } from '../../../src/client/index.ts';
import type { PutOperation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { waitQueuePrefix } from '../../../src/wire/keys/wait-queue-keys.ts';
import { StoreNode } from './store-node.ts';

const SEQUENTIAL_PUT: PutOperation = {
  type: 'put',
  key: waitQueuePrefix('lock', 'jobs'),
  value: new Uint8Array(0),
  conditions: [],
  returnPrevious: false,
  sequential: true,
};

/** One client has the lock `jobs` with token 2, and another one waits with token 3. */
async function withHolder(use: (db: Db, held: LockToken, waits: LockToken) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  store.apply(SEQUENTIAL_PUT);
  store.apply(SEQUENTIAL_PUT);
  await using db = await connect(store.node.url);
  await use(db, { lock: 'jobs', token: 2 }, { waitQueue: '~lock/jobs#', token: 3 });
}

async function told(call: Promise<unknown>): Promise<unknown> {
  try {
    await call;
    return 'done';
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    const { current, at } = error.details;
    return [error.code, ...(current === undefined ? [] : [current]), ...(at === undefined ? [] : [at])];
  }
}

test('every kind of write accepts a fence, and the rejection names the current holder', async () => {
  await withHolder(async (db, held, waits) => {
    const writes = (fence: LockToken): Promise<unknown>[] => [
      told(db.put('a', 'x', { fence })),
      told(db.increment('n', 1n, { fence })),
      told(db.delete('a', { fence })),
    ];
    expect(await Promise.all(writes(held))).toEqual(['done', 'done', 'done']);
    expect(await Promise.all(writes(waits))).toEqual(Array.from({ length: 3 }, () => ['FENCED', 2]));
    const elected = { election: 'jobs', token: 2 };
    expect(await told(db.put('a', 'x', { fence: elected }))).toEqual(['FENCED', 0]);
    for (const step of [{ put: 'a', value: 'x' }, { increment: 'n' }, { delete: 'a' }] as const) {
      expect(await told(db.txn({ do: [{ ...step, fence: held }] }))).toBe('done');
      expect(await told(db.txn({ do: [{ ...step, fence: waits }] }))).toEqual(['FENCED', 2, 'do[0]']);
    }
  });
});

test('a write with the wrong fencing token gets an error that names its own token and the current one', async () => {
  await withHolder(async (db, _held, fence) => {
    const message =
      'the fencing token is missing or stale: the current token is 2; the write used token 3 of lock "jobs"';
    for (const write of [
      db.put('a', 'x', { fence }),
      db.increment('n', 1n, { fence }),
      db.delete('a', { fence }),
    ]) {
      await expect(write).rejects.toMatchObject({ message, details: { current: 2 } });
    }
    const written = db.transact((tx) => tx.put('a', 'x'), { fence });
    await expect(written).rejects.toMatchObject({ message: `do[0]: ${message}` });
  });
});

test('under a fenced prefix, writes without the token are rejected until the fence is removed', async () => {
  await withHolder(async (db, held) => {
    await db.fences.set('jobs/', { lock: 'jobs' });
    await db.fences.set('k/', { election: 'k' });
    await db.fences.set('l/', { waitQueue: 'm' });
    expect(await told(db.put('jobs/1', 'x'))).toEqual(['FENCED', 2]);
    expect(await told(db.put('jobs/1', 'x', { fence: held }))).toBe('done');
    const listed: unknown[] = [];
    for await (const fence of db.fences.list()) listed.push(fence);
    expect(listed).toMatchObject([
      { prefix: 'jobs/', waitQueue: '~lock/jobs#' },
      { prefix: 'k/', waitQueue: '~election/k#' },
      { prefix: 'l/', waitQueue: 'm' },
    ]);
    expect([await db.fences.remove('jobs/'), await db.fences.remove('jobs/')]).toEqual([true, false]);
    expect(await told(db.put('jobs/1', 'x'))).toBe('done');
  });
});

test('a repeated request that removes a fence does not remove a newer one', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.fences.set('jobs/', { lock: 'jobs' });
  store.shouldRespond = ({ type }) => {
    if (type !== 'fenceRemove') return true;
    store.shouldRespond = () => true;
    store.apply({
      type: 'fenceSet',
      prefix: Buffer.from('jobs/'),
      waitQueue: waitQueuePrefix('lock', 'others'),
    });
    store.node.connections.at(-1)?.destroy();
    return false;
  };
  expect(await db.fences.remove('jobs/')).toBe(true);
  const left: string[] = [];
  for await (const { waitQueue } of db.fences.list()) left.push(waitQueue);
  expect(left).toEqual(['~lock/others#']);
});

// Guarantees: LOCK-4
test('verify tells whether a fencing token is that of the current lock holder', async () => {
  await withHolder(async (db, held, waits) => {
    expect(await db.verify(held)).toEqual({ holds: true, current: 2 });
    expect(await db.verify(waits)).toEqual({ holds: false, current: 2 });
    expect(await db.verify({ lock: 'other', token: 2 })).toEqual({ holds: false, current: undefined });
  });
});

test.each([
  ['undefined', undefined],
  ['without a token', { lock: 'jobs' }],
  ['of nothing', { token: 2 }],
  ['of a lock without a name', { lock: '', token: 2 }],
])('a fence that is %s is rejected, and not ignored', async (_, fence) => {
  await withHolder(async (db) => {
    const write: unknown = Reflect.apply(Reflect.get(db, 'put'), db, ['a', 'x', { fence }]);
    expect(await told(Promise.resolve(write))).toEqual(['INVALID_ARGUMENT']);
    expect(await db.get('a')).toBeUndefined();
  });
});
