/**
 * @module-tag cc
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { caughtUp, stateOf } from '../../support/agreement.ts';
import { type LocalNode, startCluster } from '../../support/cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from '../cli/cli-process.ts';

const LONGER_THAN_THE_TEST_MS = 600_000;

// Guarantees: ENV-22
test('a follower whose syncs do not return is unhealthy, closes its clients, and serves again when they return', async () => {
  await using cluster = await startCluster(withFaults());
  const leader = await cluster.leader();
  const [stalled] = await cluster.followers();
  if (stalled === undefined) expect.unreachable('there are followers');
  const writer = await cluster.connect({ only: [leader] });
  const reader = await cluster.connect({ only: [stalled] });
  const { revision } = await writer.put('key', '0');
  const watch = reader.watch('key', { from: revision + 1 })[Symbol.asyncIterator]();
  await writer.put('key', '1');
  await watch.next();

  await cluster.stallSync(stalled, LONGER_THAN_THE_TEST_MS);
  await writer.put('key', '2');
  await waitFor('it reports the stall', async () =>
    (await stalled.status()).phase === 'stalled' ? true : undefined,
  );
  await waitFor('the leader tolerates no failure', async () =>
    (await get(leader, '/metrics')).includes('\nquorate_spare_voters 0\n') ? true : undefined,
  );
  expect((await fetch(`http://${stalled.client}/readyz`)).status).toBe(503);
  const check = await quorate(['status', '--check', '--endpoints', cluster.endpoints]);
  expect(check.out + check.err).toContain(`${stalled.id} is stalled: a disk write`);
  expect(check.code).not.toBe(0);
  expect((await stalled.status()).connections).toBe(0);

  await cluster.heal();
  await waitFor('it serves', async () => ((await stalled.status()).phase === 'serving' ? true : undefined));
  await writer.put('key', '3');
  expect([(await watch.next()).value, (await watch.next()).value]).toMatchObject([
    { revision: revision + 2 },
    { revision: revision + 3 },
  ]);
  await watch.return?.();
  expect(new Set((await caughtUp(cluster)).map(stateOf)).size).toBe(1);
});

// Guarantees: ENV-22
test('a watch on a follower whose syncs do not return continues at another node', async () => {
  await using cluster = await startCluster(withFaults());
  const leader = await cluster.leader();
  const [stalled, other] = await cluster.followers();
  if (stalled === undefined || other === undefined) expect.unreachable('there are two followers');
  const writer = await cluster.connect({ only: [leader] });
  // The other follower is paused while the watch begins, so the watch is on the first one.
  await cluster.pause(other);
  const reader = await cluster.connect({ only: [stalled, other], discover: false });
  const { revision } = await writer.put('key', '0');
  const watch = reader.watch('key', { from: revision })[Symbol.asyncIterator]();
  await watch.next();
  await cluster.resume(other);

  await cluster.stallSync(stalled, LONGER_THAN_THE_TEST_MS);
  for (const step of [1, 2, 3]) {
    await writer.put('key', String(step));
    expect((await watch.next()).value).toMatchObject({ revision: revision + step });
  }
  expect((await stalled.status()).phase).toBe('stalled');
  await watch.return?.();
});

async function get({ client }: LocalNode, path: string): Promise<string> {
  return await (await fetch(`http://${client}${path}`)).text();
}
