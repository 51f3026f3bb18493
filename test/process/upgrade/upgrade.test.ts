/**
 * Follows docs/operate/upgrades.md from 0.4.0 to this version. test/deploy/systemd-upgrade.test.ts runs its
 * commands for systemd. The tests with 0.3.0 cover feature level 0.3, which this version still supports.
 * @module-tag long
 * @module-tag earlier-builds
 */
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';

import { connect as connectSdk } from '../../../src/client/index.ts';
import { fingerprint } from '../../property/storage/corrupt-files.ts';
import { type Cluster, type Database, type LocalNode, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { contentsOf } from '../../support/store-contents.ts';
import { ArchiveJob } from '../../support/versions/archive-job.ts';
import { agreedState, untilLevel } from '../../support/versions/cluster-report.ts';
import {
  type Checkout,
  FIRST_RELEASE,
  PREVIOUS_RELEASE,
  provideEarlierBuild,
  runQuorate,
  THIS_BUILD,
} from '../../support/versions/earlier-builds.ts';
import { ScriptedQueue } from '../../support/versions/scripted-queue.ts';
import { markRestorePoint, runWorkload, shareJobs, withWire } from '../../support/versions/workload.ts';
import { newestWal, recordsOf, usedBytes } from '../../support/wal-files.ts';
import { ApplicationLoad } from './application-load.ts';
import { expectOneRange, expectToRefuse, LEVEL, startWorkloadCluster } from './fixtures.ts';
import { restoredEntries, withRewrittenDelays } from './recording.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 300_000 });

const OLD_LEVEL = '0.4';
const RELEASES = [
  { version: FIRST_RELEASE, level: '0.3' },
  { version: PREVIOUS_RELEASE, level: OLD_LEVEL },
] as const;
/** In seconds. A leader raises the level when all members have supported it for ten. */
const LONGER_THAN_A_RAISE = 13;

let old: Checkout;

beforeAll(async () => {
  old = await provideEarlierBuild(PREVIOUS_RELEASE);
});

test('no call of either SDK fails while two nodes are upgraded and rolled back, and then all are upgraded', async () => {
  await using cluster = await startCluster({ main: old.main });
  const { nodes, endpoints, backend } = cluster;
  await untilLevel(nodes, OLD_LEVEL);
  const n1 = cluster.node('n1');
  const others = nodes.filter((node) => node !== n1);
  const archive = path.join(backend.dir, 'archive');
  await using oldDb = await connectSdkOf(old, cluster);
  const load = new ApplicationLoad(oldDb, 'old');
  const loads = [load, new ApplicationLoad(await cluster.connect(), 'new')];
  await load.runFor(2);

  await operate(cluster, 'snapshot', 'save', path.join(backend.dir, 'before.snapshot'));
  await using newJob = await ArchiveJob.start(THIS_BUILD, archive, endpoints);
  for (const node of others) await replace(cluster, node, THIS_BUILD);
  // Each version leads the other for a while.
  await transfer(cluster, 'n2');
  await load.runFor(LONGER_THAN_A_RAISE);
  await killLeader(cluster);
  await transfer(cluster, 'n1');
  await load.runFor(2);
  await untilLevel(nodes, OLD_LEVEL);

  for (const node of others) await replace(cluster, node, old);
  await newJob.stop();
  await using oldJob = await ArchiveJob.start(old, archive, endpoints);
  await load.runFor(2);
  await untilLevel(nodes, OLD_LEVEL);
  await oldJob.stop();

  await using lastJob = await ArchiveJob.start(THIS_BUILD, archive, endpoints);
  for (const node of nodes) await replace(cluster, node, THIS_BUILD);
  await untilLevel(nodes, LEVEL);
  await load.runFor(2);
  await killLeader(cluster);
  for (const each of loads) await each.runFor(2);
  await ApplicationLoad.finish(loads);
  await agreedState(nodes);
  await lastJob.stop();
  await expectOneRange(archive);
  expect(await restoredEntries(archive)).toEqual((await contentsOf(oldDb)).entries);

  await n1.stop();
  const before = await fingerprint(n1.dataDir);
  await expectToRefuse(n1, old);
  expect(await fingerprint(n1.dataDir)).toEqual(before);
  await n1.start();
  await agreedState(nodes);
});

test('followers of both versions serve concurrent linearizable reads under a leader of either', async () => {
  await using cluster = await startCluster({ main: old.main });
  for (const node of cluster.nodes.slice(1)) await replace(cluster, node, THIS_BUILD);
  const writer = await cluster.connect();
  for (const leader of ['n1', 'n2']) {
    await transfer(cluster, leader);
    for (const node of cluster.nodes) {
      await using reader = await connectSdk(node.client, { discover: false });
      const value = `${leader} leads, ${node.id} reads`;
      await writer.put('key', value);
      const entries = await Promise.all(Array.from({ length: 20 }, () => reader.get('key')));
      expect(new Set(entries.map((entry) => entry?.text()))).toEqual(new Set([value]));
    }
  }
});

// Guarantees: QUEUE-16
test('a queue can be paused from level 0.4 on, and a worker of 0.3 obeys that through a failover', async () => {
  const first = await provideEarlierBuild(FIRST_RELEASE);
  await using cluster = await startCluster({ main: first.main });
  const db = await cluster.connect();
  const queue = db.queue('payments');
  for (const node of cluster.nodes.slice(1)) await replace(cluster, node, THIS_BUILD);
  await using atNewNode = await connectSdk(cluster.node('n2').client, { discover: false });
  await expect(atNewNode.queue('payments').pause()).rejects.toMatchObject({ code: 'PROTOCOL_MISMATCH' });
  await replace(cluster, cluster.node('n1'), THIS_BUILD);
  await untilLevel(cluster.nodes, LEVEL);

  await queue.pause();
  await queue.schedule('yearly', { cron: '@yearly' }, 'report');
  await queue.runSchedule('yearly');
  await using oldDb = await connectSdkOf(first, cluster);
  const stop = new AbortController();
  const attempts: number[] = [];
  const working = oldDb.queue('payments').work((job) => attempts.push(job.attempt), { signal: stop.signal });
  await waitFor(
    'an idle worker',
    async () => (await db.count({ prefix: '~queue/payments#idle/' })) || undefined,
  );
  await killLeader(cluster);
  await oldDb.queue('payments').push('payment');
  expect([attempts, await queue.counts()]).toMatchObject([[], { waiting: 2, running: 0 }]);

  await queue.resume();
  await waitFor('both jobs to start', () => attempts.length === 2 || undefined);
  stop.abort();
  await working;
  expect(attempts).toEqual([1, 1]);
  expect(await Array.fromAsync(queue.schedules())).toMatchObject([{ lastRun: { status: 'done' } }]);
});

test.each(RELEASES)(
  'an archive restores to points before and after the change from level $level',
  async ({ version, level }) => {
    const build = await provideEarlierBuild(version);
    await using cluster = await startWorkloadCluster(build);
    await untilLevel(cluster.nodes, level);
    const archive = path.join(cluster.backend.dir, 'archive');
    await using oldJob = await ArchiveJob.start(build, archive, cluster.endpoints);
    const beforeRaise = await runWorkload(cluster, build);
    await oldJob.stop();
    await using newJob = await ArchiveJob.start(THIS_BUILD, archive, cluster.endpoints);
    for (const node of cluster.nodes) await replace(cluster, node, THIS_BUILD);
    await untilLevel(cluster.nodes, LEVEL);

    const db = await cluster.connect();
    const afterRaise = await withWire(cluster.node('n1'), async (wire) => {
      const queue = new ScriptedQueue(db, wire, 'later');
      await shareJobs(queue);
      return await markRestorePoint(db);
    });
    await db.put('text', 'after the last restore point');
    await newJob.stop();
    await expectOneRange(archive);
    for (const { revision, entries } of [beforeRaise, afterRaise]) {
      const expected = level === '0.3' ? entries : withRewrittenDelays(entries);
      expect(await restoredEntries(archive, '--revision', String(revision))).toEqual(expected);
    }
  },
);

test.each(RELEASES)(
  'the SDK of this version runs jobs, `runAt`, schedules and TTLs on a cluster of $level',
  async ({ version, level }) => {
    const { main } = await provideEarlierBuild(version);
    await using cluster = await startCluster({ main });
    const load = new ApplicationLoad(await cluster.connect(), 'new');
    await load.runFor(3);
    await ApplicationLoad.finish([load]);
    expect(await agreedState(cluster.nodes)).toMatchObject({ level });
  },
);

test('0.3.0 starts with a preallocated write-ahead log whose last record is torn', async () => {
  const { main } = await provideEarlierBuild(FIRST_RELEASE);
  await using cluster = await startCluster({ main });
  const db = await cluster.connect();
  const node = cluster.node('n2');
  await replace(cluster, node, THIS_BUILD);
  for (let puts = 0; puts < 20; puts += 1) await db.put(`key/${puts}`, 'x'.repeat(1_000));
  await agreedState(cluster.nodes);
  await node.kill9();
  const identity = await readFile(path.join(node.dataDir, 'quorate.identity'));
  const wal = await readFile(await newestWal(path.join(node.dataDir, 'log')));
  expect(wal.length).toBeGreaterThan(usedBytes('.log', wal));
  // A write that a crash interrupts was never acknowledged, so this one repeats the start of an earlier record.
  const { offset, end } = recordsOf(wal).at(-1) ?? expect.unreachable('the node has written records');
  wal.copy(wal, end, offset, end - 20);
  await writeFile(await newestWal(path.join(node.dataDir, 'log')), wal);

  node.use(main);
  await node.start();
  await agreedState(cluster.nodes);
  expect(await readFile(path.join(node.dataDir, 'quorate.identity'))).toEqual(identity);
  expect(node.log.join('\n')).not.toMatch(/CORRUPT|REPAIRING/u);
});

test.each(RELEASES)(
  'the SDKs of both versions share locks, elections and semaphores on a cluster of $level',
  async ({ version, level }) => {
    const build = await provideEarlierBuild(version);
    await using cluster = await startCluster({ main: build.main });
    const db = await cluster.connect();
    await using oldDb = await connectSdkOf(build, cluster);
    const resources = [
      { permits: 1, acquire: (client: Database) => client.lock('a') },
      { permits: 1, acquire: (client: Database) => client.election('a').campaign('') },
      { permits: 2, acquire: (client: Database) => client.semaphore('a', 2).acquire() },
    ];
    for (const { permits, acquire } of resources) {
      let holderCount = 0;
      const contend = async (client: Database): Promise<void> => {
        for (let turn = 0; turn < 20; turn += 1) {
          await using held = await acquire(client);
          holderCount += 1;
          expect(holderCount).toBeLessThanOrEqual(permits);
          await client.increment('turns', 1, { fence: held });
          holderCount -= 1;
        }
      };
      await Promise.all([db, db, oldDb, oldDb].map(contend));
    }
    expect(await db.leases.limit()).toMatchObject({ leaseCount: 0 });
    expect(await agreedState(cluster.nodes)).toMatchObject({ level });
  },
);

async function connectSdkOf({ dir }: Checkout, { endpoints }: Cluster): Promise<Database> {
  const sdk: { readonly connect: typeof connectSdk } = await import(path.join(dir, 'dist/client/index.js'));
  return await sdk.connect(endpoints);
}

/** Runs a command of the old version, because the guide upgrades the workstation last. */
async function operate({ endpoints }: Cluster, ...args: string[]): Promise<string> {
  return await runQuorate(old, ...args, '--endpoints', endpoints);
}

/** Does what the guide says for each node, except for its pause. A check fails during an election. */
async function replace(cluster: Cluster, node: LocalNode, { main }: Checkout): Promise<void> {
  await waitFor(`a cluster that can spare ${node.id}`, () =>
    operate(cluster, 'status', '--check', '--without', node.id),
  );
  await node.stop();
  node.use(main);
  await node.start();
  await waitFor('a healthy cluster', () => operate(cluster, 'status', '--check'));
}

async function transfer(cluster: Cluster, to: string): Promise<void> {
  await waitFor(`a transfer to ${to}`, () => operate(cluster, 'transfer', '--to', to));
}

async function killLeader(cluster: Cluster): Promise<void> {
  const leader = await cluster.leader();
  await leader.kill9();
  await cluster.leader();
  await leader.start();
}
