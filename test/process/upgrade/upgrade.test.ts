/** @module-tag long */
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { type Cluster, type LocalNode, startCluster } from '../../support/cluster.ts';
import { Build } from '../../support/edited-build.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { SteadyWriter } from '../../support/trials/steady-writer.ts';
import { earlierVersions, provideEarlierBuild } from '../../support/versions/earlier-builds.ts';
import { NEXT_RELEASE, NEXT_VERSION, RELEASE } from './next-version.ts';

const TIMEOUT_MS = 300_000;

/** Has a feature level of its own, so an older node fails if anything new is used too early. */
let next: Build;

beforeAll(async () => {
  next = await Build.edited(NEXT_VERSION);
}, TIMEOUT_MS);

afterAll(async () => {
  await next.dispose();
});

test('no client call fails during a partial upgrade, a rollback and a full upgrade, even if the leader is killed', {
  timeout: TIMEOUT_MS,
}, async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const writer = new SteadyWriter(await cluster.connect());
  const [n1, n2, n3] = cluster.nodes;
  if (n1 === undefined || n2 === undefined || n3 === undefined) throw new Error('three nodes');
  // A new cluster starts at the initial feature level, which may be lower.
  await untilLevel(cluster, RELEASE);

  for (const node of [n1, n2]) await replace(cluster, node, next.main);
  await killLeader(cluster);
  for (const node of [n1, n2]) await replace(cluster, node);
  expect(await levels(cluster)).toEqual([RELEASE, RELEASE, RELEASE]);

  for (const node of [n1, n2, n3]) await replace(cluster, node, next.main);
  await untilLevel(cluster, NEXT_RELEASE);
  await killLeader(cluster);
  const written = writer.acknowledged.size;
  await waitFor('more writes', () => (writer.acknowledged.size > written + 100 ? true : undefined));
  await writer.stop();
  expect(writer.failures).toEqual([]);
  expect(await missing(cluster, writer)).toEqual([]);

  await n1.stop();
  n1.use();
  n1.launch();
  expect((await n1.exit).code).not.toBe(0);
  expect(n1.tail()).toContain('FORMAT_UNSUPPORTED');
  expect(n1.tail()).toContain(`Start Quorate ${NEXT_RELEASE} or later`);
  n1.use(next.main);
  await n1.start();
});

/** The client of this tree, and that of the next version. */
type Connect = typeof connect;

test('clients of one version work with nodes of the other, in both directions', {
  timeout: TIMEOUT_MS,
}, async () => {
  const { connect: connectNext }: { readonly connect: Connect } = await import(next.client);
  for (const [client, main] of [
    [connect, next.main],
    [connectNext, undefined],
    [connectNext, next.main],
  ] as const) {
    await using cluster = await startCluster({ nodes: 1, main });
    await using db = await client(cluster.endpoints);
    const watch = db.watch({ prefix: 'k/' });
    const { revision } = await db.put('k/a', 'one');
    for await (const { events } of watch) {
      expect(events[0]?.entry?.text()).toBe('one');
      break;
    }
    await using lock = await db.lock('l');
    await db.put('k/a', 'two', { fence: lock, ifRevision: revision });
    await db.transact(async (tx) => tx.put('k/b', (await tx.get('k/a'))?.text() ?? ''));
    expect(await db.count({ prefix: 'k/' })).toBe(2);
    await expect(db.put('k/a', 'x', { ifRevision: revision })).rejects.toMatchObject({ code: 'CONFLICT' });
  }
});

test.each(earlierVersions())(
  'a cluster built from the commit of %s is upgraded to this version, and clients of both see no failed call',
  { tags: ['earlier-builds'], timeout: TIMEOUT_MS },
  async (version) => {
    const dist = path.join(await provideEarlierBuild(version), 'dist');
    const main = path.join(dist, 'bin/quorate.js');
    const old: { readonly connect: Connect } = await import(path.join(dist, 'client/index.js'));
    await using cluster = await startCluster({ nodes: 3, main });
    await using oldClient = await old.connect(cluster.endpoints);
    const newClient = await cluster.connect();
    const clients = [oldClient, newClient];
    // The writers use the same keys, so each gets a prefix.
    const writers = clients.map(
      (db, at) => new SteadyWriter({ put: (key, value) => db.put(`${at}/${key}`, value) }),
    );
    // The way back: the earlier version opens a directory that this one has written to.
    await replace(cluster, cluster.node('n1'));
    await replace(cluster, cluster.node('n1'), main);
    for (const node of cluster.nodes) {
      await replace(cluster, node);
      if (node.id === 'n2') await killLeader(cluster);
    }
    await Promise.all(writers.map((writer) => writer.stop()));
    for (const [at, { failures, acknowledged }] of writers.entries()) {
      expect(failures).toEqual([]);
      expect(acknowledged.size).toBeGreaterThan(0);
      expect(await newClient.count({ prefix: `${at}/` })).toBe(acknowledged.size);
    }
  },
);

/**
 * Does what an operator does for each node: stop it, start the other version, and wait until all nodes agree.
 */
async function replace(cluster: Cluster, node: LocalNode, main?: string): Promise<void> {
  await node.stop();
  node.use(main);
  await node.start();
  await cluster.leader();
}

async function killLeader(cluster: Cluster): Promise<void> {
  const leader = await cluster.leader();
  await leader.kill9();
  await cluster.leader();
  await leader.start();
}

async function levels(cluster: Cluster): Promise<readonly (string | null)[]> {
  return (await Promise.all(cluster.nodes.map((node) => node.status()))).map(({ level }) => level);
}

async function untilLevel(cluster: Cluster, release: string): Promise<void> {
  await waitFor(`feature level ${release}`, async () =>
    (await levels(cluster)).every((level) => level === release) ? true : undefined,
  );
}

async function missing(cluster: Cluster, { acknowledged }: SteadyWriter): Promise<readonly string[]> {
  const db = await cluster.connect();
  const found = new Map<string, number>();
  for await (const { key, modRevision } of db.scan({ prefix: 'steady/' })) found.set(key, modRevision);
  return [...acknowledged].filter(([key, revision]) => found.get(key) !== revision).map(([key]) => key);
}
