/** @module-tag long */
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { type Cluster, type LocalNode, startCluster } from '../../support/cluster.ts';
import { startArgs } from '../../support/harness/local-node.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type CommandResult, quorate } from './cli-process.ts';

/** Runs a command with the current endpoints of the cluster. */
async function typed({ endpoints }: Cluster, line: string): Promise<CommandResult> {
  return await quorate([...line.split(' '), '--endpoints', endpoints]);
}

async function asksToJoin(node: LocalNode): Promise<void> {
  await waitFor(`${node.id} to ask`, async () =>
    (await node.status()).waitingFor.includes(`quorate member add ${node.id}`) ? true : undefined,
  );
}

test('a returning node finds a leader that it did not know, and a node that was removed in the meantime can be added again', async () => {
  await using cluster = await startCluster();
  const [away, asked] = await cluster.followers();
  if (away === undefined || asked === undefined) throw new Error('there are two');
  await away.kill9();
  const n4 = await cluster.backend.addNode('n4');
  // The request reaches the leader nevertheless.
  n4.launch(startArgs(n4, 'test', `${asked.id}=${asked.peer},n4=${n4.peer}`));
  await asksToJoin(n4);
  expect(await typed(cluster, 'member add n4')).toMatchObject({ code: 0, err: '' });
  await n4.ready();
  expect(await typed(cluster, 'transfer --to n4')).toMatchObject({ code: 0 });
  await away.start();

  await n4.kill9();
  expect(await typed(cluster, 'member remove n4')).toMatchObject({ code: 0, out: 'n1,n2,n3\n' });
  n4.launch();
  await asksToJoin(n4);
  expect(await typed(cluster, 'member add n4')).toMatchObject({ code: 0, out: 'n1,n2,n3,n4\n' });
  await n4.ready();
});

// Guarantees: MEMBER-11
test.for([
  ['its old --peers', false],
  ['the current members as --peers', true],
] as const)(
  'a node whose peers were all replaced while it was down rejoins with %s',
  async ([, isUpdated]) => {
    await using cluster = await startCluster({ tls: true });
    const run = (line: string): Promise<CommandResult> =>
      typed(cluster, `${line} --tls ${cluster.backend.clientKeys}`);
    const n3 = cluster.node('n3');
    await n3.stop();
    for (const id of ['n4', 'n5']) {
      const node = await cluster.backend.addNode(id);
      node.launch();
      await asksToJoin(node);
      expect(await run(`member add ${id}`)).toMatchObject({ code: 0 });
      await node.ready();
    }
    for (const id of ['n1', 'n2']) {
      expect(await run(`member remove ${id}`)).toMatchObject({ code: 0 });
      await cluster.node(id).kill9();
    }
    const current = ['n3', 'n4', 'n5'].map((id) => `${id}=${cluster.node(id).peer}`).join();

    await n3.start(isUpdated ? n3.args.with(n3.args.indexOf('--peers') + 1, current) : n3.args);

    await cluster.node('n4').kill9();
    const db = await cluster.connect({ only: [n3] });
    await db.put('quorum', 'needs n3', { timeoutMs: 30_000 });
  },
);

test('a running node that has written snapshots is removed and added again, and writes snapshots again', async () => {
  await using cluster = await startCluster({ args: ['--snapshot-log-bytes', String(1_024 * 1_024)] });
  const [node = expect.unreachable('two followers')] = await cluster.followers();
  const db = await cluster.connect();
  const untilSnapshotAfter = async (index: number): Promise<number> =>
    await waitFor(`a snapshot of ${node.id}`, async () => {
      await db.put('large', randomBytes(256 * 1_024));
      const { snapshotIndex } = await node.status();
      return snapshotIndex > index ? snapshotIndex : undefined;
    });
  await untilSnapshotAfter(0);
  expect(await typed(cluster, `member remove ${node.id}`)).toMatchObject({ code: 0 });
  await asksToJoin(node);
  expect(await typed(cluster, `member add ${node.id}`)).toMatchObject({ code: 0 });
  await untilSnapshotAfter((await node.status()).lastIndex);
  expect(node.log.filter((line) => line.includes('IO_FAILED'))).toEqual([]);
});

test('one node becomes three, which all return after a restart, also a later one that has lost its disk', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  await db.put('first', 'alone');
  for (const id of ['n2', 'n3']) {
    const node = await cluster.backend.addNode(id);
    node.launch();
    await asksToJoin(node);
    expect(await typed(cluster, `member add ${id}`)).toMatchObject({ code: 0, err: '' });
    await node.ready();
  }
  await Promise.all(cluster.nodes.map((node) => node.kill9()));
  await cluster.startAll();

  const lost = cluster.node('n2');
  await lost.kill9();
  await rm(lost.dataDir, { recursive: true });
  await lost.start();
  const own = await cluster.connect({ only: [lost] });
  expect((await own.get('first'))?.text()).toBe('alone');
  expect(await typed(cluster, 'member list')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/n2\tvoter/u),
  });
});
