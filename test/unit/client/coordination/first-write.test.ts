/** The calls that send the grant of a lease together with its first write (`LeaseRenewer.grantWith`). */
import { describe, expect, onTestFinished, test, vi } from 'vitest';

import { connect, type Db, type LockOptions } from '../../../../src/client/index.ts';
import type { Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { nameOfOperation } from '../../../../src/wire/operations/header.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../../support/wait-queues.ts';
import { failedResponse } from '../scripted-node.ts';
import { StoreNode } from '../store-node.ts';

interface Held {
  release(): Promise<void>;
}

/** No lease expires in these tests, and none is renewed. */
const TTL = { ttlMs: 3_600_000 };

const LOCKS: readonly (readonly [string, (db: Db, options?: LockOptions) => Promise<Held | undefined>])[] = [
  ['lock', (db, options) => db.lock('a', { ...TTL, ...options })],
  ['tryLock', (db, options) => db.tryLock('a', { ...TTL, ...options })],
  ['campaign', (db, options) => db.election('a').campaign('me', { ...TTL, ...options })],
  ['acquire', (db, options) => db.semaphore('a', 2).acquire({ ...TTL, ...options })],
];

/**
 * Returns the writes that reach the node during `call`, by frame. The node responds to a frame at once, so a
 * call waits for at most one commit for each frame.
 */
async function commitsOf({ node }: StoreNode, call: () => Promise<unknown>): Promise<readonly string[]> {
  const before = node.connections.map(({ frames }) => frames.length);
  await call();
  const frames = node.connections.flatMap((connection, at) => connection.frames.slice(before[at]));
  return frames
    .map((frame) =>
      frame.flatMap((message) => (message.type === 'write' ? nameOfOperation(message.operation) : [])),
    )
    .map((names) => names.filter((name) => !name.startsWith('session')).join(' + '))
    .filter((names) => names !== '');
}

/** Rejects the writes of one type before they reach the log, for as long as `applies` returns true. */
function reject(
  { node }: StoreNode,
  type: Operation['type'],
  code: 'NO_SPACE' | 'OVERLOADED',
  applies = (): boolean => true,
): void {
  const { script } = node;
  node.script = {
    ...script,
    write: (request, to) =>
      nameOfOperation(request.operation) === type && applies()
        ? to.send(failedResponse(request.id, code))
        : script.write?.(request, to),
  };
}

function trueOnce(): () => boolean {
  return vi.fn(() => false).mockReturnValueOnce(true);
}

/** Lets another client get the ID of the next grant first. */
function takeNextId(store: StoreNode): Promise<bigint> {
  const isFirst = trueOnce();
  return new Promise((resolve) => {
    store.beforeWrite = (operation) => {
      if (operation.type !== 'leaseGrant' || !isFirst()) return;
      store.apply(operation);
      resolve(operation.id);
    };
  });
}

/** Applies the next grant and the write behind it, and then calls `run` instead of responding to either. */
function afterFirstWrite(store: StoreNode, run: () => void): void {
  const isFirst = trueOnce();
  let isSilent = false;
  store.shouldRespond = ({ type }) => {
    if (type === 'leaseGrant' && isFirst()) isSilent = true;
    if (!isSilent) return true;
    if (type !== 'leaseGrant') {
      isSilent = false;
      run();
    }
    return false;
  };
}

describe.each(['0.3', '0.4'] as const)('the commits of a call at feature level %s', (rules) => {
  test.each(LOCKS)('%s and its release take one each, and no read', async (_, acquire) => {
    await using store = await StoreNode.start();
    store.rules = rules;
    await using db = await connect(store.node.url);
    // Another holder leaves one permit free.
    await db.semaphore('a', 2).acquire(TTL);
    const commits = await commitsOf(store, async () => (await acquire(db))?.release());
    expect(commits).toEqual(['leaseGrant + txn', 'leaseRevoke']);
    expect(store.queries).toEqual([]);
  });

  test('take and done take one each', async () => {
    await using store = await StoreNode.start();
    store.rules = rules;
    await using db = await connect(store.node.url);
    await db.queue('a').push('job');
    const commits = await commitsOf(store, async () => (await db.queue('a').take(TTL)).done());
    expect(commits).toEqual(['leaseGrant + queueTake', 'queueTake']);
  });
});

test('a failed tryLock takes one commit, and closing the client waits for the revocation of its lease', async () => {
  await using store = await StoreNode.start();
  await using holder = await connect(store.node.url);
  const held = await holder.lock('a', TTL);
  const db = await connect(store.node.url);
  const commits = await commitsOf(store, async () => expect(await db.tryLock('a', TTL)).toBeUndefined());
  expect(commits).toEqual(['leaseGrant + txn']);
  await db.close();
  await held.release();
  expect(await leftoverKeysAndLeases(holder)).toEqual([]);
});

test('a registration takes one commit', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const commits = await commitsOf(store, async () => {
    void db.keepRegistered('instance', 'up', TTL);
    await waitForContenders(db, 'instance', 1);
  });
  expect(commits).toEqual(['leaseGrant + put']);
});

