/** `quorate recover` on clusters without zones. */
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { sendRecoveryRequest } from '../../../src/cli/commands/recover/recover.ts';
import { caughtUp, stateOf } from '../../support/agreement.ts';
import { type Cluster, type LocalNode, planCluster, startCluster } from '../../support/cluster.ts';
import { endpointsOf } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { lostPuts, PutLoad } from '../../support/put-load.ts';
import { type CommandResult, quorate } from './cli-process.ts';

function run(nodes: readonly LocalNode[], ...args: readonly string[]): Promise<CommandResult> {
  return quorate([...args, '--endpoints', endpointsOf(nodes)]);
}

const rejected = (text: string) => ({
  code: 4,
  err: expect.stringMatching(new RegExp(`error\\[RECOVERY_REJECTED\\]: .*${text}`)),
});

function nodesOf(cluster: Cluster, ...ids: readonly string[]): readonly LocalNode[] {
  return ids.map((id) => cluster.node(id));
}

async function killAll(nodes: readonly LocalNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill9()));
}

async function reachesPhase(node: LocalNode, phase: string): Promise<void> {
  await waitFor(`${node.id} is ${phase}`, async () =>
    (await node.status()).phase === phase ? true : undefined,
  );
}

/** Starts a stopped node without its data. */
async function wipe(node: LocalNode): Promise<void> {
  await rm(node.dataDir, { recursive: true });
  node.launch();
  await waitFor(`${node.id} is empty`, async () => (await node.status()).incarnation || undefined);
}

// Guarantees: RECOVERY-1
test('one survivor of three becomes a cluster, which a running client follows', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  const { revision } = await db.put('before', 'the loss');
  await caughtUp(cluster);
  const survivor = nodesOf(cluster, 'n3');
  await killAll(nodesOf(cluster, 'n1', 'n2'));

  const file = path.join(cluster.backend.dir, 'survivor.snapshot');
  expect(await run(survivor, 'snapshot', 'save', file, '--local')).toMatchObject({ code: 0 });
  const verified = await quorate(['snapshot', 'verify', file, '--output', 'json']);
  expect(JSON.parse(verified.out)).toMatchObject({ revision, keys: 1 });

  expect(await run(survivor, 'recover')).toMatchObject(rejected('writes may be lost'));
  expect(await run(survivor, 'recover', '--accept-loss')).toMatchObject({ code: 0 });
  expect((await db.put('after', 'the loss', { timeoutMs: 30_000 })).revision).toBeGreaterThan(revision);
  expect((await db.get('before'))?.text()).toBe('the loss');
});

test('an empty node names the members that were not asked, and nothing suggests a restore while one may have data', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster();
  const n1 = cluster.node('n1');
  const n2 = cluster.node('n2');
  const n3 = cluster.node('n3');
  await (await cluster.connect()).put('only on', 'n3');
  await caughtUp(cluster);
  await killAll(cluster.nodes);
  await Promise.all([wipe(n1), wipe(n2)]);
  const expectWarning = async (...flags: readonly string[]): Promise<void> => {
    const preview = await run([n1, n2], 'recover', '--dry-run', ...flags);
    expect.soft(preview).toMatchObject(rejected('n3 could not be asked and may have the only copy'));
    expect.soft(preview.out).toMatch(/^n3\s/mu);
    expect.soft(preview.err).not.toContain('restore');
  };
  await expectWarning();
  for (const command of ['doctor', 'status']) {
    const { out, err } = await run([n1], command);
    expect.soft(out + err, command).not.toContain('restore');
  }

  // As behind a port forward, n3 runs but takes no part.
  n3.launch();
  await reachesPhase(n3, 'serving');
  await expectWarning('--without', 'n3');
  expect(await run(cluster.nodes, 'recover', '--dry-run')).toMatchObject({ code: 0 });

  await n3.kill9();
  await wipe(n3);
  expect((await run(cluster.nodes, 'recover', '--dry-run')).err).toContain('quorate snapshot restore');
});

