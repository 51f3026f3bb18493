import { once } from 'node:events';
import { expect, test } from 'vitest';

import { connect, type Db } from '../../../../src/client/index.ts';
import type { Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { peekOperationType } from '../../../../src/wire/operations/header.ts';
import { decodePrefixedOperation } from '../../../../src/wire/operations/session-prefix.ts';
import { ignoreStalls } from '../../../support/ignore-stalls.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../../support/wait-queues.ts';
import { failedResponse } from '../scripted-node.ts';
import { StoreNode } from '../store-node.ts';

const WAIT_QUEUE = '~lock/jobs#';

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

function hasSequentialPut(operation: Operation): boolean {
  return (
    operation.type === 'txn' && operation.do.some((step) => step.type === 'put' && step.sequential === true)
  );
}

// Guarantees: LOCK-5
test('one client holds the lock, and the others get it in their order with increasing tokens', async () => {
  await withStore(async (db) => {
    const order: string[] = [];
    const first = await db.lock('jobs');
    const others: Promise<number>[] = [];
    for (const name of ['a', 'b', 'c']) {
      others.push(
        db.lock('jobs').then(async (lock) => {
          order.push(name);
          await lock.release();
          return lock.token;
        }),
      );
      await waitForContenders(db, WAIT_QUEUE, others.length + 1);
    }
    expect(order).toEqual([]);
    await first.release();
    const tokens = [first.token, ...(await Promise.all(others))];
    expect(order).toEqual(['a', 'b', 'c']);
    expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => a - b));
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });
});

// Guarantees: SAFETY-5, LOCK-2
test('writes with the token of the holder are applied, until another client has the lock', async () => {
  await withStore(async (db) => {
    const stale = await db.lock('jobs');
    await db.put('state', '1', { fence: stale });
    await stale.release();
    await using lock = await db.lock('jobs');
    await expect(db.put('state', '2', { fence: stale })).rejects.toMatchObject({
      code: 'FENCED',
      details: { current: lock.token },
    });
    expect(await db.verify(lock)).toEqual({ holds: true, current: lock.token });
    expect((await db.get('state'))?.text()).toBe('1');
  });
});

test('a client that gives up leaves nothing behind, and the clients after it move up', async () => {
  await withStore(async (db) => {
    const held = await db.lock('jobs');
    const stop = new AbortController();
    const stopped = expect(db.lock('jobs', { signal: stop.signal })).rejects.toMatchObject({
      code: 'ABORTED',
    });
    const [, sequentialKey] = await waitForContenders(db, WAIT_QUEUE, 2);
    const last = db.lock('jobs');
    await waitForContenders(db, WAIT_QUEUE, 3);
    stop.abort();
    await stopped;
    expect(await leftoverKeysAndLeases(db)).not.toContain(sequentialKey);
    expect(await waitForContenders(db, WAIT_QUEUE, 2)).not.toContain(sequentialKey);
    await held.release();
    await (await last).release();
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });
});

test('a client that gives up while its lease is being granted leaves no lease behind', async () => {
  await using store = await StoreNode.start();
  await using other = await connect(store.node.url);
  const db = await connect(store.node.url);
  const stop = new AbortController();
  store.shouldRespond = ({ type }) => {
    if (type === 'leaseGrant') stop.abort();
    return type !== 'leaseGrant';
  };
  const given = db.lock('jobs', { signal: stop.signal });
  await expect(given).rejects.toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
  await db.close();
  expect(await leftoverKeysAndLeases(other)).toEqual([]);
});

test('a client that gives up and is closed while its lease is being granted leaves no lease behind', async () => {
  await using store = await StoreNode.start();
  await using other = await connect(store.node.url);
  const db = await connect(store.node.url);
  const stop = new AbortController();
  const closed = new Promise<void>((resolve) => {
    store.shouldRespond = ({ type }) => {
      if (type !== 'leaseGrant') return true;
      stop.abort();
      resolve(db.close());
      return false;
    };
  });
  await expect(db.lock('jobs', { signal: stop.signal })).rejects.toMatchObject({ code: 'ABORTED' });
  await closed;
  expect(await leftoverKeysAndLeases(other)).toEqual([]);
});

test('a client whose time is up gets an error and leaves nothing behind', async () => {
  ignoreStalls();
  await withStore(async (db) => {
    const held = await db.lock('jobs');
    await expect(db.lock('jobs', { timeoutMs: 150 })).rejects.toMatchObject({ code: 'TIMEOUT' });
    expect(await waitForContenders(db, WAIT_QUEUE, 1)).toHaveLength(1);
    await held.release();
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });
});

test('a lock request that is retried after a lost response joins the queue only once', async () => {
  await withStore(async (db, store) => {
    let sequentialKeys = 0;
    store.shouldRespond = (operation) => {
      if (!hasSequentialPut(operation)) return true;
      sequentialKeys += 1;
      // The first request is applied, and its response is lost.
      if (sequentialKeys === 1) store.node.connections.at(-1)?.destroy();
      return sequentialKeys > 1;
    };
    await using lock = await db.lock('jobs');
    expect(sequentialKeys).toBe(2);
    expect(await waitForContenders(db, WAIT_QUEUE, 1)).toEqual([
      `${WAIT_QUEUE}${String(lock.token).padStart(16, '0')}`,
    ]);
  });
});

