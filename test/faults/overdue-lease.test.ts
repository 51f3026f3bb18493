/** @module-tag long */
import { expect, test } from 'vitest';

import { MAX_GRACE_MS } from '../../src/server/loop/leader/fleet-grace.ts';
import { quorate } from '../process/cli/cli-process.ts';
import { type Cluster, startCluster } from '../support/cluster.ts';
import { withFaults } from '../support/faults/with-faults.ts';
import { waitFor } from '../support/harness/wait-for.ts';

const WAIT_TIMEOUT_MS = 60_000;
/** With this many leases, a grace period allows a delay of 18 s. */
const LEASE_COUNT = 300;

// Guarantees: LEASE-4
test('an overdue lease stays alive through a leader kill and hung disks, and doctor reports both delays', {
  tags: ['cc'],
  timeout: 180_000,
}, async () => {
  await using cluster = await startCluster(withFaults({ nodes: 3 }));
  const db = await cluster.connect({ timeoutMs: WAIT_TIMEOUT_MS });
  await Promise.all(Array.from({ length: LEASE_COUNT }, () => db.leases.grant({ ttlMs: 600_000 })));
  expect(await quorate(['transfer', '--endpoints', cluster.endpoints])).toMatchObject({ code: 0 });
  const lease = await db.leases.grant({ ttlMs: 1_000 });
  await db.put('expiring', '', { ttlMs: 1_000 });
  await untilLeaderReports(cluster, 'quorate_lease_overdue_seconds', 3);
  expect(await db.get('expiring')).toBeUndefined();

  await cluster.kill9(await cluster.leader());
  // By then, the grace period of the old leader would have ended.
  await untilLeaderReports(cluster, 'quorate_lease_overdue_seconds', 7.5);
  for (const node of cluster.alive) await cluster.stallSync(node, MAX_GRACE_MS / 2);
  const attached = db.put('attached', '', { lease });
  await untilLeaderReports(cluster, 'quorate_cluster_time_paused_seconds_total', 6);
  await cluster.heal();
  await attached;

  expect(await db.leases.get(lease.id)).toMatchObject({ remainingMs: 0, keyCount: 1 });
  const request = { method: 'POST', body: JSON.stringify({ ID: String(lease.id) }) };
  const etcd = await fetch(`http://${(await cluster.leader()).client}/v3/lease/timetolive`, request);
  // etcd's JSON omits a TTL of 0.
  expect(await etcd.json()).toEqual({ header: expect.anything(), ID: String(lease.id), grantedTTL: '1' });
  await db.leases.renew(lease.id);
  await waitFor('the lease expires', async () => (await db.get('attached')) === undefined || undefined);

  const { out } = await quorate(['doctor', '--endpoints', cluster.endpoints]);
  expect(out).toMatch(/expiry-delayed.*grace period/u);
  expect(out).toMatch(/expiry-delayed.*could not commit/u);
});

async function untilLeaderReports(cluster: Cluster, metric: string, minimum: number): Promise<void> {
  const { client } = await cluster.leader();
  const hasReached = async () => {
    const page = await (await fetch(`http://${client}/metrics`)).text();
    return Number(new RegExp(`^${metric} (.+)`, 'mu').exec(page)?.[1]) >= minimum || undefined;
  };
  await waitFor(`${metric} reaches ${minimum}`, hasReached, WAIT_TIMEOUT_MS);
}
