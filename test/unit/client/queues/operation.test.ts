/** The calls with which an operator inspects and steers a queue. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';

import { toStoredJobId } from '../../../../src/client/arguments/job-ids.ts';
import { connect, type Db, type PurgeOptions, type Queue } from '../../../../src/client/index.ts';
import { StoreNode } from '../store-node.ts';

const LONG_TTL = { ttlMs: 3_600_000 };

let store: StoreNode;
let db: Db;
let queue: Queue;

beforeEach(async () => {
  store = await StoreNode.start();
  db = await connect(store.node.url);
  queue = db.queue('q', { maxAttempts: 1 });
});

afterEach(async () => {
  await db.close();
  await store[Symbol.asyncDispose]();
});

/** Runs a worker whose attempts all fail, until the returned function is called. */
function startFailingWorker(): () => Promise<void> {
  const stop = new AbortController();
  const options = { concurrency: 100, signal: stop.signal, onError: () => {} };
  const working = queue.work((job) => job.fail('broken'), options);
  return async () => {
    stop.abort();
    await working;
  };
}

async function untilDead(dead: number): Promise<void> {
  await vi.waitFor(async () => expect(await queue.counts()).toMatchObject({ dead }), { timeout: 20_000 });
}

// Guarantees: QUEUE-16
test('a worker finishes its job during a pause, and starts the next one with its first attempt afterwards', async () => {
  const attempts: string[] = [];
  const [first, second] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const stop = new AbortController();
  const working = queue.work(
    async (job) => {
      attempts.push(`${job.entry.text()} ${job.attempt}`);
      if (attempts.length === 2) return second.resolve();
      expect([await queue.pause(), await queue.pause()]).toEqual([true, false]);
      await queue.push('b');
      first.resolve();
    },
    { signal: stop.signal },
  );
  await queue.push('a');
  await first.promise;
  await vi.waitFor(async () => expect(await db.count({ prefix: '~queue/q#idle/' })).toBe(1));
  const summary = { name: 'q', waiting: 1, delayed: 0, running: 0, dead: 0, isPaused: true };
  expect((await db.listQueues()).items).toEqual([summary]);
  expect([await queue.resume(), await queue.resume(), await queue.isPaused()]).toEqual([true, false, false]);
  await second.promise;
  stop.abort();
  await working;
  expect(attempts).toEqual(['a 1', 'b 1']);
});

test('the list of queues shows the pause of a queue with more keys than a page', async () => {
  await Promise.all(Array.from({ length: 300 }, () => queue.push('a')));
  await queue.pause();
  expect((await db.listQueues()).items).toMatchObject([{ waiting: 300, isPaused: true }]);
});

test('a running job shows its holder, and its duration unless it was claimed at level 0.3', async () => {
  await Promise.all(['old', 'new', 'waiting'].map((value) => queue.push(value)));
  store.rules = '0.3';
  const old = await queue.take({ ...LONG_TTL, label: 'web-1' });
  store.rules = '0.4';
  store.clusterTimeMs += 5_000;
  const recent = await queue.take({ ...LONG_TTL, label: 'web-2' });
  store.clusterTimeMs += 60_000;
  store.put('a write advances the time', '');
  expect(await Array.fromAsync(queue.list({ status: 'running' }))).toMatchObject([
    { holder: { label: 'web-1', token: old.token }, runningMs: undefined },
    { holder: { label: 'web-2', token: recent.token }, runningMs: 60_000 },
  ]);
  await db.leases.revoke((await queue.get(recent.id))?.holder?.lease ?? 0n);
  expect(await queue.get(recent.id)).toMatchObject({
    status: 'dead',
    holder: undefined,
    runningMs: undefined,
  });
  await old.done();
});

test('retryDeadLetters requeues each job once, although a broken worker fails them again', async () => {
  await Promise.all(Array.from({ length: 600 }, () => queue.push('a')));
  const stopWorker = startFailingWorker();
  await untilDead(600);
  const counts: number[] = [];
  expect(await queue.retryDeadLetters({ onProgress: (count) => counts.push(count) })).toBe(600);
  expect(counts).toEqual([256, 512, 600]);
  await untilDead(600);
  await stopWorker();
});

test('removeDeadLetters leaves the other jobs, and keeps the dedupId reserved', async () => {
  await queue.push('dead', { dedupId: 'once' });
  await (await queue.take()).fail('broken');
  await queue.push('waiting');
  expect(await queue.removeDeadLetters()).toBe(1);
  expect(await queue.counts()).toEqual({ waiting: 1, delayed: 0, running: 0, dead: 0 });
  expect(await queue.push('again', { dedupId: 'once' })).toMatchObject({ isDuplicate: true });
});

/** Purges the queue, and returns the number of deleted jobs and of transactions. */
async function countedPurge(options: PurgeOptions = {}): Promise<readonly number[]> {
  let transactions = 0;
  store.beforeWrite = ({ type }) => {
    if (type === 'txn') transactions += 1;
  };
  return [await queue.purge(options), transactions];
}

test('purge deletes a batch of jobs in one transaction', async () => {
  await Promise.all(Array.from({ length: 600 }, (_, at) => queue.push('a', { delayMs: at % 2 })));
  expect(await countedPurge()).toEqual([600, 3]);
  expect(await db.count({ prefix: '~queue/q#' })).toBe(0);
});

test('remove and purge work in a queue with the longest name that its keys allow', async () => {
  store.node.script = { ...store.node.script, limits: { maxKeyBytes: 1_024 } };
  await using limited = await connect(store.node.url);
  const longest = limited.queue('q'.repeat(986));
  const { id } = await longest.push('a');
  await Promise.all([longest.push('b'), longest.push('c')]);
  expect([await longest.remove(id), await longest.purge({ status: 'waiting' })]).toEqual([true, 2]);
});

test('purge releases the dedupIds of 16 jobs in one transaction', async () => {
  await Promise.all(Array.from({ length: 256 }, (_, at) => queue.push('a', { dedupId: `id ${at}` })));
  expect(await countedPurge()).toEqual([256, 1 + 16 * 2]);
  expect(await db.count({ prefix: '~queue/q#' })).toBe(0);
});

test('a job with another status splits only its own part of a batch, and is not purged', async () => {
  await Promise.all(Array.from({ length: 257 }, (_, at) => queue.push('a', { delayMs: Number(at === 20) })));
  expect(await countedPurge({ status: 'waiting' })).toEqual([256, 1 + 16 + 16]);
  expect(await queue.counts()).toEqual({ waiting: 0, delayed: 1, running: 0, dead: 0 });
  expect(await db.count({ prefix: '~queue/q#item/' })).toBe(1);
});

test('a job that completes between the two requests of a purge keeps its dedupId reserved', async () => {
  const { id } = await queue.push('done', { dedupId: 'done' });
  await queue.push('purged', { dedupId: 'purged' });
  let transactions = 0;
  store.beforeWrite = ({ type }) => {
    if (type === 'txn') transactions += 1;
    if (transactions !== 2) return;
    // The end of a job deletes these keys.
    for (const dir of ['item', 'waiting', 'dedupId']) {
      const target = { start: Buffer.from(`~queue/q#${dir}/${toStoredJobId(id)}`), end: null };
      store.apply({ type: 'delete', target, conditions: [], returnPrevious: false });
    }
  };
  expect(await queue.purge()).toBe(1);
  expect(await queue.push('again', { dedupId: 'done' })).toEqual({ id, isDuplicate: true });
  expect(await queue.push('again', { dedupId: 'purged' })).toMatchObject({ isDuplicate: false });
});
