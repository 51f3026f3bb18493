/**
 * Starting the calls blocks this process for seconds, while its leases run out. So no other test may run
 * beside these.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { connect, type Db } from '../../src/client/index.ts';
import { RateLimitStore } from '../../src/client/stores/express-rate-limit/index.ts';
import { startTestCluster } from '../../src/testing/index.ts';

const CALLS = 100_000;

const KINDS: Readonly<Record<string, (db: Db, key: string) => Promise<unknown>>> = {
  puts: (db, key) => db.put(key, '1'),
  gets: (db, key) => db.get(key),
  pushes: (db, key) => db.queue('parts').push(key),
  transactions: (db, key) => db.transact(async (tx) => tx.put(key, (await tx.get(key))?.value ?? '1')),
};

test.for(Object.entries(KINDS))(
  'a job makes 100,000 %s concurrently, and its client keeps the job and a lock',
  { timeout: 180_000 },
  async ([, call]) => {
    await using cluster = await startTestCluster({ nodes: 1 });
    await using db = await connect(cluster.url, { timeoutMs: 5_000 });
    await using lock = await db.lock('held');
    await db.queue('jobs').push('fan out');
    const job = await db.queue('jobs').take();
    await Promise.all(Array.from({ length: CALLS }, (_, at) => call(db, `key/${at}`)));
    expect([lock.lost.aborted, job.lost.aborted]).toEqual([false, false]);
    await job.done();
  },
);

test('200,000 concurrent puts succeed', { timeout: 180_000 }, async () => {
  const length = 200_000;
  await using cluster = await startTestCluster({ nodes: 3 });
  await using db = await connect(cluster.url, { timeoutMs: 3_000 });
  await Promise.all(Array.from({ length }, (_, at) => db.put(`key/${at}`, '1')));
  expect(await db.count({ prefix: 'key/' })).toBe(length);
});

test.for([{}, { timeoutMs: 3_000 }, { timeoutMs: 3_000, lazy: true }])(
  '5,000 concurrent limiter calls are all counted on a cold and a warm client with %j',
  { timeout: 60_000 },
  async (options) => {
    const length = 5_000;
    await using cluster = await startTestCluster({ nodes: 3 });
    await using db = await connect(cluster.url, options);
    const limits = new RateLimitStore(db);
    for (const key of ['cold', 'warm']) {
      await Promise.all(Array.from({ length }, () => limits.increment(key)));
      expect(await limits.get(key)).toMatchObject({ totalHits: length });
    }
  },
);
