/** @module-tag long */
import { cp, rm } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { QuorateError } from '../../../src/client/index.ts';
import { caughtUp, stateOf } from '../../support/agreement.ts';
import {
  type Cluster,
  type Database,
  type LocalNode,
  planCluster,
  startCluster,
} from '../../support/cluster.ts';
import { startArgs } from '../../support/harness/local-node.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

test('a wiped node does not vote before it has caught up, whatever its role was', async () => {
  await using cluster = await startCluster();
  const db = await written(cluster);
  const [wiped, other] = await cluster.followers();
  if (wiped === undefined || other === undefined) throw new Error('three nodes have two followers');
  await db.put('after', 'wipe');
  await wipe(wiped);
  const leader = await cluster.leader();
  await leader.kill9();
  wiped.launch();
  // If the wiped node could vote, it could elect the other one, which may lack acknowledged writes.
  await expectNoQuorum(cluster, [other]);

  await leader.start();
  await wiped.ready();
  expect((await db.get('after'))?.text()).toBe('wipe');
});

test('two wiped nodes do not form a second cluster beside the remaining node', async () => {
  await using cluster = await startCluster();
  await written(cluster);
  const [left, ...wiped] = await cluster.followers();
  if (left === undefined) throw new Error('three nodes have two followers');
  const clusterId = (await left.status()).clusterId;
  for (const node of [...wiped, await cluster.leader()]) {
    await wipe(node);
    node.launch();
  }
  for (const node of cluster.nodes) if (node !== left) await said(node, 'quorate recover ');
  await expectNoQuorum(cluster, [left]);
  expect((await left.status()).clusterId).toBe(clusterId);
});

test("a node does not start from a copy of another node's directory", async () => {
  await using cluster = await startCluster();
  await written(cluster);
  const [original, copy] = await cluster.followers();
  if (original === undefined || copy === undefined) throw new Error('three nodes have two followers');
  await original.stop();
  await wipe(copy);
  await cp(original.dataDir, copy.dataDir, { recursive: true });
  copy.launch();
  await said(copy, 'WRONG_NODE');
  expect((await copy.exit).code).not.toBe(0);
});

// Guarantees: SAFETY-8
test('a copy that runs beside its original is detected and reported, and no acknowledged write is lost', async () => {
  await using cluster = await startCluster({ name: 'copied' });
  await using elsewhere = await planCluster();
  const db = await written(cluster);
  // The node with the smallest id connects to the others, so both it and its copy will do that.
  const [original, ...others] = cluster.nodes;
  const [copy] = elsewhere.nodes;
  if (original === undefined || copy === undefined) throw new Error('three nodes each');
  await original.stop();
  await cp(original.dataDir, copy.dataDir, { recursive: true });
  await original.start();
  copy.launch(startArgs(copy, 'copied', cluster.backend.peers.replace(original.peer, copy.peer)));
  await waitFor('the others say that two processes take turns', () =>
    others.some((node) => node.log.some((line) => line.includes('duplicate') && line.includes('WRONG_NODE')))
      ? true
      : undefined,
  );
  const statuses = await Promise.all(others.map((node) => node.status()));
  expect(statuses.flatMap(({ duplicateIds }) => duplicateIds)).toContain(original.id);
  await copy.kill9();

  await db.put('after', 'copy');
  expect((await db.get('before'))?.text()).toBe('wipe');
  const states = (await caughtUp(cluster)).map(stateOf);
  expect(new Set(states).size, states.join('\n')).toBe(1);
});

test('two clusters with the same name do not mix', async () => {
  await using mine = await startCluster({ name: 'same' });
  await using other = await startCluster({ name: 'same' });
  const db = await written(mine);
  const [stranger] = await other.followers();
  const [target] = await mine.followers();
  if (stranger === undefined || target === undefined) throw new Error('three nodes have two followers');
  const before = await caughtUp(mine);

  // Starts a node of the other cluster at the address of a stopped node of this cluster.
  await stranger.stop();
  const place = mine.nodes.find((node) => node.id === stranger.id);
  if (place === undefined) throw new Error('both clusters have the same node ids');
  await place.stop();
  const plan = { id: place.id, client: place.client, peer: place.peer, dataDir: stranger.dataDir };
  stranger.launch(startArgs(plan, 'same', mine.backend.peers));
  await said(stranger, 'WRONG_CLUSTER');
  if (stranger.alive) await stranger.kill9();

  await place.start();
  await db.put('after', 'stranger');
  const after = await caughtUp(mine);
  expect(after[0]?.clusterId).toBe(before[0]?.clusterId);
});

test('a node with another cluster name gets WRONG_CLUSTER', async () => {
  await using cluster = await startCluster({ name: 'right' });
  await written(cluster);
  const [node] = await cluster.followers();
  if (node === undefined) throw new Error('three nodes have two followers');
  await wipe(node);
  node.launch(startArgs(node, 'wrong', cluster.backend.peers));
  await said(node, 'WRONG_CLUSTER');
  const db = await cluster.connect();
  expect((await db.get('before'))?.text()).toBe('wipe');
});

async function written(cluster: Cluster): Promise<Database> {
  const db = await cluster.connect();
  await db.put('before', 'wipe');
  await caughtUp(cluster);
  return db;
}

async function wipe(node: LocalNode): Promise<void> {
  await node.kill9();
  await rm(node.dataDir, { recursive: true });
}

/** Waits until the node's own output contains the code, where an operator looks for it. */
async function said(node: LocalNode, code: string): Promise<void> {
  await waitFor(`${node.id} says ${code}`, () =>
    node.log.some((line) => line.includes(code)) ? true : undefined,
  );
}

async function expectNoQuorum(cluster: Cluster, nodes: readonly LocalNode[]): Promise<void> {
  const db = await cluster.connect({ only: nodes });
  // If the machine stalls, the deadline passes before the client has heard the reason.
  const rejected = await waitFor('a result other than a timeout', async () => {
    const result = await db.put('during', 'x', { timeoutMs: 2_000 }).catch((error: unknown) => error);
    return QuorateError.is(result) && result.code === 'TIMEOUT' ? undefined : result;
  });
  expect(QuorateError.is(rejected) ? rejected.code : rejected).toBe('NO_QUORUM');
}
