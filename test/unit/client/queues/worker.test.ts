import { once } from 'node:events';
import { expect, test } from 'vitest';

import { connect, type Db, type Job } from '../../../../src/client/index.ts';
import { MAX_JOBS_PER_TAKE } from '../../../../src/wire/keys/queue-keys.ts';
import { waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

async function withJobs(count: number, use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await Promise.all(Array.from({ length: count }, () => db.queue('q', { backoffMs: 0 }).push('job')));
  await use(db, store);
}

/** Returns a list that gets the type of each later write. */
function writesTo(store: StoreNode): string[] {
  const writes: string[] = [];
  store.beforeWrite = ({ type }) => writes.push(type);
  return writes;
}

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

test('a busy worker sends one write for each job, and reads only to look for schedules', async () => {
  await withJobs(20, async (db, store) => {
    const writes = writesTo(store);
    const stop = new AbortController();
    let left = 20;
    await db.queue('q').work(() => (left -= 1) === 0 && stop.abort(), { signal: stop.signal, ttlMs: 60_000 });
    expect(writes).toEqual(['leaseGrant', ...Array.from({ length: 21 }, () => 'queueTake'), 'leaseRevoke']);
    expect(store.queries).toMatchObject([{ type: 'scan' }]);
  });
});

test('a job costs three writes, however many workers are idle', async () => {
  await withJobs(0, async (db, store) => {
    const stop = new AbortController();
    const options = { signal: stop.signal, ttlMs: 60_000 };
    const workers = Array.from({ length: 50 }, () => db.queue('q').work(() => {}, options));
    await waitForContenders(db, '~queue/q#idle/', 50);
    const writes = writesTo(store);
    await db.queue('q').push('job');
    await waitForContenders(db, '~queue/q#item/', 0);
    expect(writes).toEqual(['queuePush', 'queueTake', 'queueTake']);
    stop.abort();
    await Promise.all(workers);
    expect(await db.count({ prefix: '~' })).toBe(0);
  });
});

test('the result of a handler that computes is stored before the next one starts', async () => {
  await withJobs(3, async (db, store) => {
    const events = [] as string[];
    const stop = new AbortController();
    store.beforeWrite = (write) =>
      write.type === 'queueTake' && events.push(...write.ends.map((end) => end.outcome));
    const compute = (): void => {
      block(30);
      if (events.push('ran') >= 3) stop.abort();
    };
    await db.queue('q').work(compute, { concurrency: 3, signal: stop.signal });
    expect(events).toEqual(['ran', 'done', 'ran', 'done', 'givenBack']);
  });
});

test('handlers that compute after a read keep their jobs, although together they outlast the lease', {
  tags: ['long'],
}, async () => {
  await withJobs(20, async (db, store) => {
    // Without latency, each read would be answered before the next handlers have started. One slow read must
    // not make the worker forget that its handlers compute.
    const latenciesMs = [5, 20, 80];
    store.scheduleReadResponse = (respond) => void setTimeout(respond, latenciesMs.shift() ?? 20);
    const errors = [] as unknown[];
    const stop = new AbortController();
    let runs = 0;
    const handle = async (job: Job): Promise<void> => {
      await db.get('input');
      block(200);
      await db.put(job.id, 'result', { fence: job });
      if ((runs += 1) === 20) stop.abort();
    };
    const onError = (error: unknown): number => errors.push(error);
    await db.queue('q').work(handle, { concurrency: 20, ttlMs: 2_000, signal: stop.signal, onError });
    expect([runs, errors]).toEqual([20, []]);
  });
});

// Guarantees: QUEUE-6
test('a worker that has lost its lease starts none of its jobs, and reports each', async () => {
  await withJobs(3, async (db, store) => {
    const attempts = [] as number[];
    const lost = [] as unknown[];
    const stop = new AbortController();
    let lease = 0n;
    store.beforeWrite = (write) => write.type === 'queueTake' && (lease = write.lease);
    const handle = ({ attempt }: Job): void => {
      if (attempts.push(attempt) === 4) stop.abort();
      if (attempts.length > 1) return;
      block(1_000);
      store.apply({ type: 'leaseRevoke', id: lease });
    };
    const onError = (error: unknown, job: Job | undefined): unknown => job && lost.push(error);
    await db.queue('q').work(handle, { concurrency: 3, ttlMs: 1_000, signal: stop.signal, onError });
    expect(attempts).toEqual([1, 2, 2, 2]);
    expect(lost).toMatchObject([{ code: 'FENCED' }, { code: 'FENCED' }, { code: 'FENCED' }]);
  });
});

test('a handler that returns because its job is lost has not finished it, and the process is warned', async () => {
  await withJobs(1, async (db) => {
    const stop = new AbortController();
    const warned = new Promise<Error>((resolve) => process.once('warning', resolve));
    const handle = (job: Job): void => {
      stop.abort();
      while (!job.lost.aborted) block(50);
    };
    await db.queue('q').work(handle, { ttlMs: 500, signal: stop.signal });
    expect(await db.queue('q').counts()).toMatchObject({ waiting: 1 });
    expect(await warned).toMatchObject({ message: expect.stringContaining('queue "q"') });
  });
});

test('a worker stops although the cluster does not respond', {
  tags: ['long'],
  timeout: 10_000,
}, async () => {
  await withJobs(1, async (db, store) => {
    const errors = [] as unknown[];
    const stop = new AbortController();
    const handle = (): void => {
      store.shouldRespond = () => false;
      stop.abort();
    };
    const onError = (error: unknown, job: Job | undefined): unknown => job && errors.push(error);
    await db.queue('q').work(handle, { ttlMs: 60_000, signal: stop.signal, onError });
    expect(errors).toMatchObject([{ outcome: 'unknown' }]);
  });
});

test('a stopping worker records all outcomes, although the responses together outlast its limit', {
  tags: ['long'],
  timeout: 30_000,
}, async () => {
  const concurrency = 3 * MAX_JOBS_PER_TAKE;
  await withJobs(concurrency, async (db, store) => {
    const stop = new AbortController();
    const stopped = once(stop.signal, 'abort');
    const { script } = store.node;
    let started = 0;
    const handle = async (): Promise<void> => {
      started += 1;
      if (started === concurrency) {
        store.node.script = {
          ...script,
          write: (...call) => void setTimeout(() => script.write?.(...call), 2_200),
        };
        stop.abort();
      }
      await stopped;
    };
    await db.queue('q').work(handle, { concurrency, ttlMs: 60_000, signal: stop.signal });
    expect(await db.count({ prefix: '~queue/q#item/' })).toBe(0);
  });
});
