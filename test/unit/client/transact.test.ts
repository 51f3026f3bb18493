import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';

import { connect, type Db, type Transaction } from '../../../src/client/index.ts';
import { ignoreStalls } from '../../support/ignore-stalls.ts';
import { StoreNode } from './store-node.ts';

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

async function move(tx: Transaction, from: string, to: string, amount: number): Promise<number> {
  const [source, target] = await tx.getMany([from, to]);
  const left = Number(source?.text() ?? 0) - amount;
  tx.put(from, String(left));
  tx.put(to, String(Number(target?.text() ?? 0) + amount));
  return left;
}

test('transact runs its function again if data that it read was changed in the meantime, and no change is lost', async () => {
  await withStore(async (db, store) => {
    store.put('a', '10');
    let meddled = 0;
    store.beforeWrite = () => {
      meddled += 1;
      if (meddled <= 3) store.put('a', String(10 + meddled));
    };
    let runs = 0;
    const left = await db.transact(async (tx) => {
      runs += 1;
      return await move(tx, 'a', 'b', 4);
    });
    expect([runs, left]).toEqual([4, 9]);
    expect((await db.getMany(['a', 'b'])).map((entry) => entry?.text())).toEqual(['9', '4']);
  });
});

async function count(tx: Transaction): Promise<void> {
  const entry = await tx.get('n');
  tx.put('n', String(Number(entry?.text() ?? 0) + 1));
}

// Guarantees: WRITE-1
test('fifty concurrent changes of one key all succeed at their second attempt, also through namespaces', async () => {
  await withStore(async (db) => {
    const views = [db.namespace('a/b/'), db.namespace('a/').namespace('b/')];
    await Promise.all(
      views.flatMap((view) => Array.from({ length: 25 }, () => view.transact(count, { maxAttempts: 2 }))),
    );
    expect((await db.get('a/b/n'))?.text()).toBe('50');
  });
});

test('a burst starts a thousand functions at a time, and calls that are nested in them start too', async () => {
  await withStore(async (db) => {
    let started = 0;
    const body = (): Promise<number> => {
      started += 1;
      return db.outsideTransaction(() => db.transact(() => 1));
    };
    const calls = Array.from({ length: 2_500 }, () => db.transact(body));
    const startedAtOnce = started;
    calls.push(
      db.transact(body, { timeoutMs: 30_000 }),
      db.transact(body, { signal: new AbortController().signal }),
    );
    expect.soft(started, 'a call with a timeout or a signal does not wait').toBe(startedAtOnce + 2);
    await Promise.all(calls);
    expect(startedAtOnce).toBeLessThanOrEqual(1_000);
    const later = db.transact(body);
    expect(started, 'after the burst, a call starts at once').toBe(2_503);
    await later;
  });
});

test('the default timeout does not end a call while the calls before it commit', {
  tags: ['long'],
}, async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, { timeoutMs: 1_500 });
  await Promise.all(
    Array.from({ length: 50 }, () => db.transact((tx) => Promise.all([count(tx), setTimeout(50)]))),
  );
  expect((await db.get('n'))?.text()).toBe('50');
});

test('a call that has the turn holds up neither the calls nested in it nor calls on other keys', async () => {
  await withStore(async (db, store) => {
    let runs = 0;
    const outer = db.transact(async (tx) => {
      runs += 1;
      if (runs === 2) {
        await db.outsideTransaction(async () => {
          await Promise.all([db.transact(count), db.transact(count), db.transact(count)]);
          await db.transact(async (other) => other.put('m', (await other.get('shared'))?.text() ?? ''));
        });
      }
      await Promise.all([tx.get('shared'), count(tx)]);
      if (runs === 1) store.put('n', '10');
    });
    await outer;
    expect([runs, (await db.get('n'))?.text()]).toEqual([2, '14']);
  });
});

test('a call that waits for its turn is canceled by its signal, and the others go on', async () => {
  await withStore(async (db) => {
    const stop = new AbortController();
    let runs = 0;
    const aborting = async (tx: Transaction): Promise<void> => {
      if ((runs += 1) === 2) stop.abort();
      tx.put('n', String(Number((await tx.get('n'))?.text() ?? 0) + 1));
    };
    const calls = [
      db.transact(count),
      db.transact(aborting),
      db.transact(count, { signal: stop.signal }),
      db.transact(count),
    ];
    const [, , aborted] = await Promise.allSettled(calls);
    expect(aborted).toMatchObject({ reason: { code: 'ABORTED', outcome: 'not-applied' } });
    expect((await db.get('n'))?.text()).toBe('3');
  });
});

