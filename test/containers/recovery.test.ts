/**
 * @module-tag docker
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { quorate } from '../process/cli/cli-process.ts';
import { endpointsOf } from '../support/harness/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { lostPuts, PutLoad } from '../support/put-load.ts';
import { milliseconds, report } from '../support/report.ts';
import { startCluster } from './support/cluster.ts';

test('four nodes are split in halves: `quorate recover` on one half loses no write, and the other half rejoins', {
  timeout: 240_000,
}, async () => {
  await using cluster = await startCluster({ nodes: 4 });
  const cutOff = cluster.nodes.slice(0, 2);
  const survivors = cluster.nodes.slice(2);
  const run = (...args: readonly string[]) => quorate([...args, '--endpoints', endpointsOf(survivors)]);
  const db = await cluster.connect();
  const load = new PutLoad(db);
  await waitFor('some load', () => load.acknowledged.size > 200 || undefined);

  // The operator can still reach the other two, so the command has to be told to leave them out.
  await cluster.partition(cutOff, survivors);
  const begunAtMs = performance.now();
  const recovered = await run('recover', '--without', cutOff.map(({ id }) => id).join(), '-o', 'json');
  expect(JSON.parse(recovered.out)).toMatchObject({
    isLossless: true,
    members: survivors.map(({ id }) => id),
  });
  await db.put('after', 'the recovery', { timeoutMs: 30_000 });
  report(`recovered after ${milliseconds(performance.now() - begunAtMs)}`);

  await cluster.heal();
  for (const node of cutOff) {
    await waitFor(
      `${node.id} has stopped`,
      async () => (await cluster.status(node)).phase === 'retired' || undefined,
    );
    expect(await run('member', 'add', node.id, '--timeout', '60s')).toMatchObject({ code: 0 });
  }
  await load.stop();
  expect(await lostPuts(db, load)).toEqual([]);
  expect(new Set((await cluster.fullyRecovered()).map(({ digest }) => digest)).size).toBe(1);
});
