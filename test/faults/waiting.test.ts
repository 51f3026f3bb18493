/** @module-tag long */
import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { waitForContenders } from '../support/wait-queues.ts';

test('waits, a leader loop and transactions go on after all nodes were down for longer than their leases', async () => {
  await using cluster = await startCluster();
  await using db = await cluster.connect();
  await using other = await cluster.connect();
  const changes: boolean[] = [];
  db.onServiceChange(({ available }) => changes.push(available));
  const held = await other.lock('a', { ttlMs: 60_000 });
  const waits = db.lock('a', { ttlMs: 1_000 });
  await waitForContenders(other, '~lock/a#', 2);

  let terms = 0;
  await db.election('e').lead(
    'me',
    async (leadership) => {
      terms += 1;
      if (terms > 1) return await leadership.resign();
      await Promise.all(cluster.nodes.map((node) => cluster.kill9(node)));
      await expect(db.lock('b', { timeoutMs: 3_000 })).rejects.toThrow(/^lock "b": /u);
      await cluster.startAll();
    },
    { ttlMs: 1_000 },
  );
  await held.release();
  await (await waits).release();
  expect([terms, changes[0], changes.at(-1)]).toEqual([2, false, true]);

  const counts = [db, other].flatMap((client) =>
    Array.from({ length: 50 }, () =>
      client.transact(async (tx) => tx.put('n', String(Number((await tx.get('n'))?.text() ?? 0) + 1))),
    ),
  );
  await Promise.all(counts);
  const { versions, more } = await db.history('n');
  expect([versions.length, versions[0]?.entry?.text(), more]).toEqual([100, '100', false]);
});