test('a client without a session waits for the grant before it sends the write', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, { sessions: false });
  await db.queue('a').push('job');
  expect(await commitsOf(store, () => db.lock('a', TTL))).toEqual(['leaseGrant', 'txn']);
  expect(await commitsOf(store, () => db.queue('a').take(TTL))).toEqual(['leaseGrant', 'queueTake']);
});

test('a free permit goes to a waiting client, and not to a new one', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const waiter = await db.lease(TTL);
  await db.put('~semaphore/a#next/', '', { sequential: true, lease: waiter });
  const acquired = db.semaphore('a', 1).acquire(TTL);
  await waitForContenders(db, '~semaphore/a#next/', 2);
  expect(await db.count({ prefix: '~semaphore/a#held/' })).toBe(0);
  await waiter.revoke();
  await (await acquired).release();
});

describe.each(LOCKS)('%s', (_, acquire) => {
  test('fails with the error of a rejected grant, and writes no key', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    const { id } = await db.leases.grant(TTL);
    await db.leases.setLimit(1);
    await expect(acquire(db)).rejects.toMatchObject({ code: 'TOO_MANY_LEASES' });
    expect(await leftoverKeysAndLeases(db)).toEqual([`lease ${id}`]);
  });

  test('succeeds if its grant has to be retried', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    reject(store, 'leaseGrant', 'OVERLOADED', trueOnce());
    const held = await acquire(db);
    expect(await leftoverKeysAndLeases(db)).toHaveLength(2);
    await held?.release();
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });

  // Guarantees: LOCK-7
  test.each([true, false])(
    'neither uses nor revokes a lease that has its ID (sessions: %s)',
    async (sessions) => {
      await using store = await StoreNode.start();
      await using db = await connect(store.node.url, { sessions });
      const taken = takeNextId(store);
      const acquired = acquire(db);
      acquired.catch(() => {});
      await waitFor(
        'a second grant',
        () => store.node.writes.filter((write) => nameOfOperation(write.operation) === 'leaseGrant')[1],
      );
      expect(await db.leases.get(await taken)).toMatchObject({ keyCount: 0 });
      const held = await acquired;
      expect(await leftoverKeysAndLeases(db)).toHaveLength(3);
      await held?.release();
      expect(await leftoverKeysAndLeases(db)).toEqual([`lease ${await taken}`]);
    },
  );

  test('does not revoke a lease that has its ID, if it gives up before it learns of that', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    const taken = takeNextId(store);
    const stop = new AbortController();
    afterFirstWrite(store, () => stop.abort());
    await expect(acquire(db, { signal: stop.signal })).rejects.toMatchObject({ code: 'ABORTED' });
    expect(await leftoverKeysAndLeases(db)).toEqual([`lease ${await taken}`]);
  });

  // Guarantees: LOCK-6
  test('has released what it took when it gives up with an unknown outcome', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    const stop = new AbortController();
    afterFirstWrite(store, () => stop.abort());
    const acquired = acquire(db, { signal: stop.signal });
    await expect(acquired).rejects.toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });

  test('has one key if the connection breaks during its grant and retries are off', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url, { retry: false });
    afterFirstWrite(store, () => store.node.connections.at(-1)?.destroy());
    const held = await acquire(db);
    expect(await leftoverKeysAndLeases(db)).toHaveLength(2);
    await held?.release();
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });

  test('takes a new lease if the first has expired before its response', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    const granted: bigint[] = [];
    using clock = vi.spyOn(performance, 'now');
    const realNow = Object.getPrototypeOf(performance).now.bind(performance);
    store.beforeWrite = (operation) => {
      if (operation.type !== 'leaseGrant') return;
      granted.push(operation.id);
      clock.mockImplementation(() => realNow() + 2_000);
    };
    const held = await acquire(db, { ttlMs: 2_000 });
    expect(granted).toHaveLength(2);
    expect(await leftoverKeysAndLeases(db)).toEqual([expect.stringMatching(/^~/), `lease ${granted[1]}`]);
    await held?.release();
  });

  test.each(['leaseGrant', 'txn'] as const)(
    'leaves nothing in a full store that rejects its %s',
    async (type) => {
      await using store = await StoreNode.start();
      await using db = await connect(store.node.url, { retry: false });
      reject(store, type, 'NO_SPACE');
      const stop = new AbortController();
      const acquired = acquire(db, { signal: stop.signal });
      const rejected = expect(acquired).rejects.toMatchObject({ code: 'ABORTED' });
      await waitFor(
        'a second attempt',
        () => store.node.writes.filter((write) => nameOfOperation(write.operation) === type)[1],
      );
      stop.abort();
      await rejected;
      expect(await leftoverKeysAndLeases(db)).toEqual([]);
    },
  );
});

