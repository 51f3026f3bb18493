/** @module-tag long */
import { cp } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { planCluster, startCluster } from '../../support/cluster.ts';
import { startArgs } from '../../support/harness/local-node.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { untilLevel } from '../../support/versions/cluster-report.ts';

test('when members move with their data, the others find them without a restart', async () => {
  await using cluster = await startCluster();
  const { backend } = cluster;
  const [n1, n2, n3] = cluster.nodes;
  if (n1 === undefined || n2 === undefined || n3 === undefined) expect.unreachable('there are three');
  const db = await cluster.connect();
  await db.put('before', 'the move');

  // Of two nodes, the one with the smaller id connects. So n2 finds the leader, but n1 does not find n2,
  // which it needs when n3 has moved.
  const asked = { method: 'POST', headers: { 'quorate-request': '1' } };
  await waitFor('n3 to lead', async () => {
    // The leader rejects or abandons a transfer while n3 is slow to answer, and does not repeat it.
    const response = await fetch(`http://${(await cluster.leader()).client}/v1/transfer?to=n3`, asked);
    await response.text();
    return (await cluster.leader()) === n3 ? true : undefined;
  });
  await n2.stop();
  await (await backend.move('n2')).start();
  await n3.stop();
  await (await cluster.connect({ only: [n1] })).put('without', 'n3', { timeoutMs: 30_000 });

  // Both other nodes connect to n3.
  await (await backend.move('n3')).start();
  await waitFor('every node to know where the others live', async () => {
    const statuses = await Promise.all(cluster.nodes.map((node) => node.status()));
    const lists = statuses.map(({ members }) => members.map(({ id, peer }) => `${id}=${peer}`).join());
    return lists.every((list) => list === backend.peers) ? true : undefined;
  });
});

test('copies of the directories of a new cluster know only the addresses in their `--peers`', async () => {
  await using cluster = await startCluster({ name: 'copied' });
  await using elsewhere = await planCluster({ name: 'copied' });
  await untilLevel(cluster.nodes, '0.5');
  const [original, copy] = [cluster.node('n1'), elsewhere.node('n1')];
  await original.stop();
  await cp(original.dataDir, copy.dataDir, { recursive: true });
  copy.launch(startArgs(copy, 'copied', `n1=${copy.peer}`));
  expect((await copy.exit).code).not.toBe(0);
  expect(copy.tail()).toContain('is missing cluster members: n2, n3');
});
