/**
 * Starting the calls blocks this process for seconds, while its leases run out. So no other test may run
 * beside these.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { connect, type Db } from '../../src/client/index.ts';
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
