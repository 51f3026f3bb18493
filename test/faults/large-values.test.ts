/** @module-tag long */
import { expect, test } from 'vitest';

import { link } from '../support/faults/faultable-cluster.ts';
import { withFaults } from '../support/faults/with-faults.ts';
import { Cluster } from '../support/harness/cluster.ts';

const TEN_MEGABIT_BYTES = 1_250_000;

/**
 * That large values do not break a link or end a leadership is tested in test/property/sim/connectivity,
 * where no other program can interfere.
 */
test('over links of 10 Mbit/s a value of a megabyte is written', async () => {
  await using cluster = await Cluster.start(withFaults());
  const db = await cluster.connect({ timeoutMs: 20_000 });
  await db.put('before', 'narrow');
  const [n1, n2, n3] = cluster.nodes;
  if (n1 === undefined || n2 === undefined || n3 === undefined) expect.unreachable('there are three nodes');
  for (const each of [link(n1, n2), link(n1, n3), link(n2, n3)]) {
    await cluster.throttle(each, TEN_MEGABIT_BYTES);
  }

  const value = new Uint8Array(1_000_000).fill(7);
  await db.put('large', value);
  expect((await db.get('large'))?.value.length).toBe(value.length);
});