test.each(['resolve', 'leaseRevoke'] as const)(
  'a client that has given up on a lock retries its %s until the lock is free',
  async (type) => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url, { retry: false });
    const stop = new AbortController();
    afterFirstWrite(store, () => stop.abort());
    reject(store, type, 'OVERLOADED', trueOnce());
    await expect(db.lock('a', { ...TTL, signal: stop.signal })).rejects.toMatchObject({ code: 'ABORTED' });
    await (await db.lock('a', TTL)).release();
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  },
);

test('a take that overtakes its retried grant is sent again with the same lease', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.queue('a').push('job');
  reject(store, 'leaseGrant', 'OVERLOADED', trueOnce());
  const commits = await commitsOf(store, () => db.queue('a').take(TTL));
  expect(commits).toEqual(['leaseGrant + queueTake', 'leaseGrant', 'queueTake']);
});

// Guarantees: QUEUE-9
test('a take that is aborted during its grant gives the job back without counting an attempt', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const queue = db.queue('a');
  const { id } = await queue.push('job');
  const stop = new AbortController();
  store.shouldRespond = ({ type }) => {
    if (type === 'queueTake') stop.abort();
    return type !== 'leaseGrant';
  };
  await expect(queue.take({ ...TTL, signal: stop.signal })).rejects.toMatchObject({ code: 'ABORTED' });
  await waitFor('the end of the lease', async () => (await db.leases.limit()).leaseCount === 0 || undefined);
  expect(await queue.get(id)).toMatchObject({ status: 'waiting', attempts: 0 });
});

// Guarantees: QUEUE-9
describe('while grants take longer than the TTL', () => {
  const SHORT_TTL = { ttlMs: 60_000 };

  /** Delays each grant by the client's clock, and returns the `maxJobs` of each lease's first request. */
  function delayGrants(store: StoreNode, onTake: (count: number) => void): readonly number[] {
    const realNow = performance.now.bind(performance);
    let skippedMs = 0;
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => realNow() + skippedMs);
    onTestFinished(() => clock.mockRestore());
    const demands: number[] = [];
    store.beforeWrite = (operation) => {
      if (operation.type === 'leaseGrant') skippedMs += SHORT_TTL.ttlMs;
      if (operation.type === 'queueTake' && operation.number === 1) onTake(demands.push(operation.maxJobs));
    };
    return demands;
  }

  test('a worker that has lost its lease claims no job', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url, { timeoutMs: TTL.ttlMs });
    const stop = new AbortController();
    const working = db.queue('a').work(() => {}, { ...SHORT_TTL, signal: stop.signal, onError: () => {} });
    const idle = await waitFor('an idle worker', async () =>
      (await Array.fromAsync(db.scan({ prefix: '~queue/a#idle/' }))).at(0),
    );
    const demands = delayGrants(store, (count) => {
      if (count === 3) stop.abort();
    });
    store.apply({ type: 'leaseRevoke', id: idle.lease });
    await working;
    expect(demands).toEqual([0, 0, 0]);
  });

  test('a take claims no job once its client has seen such a grant', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url, { timeoutMs: TTL.ttlMs });
    let stop = new AbortController();
    const demands = delayGrants(store, () => stop.abort());
    for (let call = 0; call < 3; call += 1) {
      stop = new AbortController();
      const taken = db.queue('a').take({ ...SHORT_TTL, signal: stop.signal });
      await expect(taken).rejects.toMatchObject({ code: 'ABORTED' });
    }
    expect(demands).toEqual([1, 0, 0]);
  });

  test('a take claims no job while its client cannot learn the outcome of the previous grant', async () => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url, { retry: false });
    const stop = new AbortController();
    afterFirstWrite(store, () => stop.abort());
    reject(store, 'resolve', 'OVERLOADED');
    await expect(db.lock('a', { ...TTL, signal: stop.signal })).rejects.toMatchObject({ code: 'ABORTED' });
    await db.queue('a').push('job');
    const take = async (): Promise<void> => await (await db.queue('a').take(TTL)).done();
    expect(await commitsOf(store, take)).toEqual(['leaseGrant + queueTake', 'queueTake', 'queueTake']);
  });
});
