/**
 * The table "What a client sees in a partition" of docs/reference/guarantees.md, without its times.
 *
 * @module-tag linux
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { QuorateError } from '../../src/client/index.ts';
import { caughtUp, stateOf } from '../support/agreement.ts';
import { startCluster } from '../support/cluster.ts';
import { withFaults } from '../support/faults/with-faults.ts';
import { waitFor } from '../support/harness/wait-for.ts';

const PATIENT = { timeoutMs: 30_000 };

/**
 * Returns the code with which a call fails. If the machine stalls, the deadline passes before the reason
 * arrives.
 */
async function rejection(call: () => Promise<unknown>): Promise<string> {
  return await waitFor('a rejection', async () => {
    const result = await call().catch((error: unknown) => error);
    return QuorateError.is(result) && result.code !== 'TIMEOUT' ? result.code : undefined;
  });
}

// Guarantees: PARTITION-1, PARTITION-3, PARTITION-5, PARTITION-6, PARTITION-7, PARTITION-8
test('two of five nodes are partitioned with the leader: each side gives its clients what is promised', async () => {
  await using cluster = await startCluster(withFaults({ nodes: 5 }));
  const leader = await cluster.leader();
  const [companion, ...majority] = await cluster.followers();
  if (companion === undefined) throw new Error('five nodes have four followers');
  const cutOff = await cluster.connect({ only: [leader, companion], discover: false });
  const everywhere = await cluster.connect();
  const held = await cutOff.lock('job', { ttlMs: 4_000 });
  const { revision } = await everywhere.put('key', 'before');
  await caughtUp(cluster);
  const watch = everywhere.watch('key', { from: revision + 1 })[Symbol.asyncIterator]();
  const change = watch.next();

  await cluster.partition([leader, companion], majority);
  // This write reaches the former leader first, and its session lets the SDK send it again.
  const counted = everywhere.increment('count', 1n, PATIENT);
  await everywhere.put('key', 'during', PATIENT);
  expect((await everywhere.get('key', PATIENT))?.text()).toBe('during');
  expect((await change).done).toBe(false);

  await waitFor('the leader steps down', async () =>
    (await leader.status()).role === 'leader' ? undefined : true,
  );
  const soon = { timeoutMs: 1_000 };
  const rejections = await Promise.all([
    rejection(() => cutOff.put('lost', 'x', soon)),
    rejection(() => cutOff.get('key', soon)),
    rejection(() => cutOff.get('key', { ...soon, level: 'bounded', maxStalenessMs: 100 })),
  ]);
  expect(rejections).toEqual(['NO_QUORUM', 'NO_QUORUM', 'TOO_STALE']);
  expect((await cutOff.get('key', { level: 'local' }))?.text()).toBe('before');

  const next = await everywhere.lock('job');
  expect([held.lost.aborted, next.token > held.token]).toEqual([true, true]);

  await cluster.heal();
  expect((await counted).value).toBe(1n);
  expect(new Set((await caughtUp(cluster)).map(stateOf)).size).toBe(1);
  expect((await cutOff.get('key', { level: 'local' }))?.text()).toBe('during');
  await watch.return?.(undefined);
});
