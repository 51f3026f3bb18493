import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

test('a quiet watch, cache and lock waiter survive a compaction and a reconnect', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const [db, other, node] = await Promise.all([cluster.connect(), cluster.connect(), cluster.leader()]);
  const held = await other.lock('jobs', { ttlMs: 60_000 });
  const waiting = db.lock('jobs', { ttlMs: 60_000 });
  await waitFor('the waiter', async () => (await other.lockStatus('jobs')).waiting[0]);
  await using cache = await db.cache({ prefix: 'quiet' });
  const watch = db.watch('quiet');
  await watch.started();
  await other.put('busy', '1');
  const { revision } = await other.put('busy', '2');
  // This watch starts later, so its first periodic report follows that of the quiet watch.
  let reports = 0;
  for await (const _ of db.watch('quiet', { from: revision, progress: 6_000 })) {
    if ((reports += 1) === 2) break;
  }
  await other.compact(revision);
  await node.kill9();
  await node.start();

  const written = await other.put('quiet', 'changed');
  expect((await watch[Symbol.asyncIterator]().next()).value).toMatchObject({ revision: written.revision });
  await cache.waitFor(written.revision);
  expect([...cache]).toHaveLength(1);
  await held.release();
  expect((await waiting).lost.aborted).toBe(false);
});