test('an increment takes a number in every place, and an object as a value points to json()', async () => {
  await withStore(async (db) => {
    await db.txn({ do: [{ increment: 'n', by: 2 }] });
    await db.transact((tx) => tx.increment('n', 3));
    expect((await db.increment('n', -1)).value).toBe(4n);
    await expect(db.increment('n', 2 ** 53)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    await expect(db.put('a', JSON.parse('{}'))).rejects.toThrow('db.withCodec(json())');
  });
});

test('after a read in transact fails with REQUEST_TOO_LARGE, a smaller read in the same function succeeds', async () => {
  await withStore(async (db, store) => {
    store.put('a', '1');
    const found = await db.transact(async (tx) => {
      const many = Array.from({ length: 10_001 }, (_, number) => `k${number}`);
      await expect(tx.getMany(many)).rejects.toMatchObject({ code: 'REQUEST_TOO_LARGE' });
      return await tx.get('a');
    });
    expect(found?.text()).toBe('1');
  });
});

test('transact also detects a conflict on a key that did not exist when it was read', async () => {
  await withStore(async (db, store) => {
    let raced = false;
    store.beforeWrite = () => {
      if (!raced) store.put('lock', 'theirs');
      raced = true;
    };
    const holder = await db.transact(async (tx) => {
      const entry = await tx.get('lock');
      if (entry === undefined) tx.put('lock', 'ours');
      return entry?.text() ?? 'ours';
    });
    expect(holder).toBe('theirs');
    expect((await db.get('lock'))?.text()).toBe('theirs');
  });
});

function writeJobs(tx: Transaction): void {
  tx.put('jobs/a', 'x');
  tx.increment('jobs/n');
  tx.delete('jobs/b');
}

test('transact writes under a fenced prefix with the fencing token, and is rejected without a valid one', async () => {
  await withStore(async (db) => {
    await db.fences.set('jobs/', { lock: 'jobs' });
    await using lock = await db.lock('jobs');
    await expect(db.transact(writeJobs)).rejects.toMatchObject({ code: 'FENCED' });
    await db.transact(writeJobs, { fence: lock });
    expect((await db.get('jobs/a'))?.text()).toBe('x');
    // Simulates a program without types that passes null as the lock.
    const none = JSON.parse('{"fence": null}');
    await expect(db.transact(() => 1, none)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

test('a put in transact can attach a lease, keep the existing lease, or detach it', async () => {
  await withStore(async (db) => {
    const { id: lease } = await db.leases.grant({ ttlMs: 10_000 });
    for (const key of ['kept', 'left']) await db.put(key, 'old', { lease });
    const seen = await db.transact(async (tx) => {
      tx.put('taken', 'new', { lease });
      tx.put('kept', 'new', { keepLease: true });
      tx.put('left', 'new');
      return (await tx.get('taken'))?.lease;
    });
    expect(seen).toBe(lease);
    const entries = await db.getMany(['taken', 'kept', 'left']);
    expect(entries.map((entry) => [entry?.text(), entry?.lease])).toEqual([
      ['new', lease],
      ['new', lease],
      ['new', 0n],
    ]);
    const both = db.transact((tx) => tx.put('a', 'x', { lease, keepLease: true }));
    await expect(both).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

// Guarantees: READ-5
test('all reads in one transact call see the same revision, also concurrent ones', async () => {
  await withStore(async (db, store) => {
    store.put('a', '1');
    store.put('b', '1');
    const seen = await db.transact(async (tx) => {
      const [a] = await Promise.all([tx.get('a'), tx.get('b')]);
      store.put('c', '2');
      return [a?.text(), await tx.get('c')];
    });
    expect(seen).toEqual(['1', undefined]);
    expect(store.queries.map((query) => (query.type === 'historical' ? query.revision : 'present'))).toEqual([
      'present',
      3,
      3,
    ]);
  });
});

test('transact gives up on repeated conflicts after maxAttempts or timeoutMs, and writes nothing', async () => {
  ignoreStalls();
  await withStore(async (db, store) => {
    let writes = 0;
    store.beforeWrite = () => store.put('a', String((writes += 1)));
    const stubborn = db.transact(async (tx) => await move(tx, 'a', 'b', 1), { maxAttempts: 3 });
    await expect(stubborn).rejects.toMatchObject({ code: 'CONFLICT', outcome: 'not-applied' });
    expect(writes).toBe(3);
    const hasty = db.transact(async (tx) => await move(tx, 'a', 'b', 1), { timeoutMs: 60, maxAttempts: 1e6 });
    await expect(hasty).rejects.toMatchObject({ code: expect.stringMatching(/TIMEOUT/) });
    expect(await db.get('b')).toBeUndefined();
  });
});

test('transact writes nothing if its function throws, reads its own writes, and rejects reads after it has finished', async () => {
  await withStore(async (db, store) => {
    const thrown = new RangeError('not enough');
    await expect(
      db.transact(async (tx) => {
        tx.put('a', '1');
        throw thrown;
      }),
    ).rejects.toBe(thrown);
    expect(store.revision).toBe(1);
    const kept = await db.transact(async (tx) => {
      tx.put('a', 'x');
      expect((await tx.get('a'))?.text()).toBe('x');
      tx.delete('a');
      expect(await tx.get('a')).toBeUndefined();
      tx.increment('n');
      tx.increment('n', 2n);
      expect(() => tx.put('n', '1')).toThrow(/both set and incremented/);
      return tx;
    });
    await expect(kept.get('a')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect((await db.get('n'))?.text()).toBe('3');
    expect('then' in kept).toBe(false);
  });
});

test('transact runs its function again if the revision that it reads is compacted', async () => {
  await withStore(async (db, store) => {
    store.put('a', '1');
    let runs = 0;
    const value = await db.transact(async (tx) => {
      runs += 1;
      await tx.get('a');
      if (runs === 1) {
        store.put('b', '2');
        store.apply({ type: 'compact', revision: store.revision });
      }
      return (await tx.get('b'))?.text();
    });
    expect([runs, value]).toEqual([2, '2']);
  });
});

test('a commit with an unknown result is not retried, whatever the function has read before', async () => {
  ignoreStalls();
  await withStore(async (db, store) => {
    store.put('a', '1');
    let commits = 0;
    store.shouldRespond = ({ type }) => type !== 'txn';
    store.beforeWrite = ({ type }) => {
      if (type === 'txn') commits += 1;
    };
    const run = db.transact(
      async (tx) => {
        await tx.get('a');
        store.put('b', '2');
        store.apply({ type: 'compact', revision: store.revision });
        await tx.get('b').catch(() => undefined);
        tx.increment('n');
      },
      { timeoutMs: 300 },
    );
    await expect(run).rejects.toMatchObject({ outcome: 'unknown' });
    expect(commits).toBe(1);
  });
});
