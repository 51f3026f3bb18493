/** @module-tag long */
import { describe, expect, test } from 'vitest';

import type { Cluster, Database } from '../../support/cluster.ts';
import { planCluster, startCluster } from '../../support/cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { untilLevel } from '../../support/versions/cluster-report.ts';
import { quorate } from '../cli/cli-process.ts';

const TTL_MS = 3_000;
const HOUR_MS = 3_600_000;

/** Starts a cluster with a token and two jobs that are due after `TTL_MS`, and a key and a lease of an hour. */
async function clusterWithDeadlines(options: Parameters<typeof startCluster>[0]) {
  const cluster = await startCluster(options);
  const db = await cluster.connect();
  await untilLevel(cluster.nodes, '0.5');
  const sentAt = performance.now();
  await db.put('hour', 'x', { ttlMs: HOUR_MS });
  await db.leases.grant({ id: 1n, ttlMs: HOUR_MS });
  await db.put('token', 'x', { ttlMs: TTL_MS });
  await db.queue('q').push('delayed', { delayMs: TTL_MS });
  await db.queue('q').push('timed', { runAt: Date.now() + TTL_MS });
  return { cluster, db, elapsedMs: () => performance.now() - sentAt };
}

async function ageOf(db: Database) {
  const [key, lease] = [await db.get('hour'), await db.leases.get(1n)];
  return { keyMs: HOUR_MS - (key?.remainingMs ?? 0), leaseMs: HOUR_MS - (lease?.remainingMs ?? 0) };
}

/** Keeps the nodes down until the token is overdue. */
async function keepDown(nodes: Cluster['nodes'], elapsedMs: () => number): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill9()));
  const untilMs = elapsedMs() + TTL_MS + 1_000;
  await waitFor('the deadline', () => elapsedMs() > untilMs || undefined);
}

// Guarantees: TTL-1, QUEUE-8
test.each<[string, number, (cluster: Cluster) => Promise<Cluster['nodes']>]>([
  ['a stop of all nodes', 3, async (cluster) => cluster.nodes],
  ['a quorum loss', 3, (cluster) => cluster.followers()],
  ['a stop of the only node', 1, async (cluster) => cluster.nodes],
])('%s counts for TTLs and job delays, but not for leases', async (_, nodes, choose) => {
  const { cluster: started, db, elapsedMs } = await clusterWithDeadlines({ nodes });
  await using cluster = started;
  await keepDown(await choose(cluster), elapsedMs);
  await cluster.startAll();
  await waitFor('the token and the jobs', async () =>
    (await db.get('token')) === undefined && (await db.queue('q').counts()).waiting === 2 ? true : undefined,
  );
  const { keyMs, leaseMs } = await ageOf(db);
  expect(keyMs - leaseMs).toBeGreaterThan(TTL_MS - 1_000);
  expect(keyMs).toBeLessThanOrEqual(elapsedMs());
  expect((await cluster.leader()).log.join('\n')).toMatch(/subtracted an outage of [\d.]+ s from TTLs/u);
});

test('with --preserve-ttls an outage does not count, also after the next restart', async () => {
  const { cluster: started, db, elapsedMs } = await clusterWithDeadlines({ nodes: 1 });
  await using cluster = started;
  await keepDown(cluster.nodes, elapsedMs);
  await cluster.node('n1').startWith(['--preserve-ttls']);
  await db.put('written', 'x');
  const { keyMs, leaseMs } = await ageOf(db);
  expect(keyMs - leaseMs).toBeLessThan(1_000);
  const restartedAtMs = elapsedMs();
  await cluster.node('n1').kill9();
  await cluster.startAll();
  await db.put('written', 'again');
  expect((await ageOf(db)).keyMs - keyMs).toBeLessThan(elapsedMs() - restartedAtMs + 1_000);
});

