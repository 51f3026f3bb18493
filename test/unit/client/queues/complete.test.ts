import { expect, expectTypeOf, test } from 'vitest';

import {
  type Completable,
  connect,
  type Db,
  type Job,
  type JobInfo,
  json,
  type Transaction,
} from '../../../../src/client/index.ts';
import { ignoreStalls } from '../../../support/ignore-stalls.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

const AT_ONCE = { backoffMs: 0 };
const EMPTY = { waiting: 0, delayed: 0, running: 0, dead: 0 };
const FENCED = { code: 'FENCED', outcome: 'not-applied' };

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

async function takeNew(db: Db): Promise<Job> {
  await db.queue('mails').push('mail');
  return await db.queue('mails', AT_ONCE).take();
}

/** Returns a function that revokes the lease of the job, as if its worker had been partitioned. */
async function revocationOf(db: Db, store: StoreNode, job: Job): Promise<() => void> {
  const id = (await db.get(job.waitQueue))?.lease ?? 0n;
  return () => store.apply({ type: 'leaseRevoke', id });
}

function storeResult(job: Job): (tx: Transaction) => void {
  return (tx) => {
    tx.increment('results');
    tx.complete(job);
  };
}

async function resultCount(db: Db): Promise<number> {
  return Number((await db.get('results'))?.text() ?? 0);
}

// Guarantees: QUEUE-12
test('one transaction completes jobs of several namespaces, and leaves nothing of them', async () => {
  await withStore(async (db) => {
    const queue = db.namespace('app/').withCodec(json<number>()).queue('sums');
    await queue.push(1);
    const sum = await queue.take();
    const mail = await takeNew(db);
    await db.namespace('other/').transact((tx) => {
      tx.put('result', 'stored');
      for (const job of [sum, mail, sum]) tx.complete(job);
    });
    expect([await queue.counts(), await db.queue('mails').counts()]).toEqual([EMPTY, EMPTY]);
    expect((await db.get('other/result'))?.text()).toBe('stored');
    await waitForContenders(db, '~queue/', 0);
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });
});

test('after the commit, done and disposal succeed, and other outcomes are rejected', async () => {
  await withStore(async (db) => {
    await using job = await takeNew(db);
    await db.transact(storeResult(job));
    await job.done();
    await expect(job.fail('no')).rejects.toMatchObject(FENCED);
    await expect(db.transact(storeResult(job))).rejects.toMatchObject(FENCED);
    expect([await resultCount(db), job.lost.aborted, job.remainingMs]).toEqual([1, false, 0]);
  });
});

// Guarantees: QUEUE-12
test('a lost job fences all writes and all other jobs, and the function does not run again', async () => {
  await withStore(async (db, store) => {
    const held = await takeNew(db);
    const lost = await takeNew(db);
    await using fence = await db.lock('l');
    (await revocationOf(db, store, lost))();
    let runs = 0;
    const body = (tx: Transaction): void => {
      runs += 1;
      storeResult(held)(tx);
      tx.complete(lost);
    };
    const message = `this worker no longer holds job ${lost.id} of queue "mails"`;
    await expect(db.transact(body, { fence })).rejects.toMatchObject({ ...FENCED, message });
    expect([runs, await resultCount(db)]).toEqual([1, 0]);
    expect(await db.queue('mails').counts()).toEqual({ ...EMPTY, waiting: 1, running: 1 });
    await held.giveBack();
  });
});

test.each([
  ['with writes', (job: Job) => storeResult(job)],
  ['without writes', (job: Job) => (tx: Transaction) => tx.complete(job)],
])('the fence option also applies to a completion %s', async (_, bodyOf) => {
  await withStore(async (db) => {
    const job = await takeNew(db);
    await db.fences.set('results', { lock: 'l' });
    const stale = await db.lock('l');
    await stale.release();
    await expect(db.transact(bodyOf(job), { fence: stale })).rejects.toMatchObject({
      ...FENCED,
      message: expect.stringContaining('lock "l"'),
    });
    expect(await db.queue('mails').get(job.id)).toMatchObject({ status: 'running' });
    await using fence = await db.lock('l');
    await db.transact(bodyOf(job), { fence });
    expect(await db.queue('mails').counts()).toEqual(EMPTY);
  });
});

test('a run that conflicts or throws does not complete its job', async () => {
  await withStore(async (db, store) => {
    const job = await takeNew(db);
    let runs = 0;
    await db.transact(async (tx) => {
      runs += 1;
      if ((await tx.get('k')) !== undefined) return;
      tx.complete(job);
      store.put('k', 'changed');
    });
    const throwing = db.transact((tx) => {
      tx.complete(job);
      throw new RangeError('no');
    });
    await expect(throwing).rejects.toThrow(RangeError);
    await job.giveBack();
    expect([runs, await db.queue('mails').counts()]).toEqual([2, { ...EMPTY, waiting: 1 }]);
  });
});

