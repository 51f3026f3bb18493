import { expect, test } from 'vitest';

import { connect, type Db, type LockHandle } from '../../../../src/client/index.ts';
import { standing, traces } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';
import { ignoreStalls } from '../../../support/ignore-stalls.ts';

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

/** Ends the lease of the key, as if its client had failed. */
async function endLeaseOf(db: Db, store: StoreNode, key: string): Promise<void> {
  store.apply({ type: 'leaseRevoke', id: (await db.get(key))?.lease ?? 0n });
}

async function releaseAll(...held: readonly LockHandle[]): Promise<void> {
  for (const each of held) await each.release();
}

test('a semaphore admits a fixed number of clients, and the others in their order', async () => {
  await withStore(async (db) => {
    const semaphore = db.semaphore('exports', 2);
    const [first, second] = [await semaphore.acquire(), await semaphore.acquire()];
    const third = semaphore.acquire();
    await standing(db, '~semaphore/exports#next/', 1);
    const fourth = semaphore.acquire();
    await standing(db, '~semaphore/exports#next/', 2);
    // Releases another permit than the first one, because all permits are equal.
    await second.release();
    const next = await third;
    expect(await standing(db, '~semaphore/exports#next/', 1)).toHaveLength(1);
    await db.put('state', 'x', { fence: next });
    await expect(db.put('state', 'y', { fence: second })).rejects.toMatchObject({ code: 'FENCED' });
    await first.release();
    const last = await fourth;
    expect([first, second, next, last].map(({ token }) => token)).toEqual(
      [first, second, next, last].map(({ token }) => token).toSorted((a, b) => a - b),
    );
    await releaseAll(next, last);
    expect(await traces(db)).toEqual([]);
  });
});

test('a barrier without a number of parties blocks its waiters as long as any client holds it', async () => {
  ignoreStalls();
  await withStore(async (db, store) => {
    const gate = db.barrier('migration');
    await gate.wait();
    const [one, other] = [await gate.hold(), await gate.hold()];
    const opened = gate.wait();
    await one.release();
    await expect(gate.wait({ timeoutMs: 100 })).rejects.toMatchObject({ code: 'TIMEOUT' });
    expect(await Promise.race([opened, Promise.resolve('shut')])).toBe('shut');
    await endLeaseOf(db, store, other.waitQueue);
    await opened;
  });
});

test('a barrier opens for all clients when the last one has arrived, and can be used again', async () => {
  await withStore(async (db, store) => {
    const barrier = db.barrier('start', 3);
    for (const round of ['first', 'second']) {
      const waits = [barrier.wait(), barrier.wait()];
      const [dies = ''] = await standing(db, '~barrier/start#', 2);
      await expect(barrier.wait({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
      expect(await Promise.race([...waits, Promise.resolve('shut')]), round).toBe('shut');
      // One participant dies, so the next one is not the third yet. Then the first one returns.
      await endLeaseOf(db, store, dies);
      await standing(db, '~barrier/start#', 2);
      await barrier.wait();
      await Promise.all(waits);
    }
    expect(await traces(db)).toEqual([]);
  });
});

test('a client that was paused while the barrier opened, for longer than its lease, is admitted too', async () => {
  await withStore(async (db, store) => {
    await using other = await connect(store.node.url);
    const paused = db.barrier('start', 2).wait();
    const [sequentialKey = ''] = await standing(db, '~barrier/start#', 1);
    const lease = (await db.get(sequentialKey))?.lease ?? 0n;
    // The participant receives no events until the end.
    store.tellsWatches = false;
    await other.barrier('start', 2).wait();
    store.tellsWatches = true;
    store.apply({ type: 'leaseRevoke', id: lease });
    await paused;
    expect(await traces(db)).toEqual([]);
  });
});

test('a client that missed the opening of a barrier checks again at its timeout, and is admitted', async () => {
  ignoreStalls();
  await withStore(async (db, store) => {
    await using other = await connect(store.node.url);
    const late = db.barrier('start', 2).wait({ timeoutMs: 500 });
    await standing(db, '~barrier/start#', 1);
    store.tellsWatches = false;
    await other.barrier('start', 2).wait();
    // The client reads once more when its time is up, and not before.
    store.responsesRead = (response) => {
      store.tellsWatches = true;
      response();
    };
    await late;
    expect(await traces(db)).toEqual([]);
  });
});

test('a client whose lease ends while it waits at a barrier registers again, and passes when the others arrive', async () => {
  await withStore(async (db, store) => {
    const paused = db.barrier('start', 2).wait();
    const [sequentialKey = ''] = await standing(db, '~barrier/start#', 1);
    await endLeaseOf(db, store, sequentialKey);
    const [again] = await standing(db, '~barrier/start#', 1);
    expect(again).not.toBe(sequentialKey);
    await db.barrier('start', 2).wait();
    await paused;
  });
});

test('a barrier does not open with fewer clients if one disappears just when the last one arrives', async () => {
  await withStore(async (db, store) => {
    const barrier = db.barrier('start', 2);
    const first = barrier.wait();
    const [sequentialKey = ''] = await standing(db, '~barrier/start#', 1);
    const lease = (await db.get(sequentialKey))?.lease ?? 0n;
    store.beforeWrite = (operation) => {
      const opens = operation.type === 'txn' ? operation.do : [operation];
      if (!opens.some(({ type }) => type === 'delete')) return;
      store.beforeWrite = () => {};
      store.apply({ type: 'leaseRevoke', id: lease });
    };
    // The client joins again, and only then there are two.
    await Promise.all([first, barrier.wait()]);
  });
});

test.each([0, 1.5, -1])('%s is not a valid number of permits or parties', async (count) => {
  await withStore(async (db) => {
    expect(() => db.semaphore('a', count)).toThrow('permits must be an integer');
    expect(() => db.barrier('a', count)).toThrow('parties must be an integer');
  });
});