test('a waiting client whose lease was revoked returns the lock only with a token that is valid', async () => {
  await withStore(async (db, store) => {
    const held = await db.lock('jobs');
    const waits = db.lock('jobs');
    const [, sequentialKey = ''] = await waitForContenders(db, WAIT_QUEUE, 2);
    // The client does not renew its lease for a long time, but it is notified at once that its key is gone.
    store.apply({ type: 'leaseRevoke', id: (await db.get(sequentialKey))?.lease ?? 0n });
    await held.release();
    await using lock = await waits;
    expect(await db.verify(lock)).toEqual({ holds: true, current: lock.token });
  });
});

// Guarantees: LOCK-5
test('a client that loses its lease while it waits joins the queue again at the end', async () => {
  ignoreStalls();
  await withStore(async (db, store) => {
    const held = await db.lock('jobs');
    const unlucky = db.lock('jobs', { ttlMs: 300 });
    const [, sequentialKey = ''] = await waitForContenders(db, WAIT_QUEUE, 2);
    const patient = db.lock('jobs');
    await waitForContenders(db, WAIT_QUEUE, 3);
    const lease = (await db.get(sequentialKey))?.lease ?? 0n;
    store.apply({ type: 'leaseRevoke', id: lease });
    expect(await waitForContenders(db, WAIT_QUEUE, 3)).not.toContain(sequentialKey);
    await held.release();
    const next = await patient;
    await next.release();
    expect((await unlucky).token).toBeGreaterThan(next.token);
  });
});

test('the holder is notified when the cluster has revoked its lease', async () => {
  ignoreStalls();
  await withStore(async (db, store) => {
    // The next renewal in half a second detects it. On a busy machine, that may be the one after it.
    const lock = await db.lock('jobs', { ttlMs: 1_500 });
    const lost = new Promise((resolve) => {
      lock.lost.addEventListener('abort', resolve);
    });
    for await (const { id } of db.leases.list()) store.apply({ type: 'leaseRevoke', id });
    await lost;
    expect(lock.lost.reason).toMatchObject({ code: 'LEASE_NOT_FOUND' });
    await lock.release();
  });
});

test('a lock request that is rejected with SESSION_NOT_OWNED is retried, and gets the lock', async () => {
  await using store = await StoreNode.start();
  const { write } = store.node.script;
  let attempts = 0;
  store.node.script = {
    ...store.node.script,
    write: (message, to) => {
      const decoded = decodePrefixedOperation(message.operation, DEFAULT_LIMITS);
      const isSequential = decoded.ok && hasSequentialPut(decoded.value.operation);
      if (isSequential) attempts += 1;
      if (!isSequential || attempts > 1) return write?.(message, to);
      const failure = { code: 'SESSION_NOT_OWNED', owner: 'user:before' } as const;
      to.send({
        type: 'writeResponse',
        id: message.id,
        term: 1,
        response: { type: 'failure', revision: 1, failure },
      });
    },
  };
  await using db = await connect(store.node.url, { sessions: false });
  await using lock = await db.lock('jobs');
  expect([attempts, await db.verify(lock)]).toEqual([2, { holds: true, current: lock.token }]);
});

test('release deletes the key of a lock that the client considers lost but that still exists in the cluster', async () => {
  ignoreStalls();
  await withStore(async (db, store) => {
    store.shouldRespond = ({ type }) => type !== 'leaseRenew';
    const lock = await db.lock('jobs', { ttlMs: 200 });
    await once(lock.lost, 'abort');
    expect(await waitForContenders(db, WAIT_QUEUE, 1)).toHaveLength(1);
    await lock.release();
    expect(await waitForContenders(db, WAIT_QUEUE, 0)).toEqual([]);
  });
});

test('a client that is closed releases its locks and its places in queues', async () => {
  await using store = await StoreNode.start();
  await using other = await connect(store.node.url);
  const db = await connect(store.node.url);
  const held = await db.lock('jobs');
  const waits = expect(db.lock('jobs')).rejects.toMatchObject({ code: 'CLOSED' });
  await waitForContenders(other, WAIT_QUEUE, 2);
  await db.close();
  await waits;
  expect(held.lost.reason).toMatchObject({ code: 'CLOSED' });
  expect(await leftoverKeysAndLeases(other)).toEqual([]);
});

test('a lock that is released right before its client is closed is free', async () => {
  await using store = await StoreNode.start();
  await using other = await connect(store.node.url);
  const db = await connect(store.node.url);
  const lock = await db.lock('jobs');
  const released = lock.release();
  await db.close();
  await released;
  expect(await leftoverKeysAndLeases(other)).toEqual([]);
});

test('names must be text, and misspelled options are rejected', async () => {
  await withStore(async (db) => {
    await expect(db.lock('')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    const misspelled: unknown = Reflect.apply(Reflect.get(db, 'lock'), db, ['jobs', { ttl: 5 }]);
    await expect(misspelled).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });
});

test('a waiting client keeps its place under overload', async () => {
  await using store = await StoreNode.start();
  const { script } = store.node;
  let rejected = 0;
  store.node.script = {
    ...script,
    write: (message, to) => {
      const isRejected = peekOperationType(message.operation) === 'txn' && rejected < 2;
      if (isRejected) rejected += 1;
      if (isRejected) to.send(failedResponse(message.id, 'OVERLOADED'));
      else script.write?.(message, to);
    },
  };
  await using db = await connect(store.node.url, { retry: false });
  await using lock = await db.lock('busy');
  expect([rejected, lock.lost.aborted]).toEqual([2, false]);
});