// Guarantees: QUEUE-12
test('of two concurrent transactions, only one completes the job', async () => {
  await withStore(async (db) => {
    const job = await takeNew(db);
    const outcomes = await Promise.allSettled([db.transact(storeResult(job)), db.transact(storeResult(job))]);
    expect(outcomes).toMatchObject([{ status: 'fulfilled' }, { reason: FENCED }]);
    expect(await resultCount(db)).toBe(1);
  });
});

test('a job whose failure is not confirmed yet cannot be completed', async () => {
  await withStore(async (db) => {
    const job = await takeNew(db);
    const failing = job.fail('no');
    await expect(db.transact(storeResult(job))).rejects.toMatchObject(FENCED);
    await failing;
    expect(await resultCount(db)).toBe(0);
  });
});

test.each<[string, (db: Db, job: Job) => Promise<unknown>]>([
  ['fails the attempt', (_, job) => job.fail('unknown outcome')],
  ['calls done', (_, job) => job.done()],
  ['repeats it', (db, job) => expect(db.transact(storeResult(job))).rejects.toMatchObject(FENCED)],
])('a commit whose response is lost takes effect once if the worker then %s', async (_, react) => {
  await withStore(async (db, store) => {
    const job = await takeNew(db);
    const stop = new AbortController();
    store.shouldRespond = ({ type }) => {
      if (type === 'txn') stop.abort();
      return true;
    };
    const committing = db.transact(storeResult(job), { signal: stop.signal });
    await expect(committing).rejects.toMatchObject({ outcome: 'unknown' });
    await react(db, job);
    await waitForContenders(db, '~queue/', 0);
    expect(await resultCount(db)).toBe(1);
  });
});

test('a worker that loses its lease right after the commit reports no error', async () => {
  await withStore(async (db, store) => {
    await db.queue('mails').push('mail');
    const stop = new AbortController();
    const jobErrors: unknown[] = [];
    const handler = async (job: Job): Promise<void> => {
      const revoke = await revocationOf(db, store, job);
      store.beforeWrite = ({ type }) => type === 'queueTake' && revoke();
      stop.abort();
      await db.transact(storeResult(job));
      await job.done();
      job.lost.throwIfAborted();
    };
    const onError = (error: unknown, job: Job | undefined): unknown => job && jobErrors.push(error);
    await db.queue('mails').work(handler, { signal: stop.signal, onError });
    expect([jobErrors, await resultCount(db), await leftoverKeysAndLeases(db)]).toEqual([[], 1, []]);
  });
});

test('transact succeeds at its deadline if the release of the claim gets no response', async () => {
  ignoreStalls();
  await withStore(async (db, store) => {
    const job = await takeNew(db);
    store.shouldRespond = ({ type }) => type !== 'queueTake';
    await db.transact(storeResult(job), { timeoutMs: 500 });
    expect(await resultCount(db)).toBe(1);
  });
});

test('a handler keeps its slot after the commit, and its job does not run again if it then throws', async () => {
  await withStore(async (db) => {
    const queue = db.queue('mails', AT_ONCE);
    for (const mail of ['a', 'b']) await queue.push(mail);
    const stop = new AbortController();
    const events: string[] = [];
    const handler = async (job: Job): Promise<void> => {
      await db.transact(storeResult(job));
      events.push(`${job.entry.text()}: ${(await queue.counts()).waiting} waiting`);
      if (job.entry.text() === 'b') stop.abort();
      throw new Error('after the commit');
    };
    await queue.work(handler, { signal: stop.signal, onError: () => {} });
    expect(events).toEqual(['a: 1 waiting', 'b: 0 waiting']);
    expect([await resultCount(db), await leftoverKeysAndLeases(db)]).toEqual([2, []]);
  });
});

test('complete accepts only a job that this client holds, and job.done inside transact points to it', async () => {
  await withStore(async (db, store) => {
    const job = await takeNew(db);
    await using other = await connect(store.node.url);
    await expect(other.transact(storeResult(job))).rejects.toThrow('the same client');
    expectTypeOf<Job<string>>().toExtend<Completable>();
    expectTypeOf<JobInfo>().not.toExtend<Completable>();
    for (const value of [await db.queue('mails').get(job.id), job.id, undefined]) {
      const completing = db.transact((tx) => Reflect.apply(tx.complete.bind(tx), tx, [value]));
      await expect(completing).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    }
    await expect(db.transact(() => job.done())).rejects.toThrow('use tx.complete(job)');
    await job.giveBack();
  });
});
