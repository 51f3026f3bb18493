/**
 * Placements in containers, with 16 writers, a lock holder and a watch. test/faults/zones.test.ts has the
 * same on processes, with a delay between the zones.
 * @module-tag docker
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { quorate } from '../process/cli/cli-process.ts';
import { type Cluster, endpointsOf } from '../support/harness/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { milliseconds, report } from '../support/report.ts';
import { testOverTrials } from '../support/trials/trials.ts';
import { expectNothingLost, ZoneLoad } from '../support/zone-load.ts';
import { type Containers, startCluster } from './support/cluster.ts';

async function place(cluster: Cluster<Containers>, ...flags: readonly string[]): Promise<void> {
  const args = ['placement', 'set', ...flags, '--timeout', '30s', '--endpoints', endpointsOf(cluster.nodes)];
  expect(await quorate(args)).toMatchObject({ code: 0 });
}

async function leaderIn(cluster: Cluster<Containers>, zone: string): Promise<void> {
  await waitFor(`a leader in zone ${zone}`, async () =>
    (await cluster.status(await cluster.leader())).zone === zone ? true : undefined,
  );
}

testOverTrials(
  'two sites and a witness lose no write, lock or event when the leading site is cut off',
  {},
  async (bound) => {
    await using cluster = await startCluster({ nodes: 5, zones: ['a', 'a', 'b', 'b', 'c'] });
    await place(cluster, '--voters', 'a=2,b=2,c=1', '--leader', 'a,b');
    await leaderIn(cluster, 'a');
    const db = await cluster.connect();
    await using load = await ZoneLoad.start(db);

    await cluster.partition(cluster.nodes.slice(0, 2), cluster.nodes.slice(2));
    const cutAtMs = performance.now();
    const outageMs = (await load.firstWriteSentAfter(cutAtMs)).acknowledgedAtMs - cutAtMs;
    report(`writes resume after ${milliseconds(outageMs)}`);
    await leaderIn(cluster, 'b');

    await cluster.heal();
    await expectNothingLost(db, load);
    await cluster.fullyRecovered();
    bound(() => expect(outageMs).toBeLessThan(2_000));
  },
);

test('switchovers to a standby site and back lose no call, lock or event', async () => {
  await using cluster = await startCluster({ nodes: 6, zones: ['a', 'a', 'a', 'b', 'b', 'b'] });
  await place(cluster, '--voters', 'a=3');
  const db = await cluster.connect();
  await using load = await ZoneLoad.start(db);
  for (const zone of 'bababa') {
    await place(cluster, '--voters', `${zone}=3`);
    await leaderIn(cluster, zone);
    await load.firstWriteSentAfter(performance.now());
  }
  await expectNothingLost(db, load);
  expect(load.failures).toEqual([]);
});