// Guarantees: TTL-6
test.for(['uninterrupted', 'resumed after a crash'])(
  'a recovery subtracts the outage from TTLs and job delays, but not from leases: %s',
  { tags: ['long'] },
  async (variant) => {
    const shortMs = 4_000;
    const hourMs = 3_600_000;
    await using cluster = await startCluster();
    const db = await cluster.connect();
    const n3 = cluster.node('n3');
    const startedAt = performance.now();
    await db.put('long', '', { ttlMs: hourMs });
    const job = await db.queue('mails').push('', { delayMs: hourMs });
    const lease = await db.lease({ ttlMs: 600_000 });
    await db.put('short', '', { ttlMs: shortMs });
    await caughtUp(cluster);
    await killAll(nodesOf(cluster, 'n1', 'n2'));
    await waitFor('the outage exceeds the short TTL', async () =>
      (await n3.status()).leaderlessMs > shortMs + 1 ? true : undefined,
    );
    if (variant !== 'uninterrupted') {
      // The first command runs on a machine whose clock is a day behind.
      const clusterId = (await n3.status()).clusterId ?? '';
      const retire = {
        step: 'retire',
        clusterId,
        clients: [],
        timeOfDayMs: Date.now() - 24 * hourMs,
      } as const;
      await sendRecoveryRequest({ endpoints: n3.client }, n3.client, retire, 10_000);
      await n3.kill9();
      n3.launch();
      await reachesPhase(n3, 'retired');
    }

    const recoveredAt = performance.now();
    const { outageMs } = JSON.parse((await run([n3], 'recover', '--accept-loss', '-o', 'json')).out);
    expect(await db.get('short', { timeoutMs: 30_000 })).toBeUndefined();
    expect(outageMs).toBeGreaterThan(shortMs);
    for (const leftMs of [
      (await db.get('long'))?.remainingMs,
      (await db.queue('mails').get(job.id))?.startsInMs,
    ]) {
      expect(leftMs).toBeLessThanOrEqual(hourMs - outageMs + 1);
      expect(leftMs).toBeGreaterThan(hourMs - (performance.now() - startedAt));
    }
    const inherited = await db.leases.get(lease.id);
    expect(inherited?.remainingMs).toBeGreaterThan(600_000 - (performance.now() - recoveredAt));
  },
);