// Guarantees: TTL-2
describe.each([2 * HOUR_MS, -2 * HOUR_MS])('a clock that jumps by %i ms', (jumpMs) => {
  test.each(['while its node leads', 'during an outage'])(
    '%s expires nothing early',
    { tags: ['cc'] },
    async (when) => {
      const { cluster: started, db, elapsedMs } = await clusterWithDeadlines(withFaults());
      await using cluster = started;
      const wrong = await cluster.leader();
      if (when === 'while its node leads') await cluster.clockJump(wrong, jumpMs);
      await db.queue('later').push('x', { runAt: Date.now() + HOUR_MS });
      await keepDown(cluster.nodes, elapsedMs);
      await cluster.clockJump(wrong, when === 'during an outage' ? jumpMs : -jumpMs);
      // Without the third node, the wrong clock is part of the majority.
      const right = cluster.nodes.find((node) => node !== wrong) ?? expect.unreachable();
      await Promise.all([wrong.start(), right.start()]);
      await db.put('written', 'x');
      expect((await ageOf(db)).keyMs).toBeLessThanOrEqual(elapsedMs());
      expect(await db.queue('later').counts()).toMatchObject({ delayed: 1 });
    },
  );
});

async function stepClocks(cluster: Cluster, ms: number): Promise<void> {
  for (const node of cluster.nodes) await cluster.clockJump(node, ms);
}

async function restart(cluster: Cluster, stepMs = 0): Promise<void> {
  await cluster.stop(cluster.node('n1'));
  await stepClocks(cluster, stepMs);
  await cluster.startAll();
}

// Guarantees: TTL-2, TTL-8
describe('a key and a job of an hour keep their time', { tags: ['cc'] }, () => {
  const DAY_MS = 24 * HOUR_MS;

  test.each<[string, number, number, (cluster: Cluster) => Promise<void>]>([
    [
      'if the only clock is corrected just before a restart',
      1,
      -DAY_MS,
      async (cluster) => {
        await stepClocks(cluster, DAY_MS);
        await restart(cluster);
      },
    ],
    [
      'if three clocks are corrected five seconds before a transfer',
      3,
      -HOUR_MS / 2,
      async (cluster) => {
        await stepClocks(cluster, HOUR_MS / 2);
        // By then the nodes have read each other's clocks, but no periodic entry is due.
        const untilMs = performance.now() + 5_000;
        await waitFor('five seconds', () => performance.now() > untilMs || undefined);
        expect(await quorate(['transfer', '--endpoints', cluster.endpoints])).toMatchObject({ code: 0 });
      },
    ],
    [
      'if three clocks are corrected during a quorum loss, and a restarted node is elected',
      3,
      -2 * HOUR_MS,
      async (cluster) => {
        const leader = await cluster.leader();
        const client = await cluster.connect({ only: [leader] });
        const [survivor = expect.unreachable(), other = expect.unreachable()] = await cluster.followers();
        // Only a node that has this write can be elected.
        await cluster.isolate(survivor);
        await client.put('longest log', 'x');
        await Promise.all([leader.kill9(), other.kill9()]);
        await waitFor('the quorum loss', async () => (await survivor.status()).leader === null || undefined);
        await cluster.heal();
        // Healing has already corrected the clocks.
        await leader.start();
      },
    ],
    [
      'if the only node restarts once with a clock that is behind',
      1,
      0,
      async (cluster) => {
        await restart(cluster, -DAY_MS);
        await (await cluster.connect()).put('written', 'behind');
        await restart(cluster, DAY_MS);
      },
    ],
  ])('%s', async (_, nodes, errorMs, correct) => {
    await using cluster = await planCluster(withFaults({ nodes }));
    await stepClocks(cluster, errorMs);
    await cluster.startAll();
    await untilLevel(cluster.nodes, '0.5');
    const db = await cluster.connect();
    const sentAt = performance.now();
    await db.put('hour', 'x', { ttlMs: HOUR_MS });
    await db.queue('q').push('delayed', { delayMs: HOUR_MS });
    await correct(cluster);
    await db.put('written', 'x');
    expect((await ageOf(db)).keyMs).toBeLessThanOrEqual(performance.now() - sentAt);
    expect(await db.queue('q').counts()).toMatchObject({ delayed: 1 });
  });
});
