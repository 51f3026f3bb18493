/** @module-tag long */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { milliseconds, report } from '../support/report.ts';

const TTL_MS = 15_000;
const KILLS = 4;
/** How long each leader leads without a write. Only heartbeats carry this time to its successor. */
const QUIET_MS = 2_000;
const MAX_LATENESS_MS = 1_000;
const LOOK_EVERY_MS = 20;

// Guarantees: LEASE-3
test('a lease that is not renewed expires on time while one leader after the other is killed', {
  timeout: 120_000,
}, async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect();
  const sentAt = performance.now();
  const { id } = await db.leases.grant({ ttlMs: TTL_MS });
  const grantedAt = performance.now();
  let failoversMs = 0;
  const killLeaders = async (): Promise<void> => {
    for (let kill = 0; kill < KILLS; kill += 1) {
      await sleep(QUIET_MS);
      const leader = await cluster.leader();
      const killedAt = performance.now();
      await cluster.kill9(leader);
      const lease = await db.leases.get(id);
      failoversMs += performance.now() - killedAt;
      if (lease === undefined) break;
      expect(lease.remainingMs).toBeLessThan(TTL_MS - (killedAt - grantedAt) + failoversMs + MAX_LATENESS_MS);
      await cluster.restart(leader);
    }
  };
  const waitForExpiry = async (): Promise<number> => {
    // Polling starts late, so that the cluster is idle for most of the TTL.
    await sleep(TTL_MS - QUIET_MS);
    while ((await db.leases.get(id)) !== undefined) await sleep(LOOK_EVERY_MS);
    return performance.now();
  };
  // On a slow host, the lease expires while a node is still restarting.
  const [endedAt] = await Promise.all([waitForExpiry(), killLeaders()]);
  report(
    `${milliseconds(endedAt - grantedAt - TTL_MS)} late, with failovers of ${milliseconds(failoversMs)}`,
  );
  expect(endedAt - sentAt).toBeGreaterThanOrEqual(TTL_MS);
  expect(endedAt - grantedAt).toBeLessThan(TTL_MS + failoversMs + MAX_LATENESS_MS);
});