test('two survivors of five: rejections, what clients see, the lost writes, and rollback', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 5 });
  const old = nodesOf(cluster, 'n1', 'n2', 'n3');
  const survivors = nodesOf(cluster, 'n4', 'n5');
  const n1 = cluster.node('n1');
  const n4 = cluster.node('n4');
  const db = await cluster.connect();
  await db.fences.set('jobs/', { lock: 'nightly' });
  const lock = await db.lock('nightly', { ttlMs: 60_000 });
  const cache = await db.cache({ prefix: 'cached/' });
  const batches = db.watch({ prefix: 'watched/' })[Symbol.asyncIterator]();
  const watched = batches.next().catch((error: unknown) => error);
  await db.put('cached/kept', '1');
  await caughtUp(cluster);
  expect(await run(survivors, 'recover', '--accept-loss')).toMatchObject(rejected('is the leader'));

  await killAll(survivors);
  await cache.waitFor((await db.put('cached/lost', '1', { timeoutMs: 30_000 })).revision);
  await killAll(old);
  for (const node of survivors) node.launch();
  for (const node of survivors) await reachesPhase(node, 'serving');
  const dryRun = await run(survivors, 'recover', '--dry-run');
  expect(dryRun).toMatchObject({
    code: 0,
    out: expect.stringMatching(
      /the staleness of their data is unknown.*terminates all locks.*Nothing is subtracted/su,
    ),
  });
  expect(await run(survivors, 'recover', '--without', 'n9')).toMatchObject({ code: 2 });
  expect(await n4.status()).toMatchObject({ phase: 'serving' });

  const recovered = await run(survivors, 'recover', '--accept-loss', '-o', 'json');
  const { clusterId, members } = JSON.parse(recovered.out);
  expect(members).toEqual(['n4', 'n5']);
  await cache.waitFor((await db.put('cached/new', '1', { timeoutMs: 30_000 })).revision);
  expect([...cache].map(({ key }) => key)).toEqual(['cached/kept', 'cached/new']);
  expect(await watched).toMatchObject({ code: 'COMPACTED' });
  await expect(db.put('jobs/state', 'x', { fence: lock })).rejects.toMatchObject({ code: 'FENCED' });
  expect(await run(survivors, 'recover')).toMatchObject({
    code: 0,
    out: expect.stringContaining('Already recovered'),
  });
  expect((await run(survivors, 'report')).out).toMatch(/quorum-lost\s+-\s+n[45]\s+unknown\s+unknown/);

  // The old majority returns, meets the recovered cluster, and keeps its data.
  for (const node of old) node.launch();
  for (const node of old) await reachesPhase(node, 'retired');
  const lost = path.join(n1.dataDir, 'lost');
  await waitFor('the old data is moved', async () =>
    (await n1.status()).clusterId === null ? true : undefined,
  );
  for (const { id } of old) {
    expect(await run(survivors, 'member', 'add', id, '--timeout', '30s')).toMatchObject({ code: 0 });
  }
  const statuses = await caughtUp(cluster);
  expect(new Set(statuses.map((status) => `${status.clusterId} ${stateOf(status)}`)).size).toBe(1);
  expect(statuses[0]?.clusterId).toBe(clusterId);
  expect((await run(survivors, 'export', '--lost', lost)).out).toContain('"cached/lost"');
  expect(survivors.filter(({ dataDir }) => existsSync(path.join(dataDir, 'lost')))).toEqual([]);
  expect(await run(survivors, 'recover')).toMatchObject(rejected('is the leader'));
});

test('with TLS and access rules, nodes that have lost their disks join the recovered cluster', {
  tags: ['long'],
}, async () => {
  await using cluster = await planCluster({ tls: true });
  await cluster.startAll();
  const certs = path.join(cluster.backend.dir, 'certs');
  const tls = ['--tls', path.join(certs, 'client')];
  const rules = path.join(cluster.backend.dir, 'rules');
  await writeFile(rules, 'user client all\nuser board observe\n');
  expect(await run(cluster.nodes, 'access', 'apply', rules, ...tls)).toMatchObject({ code: 0 });
  const token = (await run(cluster.nodes, 'access', 'token', 'add', 'board', ...tls)).out.trim();
  const db = await cluster.connect();
  const load = new PutLoad(db);
  await waitFor('some load', () => (load.acknowledged.size > 100 ? true : undefined));
  await load.stop();
  await caughtUp(cluster);
  const wiped = nodesOf(cluster, 'n1', 'n2');
  await killAll(wiped);
  for (const node of wiped) {
    await rm(node.dataDir, { recursive: true });
    node.launch();
    await reachesPhase(node, 'starting');
  }

  const denied = await run(nodesOf(cluster, 'n3'), 'recover', '--dry-run', ...tls, '--access-token', token);
  expect(denied.err).toContain('PERMISSION_DENIED');
  const recovered = await run(cluster.nodes, 'recover', '--accept-loss', '-o', 'json', ...tls);
  expect(JSON.parse(recovered.out)).toMatchObject({ members: ['n1', 'n2', 'n3'] });
  // The recovery has closed the client's session, and a write in that session could not be retried after the
  // kill. This write opens a new one.
  await db.put('with', 'all nodes', { timeoutMs: 30_000 });
  await cluster.node('n3').kill9();
  await db.put('without', 'the initial member', { timeoutMs: 30_000 });
  expect(await lostPuts(db, load)).toEqual([]);
});
