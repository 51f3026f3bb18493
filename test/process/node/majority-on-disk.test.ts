/** @module-tag long */
import { rm } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { QuorateError } from '../../../src/client/index.ts';
import { startCluster } from '../../support/cluster.ts';
import { WireClient } from '../../support/wire-client.ts';
import { put } from '../../support/wire-requests.ts';

const RECORDS = 200;

// Guarantees: SAFETY-2
test("a write is acknowledged without the leader's disk, and is not acknowledged with only that disk", async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const leader = await cluster.leader();
  const followers = await cluster.followers();
  const client = await WireClient.open(leader);
  const names = Array.from({ length: RECORDS }, (_, index) => `kept/${index}`);
  await Promise.all(names.map((name) => client.write(put(name, 'x'))));

  // Both followers are paused. Only the leader writes to its disk, and it has not yet noticed the missing
  // followers.
  for (const node of followers) node.pause();
  const alone = await client.write(put('alone', 'x'), 1_000).catch((error: unknown) => error);
  expect(QuorateError.is(alone) ? alone.outcome : alone).toBe('unknown');

  await Promise.all(cluster.nodes.map((node) => node.kill9()));
  await rm(leader.dataDir, { recursive: true });
  await Promise.all(followers.map((node) => node.start()));
  const db = await cluster.connect({ only: followers });
  const found: string[] = [];
  for await (const entry of db.scan({ prefix: 'kept/' })) found.push(entry.key);
  expect(found.toSorted()).toEqual(names.toSorted());
});
