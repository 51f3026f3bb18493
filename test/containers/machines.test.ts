/**
 * Faults of one machine that no row of the matrix uses. Checks their effect, and that the other nodes
 * continue.
 * @module-tag long
 * @module-tag docker
 */
import { readdir } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { QuorateError } from '../../src/client/index.ts';
import type { FaultNode, NodeProof } from '../support/faults/faultable-cluster.ts';
import type { Cluster } from '../support/harness/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import type { Containers } from './support/cluster.ts';
import { startCluster } from './support/cluster.ts';

/** src/cli/terminal/exit-codes.ts */
const EXIT_UNHEALTHY = 7;

test('a node with a full disk exits and restarts when there is space, and a wiped node has no data left', async () => {
  await using cluster = await startCluster({ nodes: 3, ownDisks: true });
  const { victim, others } = await cast(cluster);
  const db = await cluster.connect({ only: others, discover: false });
  await db.put('before', 'one');

  await cluster.fillDisk(victim);
  let count = 0;
  const { exitCode } = await waitFor(`${victim.id} ends`, async () => {
    count += 1;
    // The node has reserved some of the space that the log needs.
    await db.put('filling', `${count}`.padEnd(16_384, '.'));
    const proof = await proofOf(cluster, victim);
    return proof.state === 'down' ? proof : undefined;
  });
  expect(exitCode).toBe(EXIT_UNHEALTHY);
  expect((await cluster.logLines(victim)).join('\n')).toMatch(
    /No space left on device|stopping this node before the disk fills up/u,
  );
  await waitFor('the others go on', async () => await db.put('during', 'two'));
  await cluster.heal();
  await cluster.restart(victim);
  const direct = await cluster.connect({ only: [victim], discover: false });
  expect((await direct.get('during'))?.text()).toBe('two');

  await cluster.kill9(victim);
  expect(await readdir(await cluster.dataDirectory(victim))).not.toEqual([]);
  await cluster.wipe(victim);
  expect(await readdir(await cluster.dataDirectory(victim))).toEqual([]);
  await waitFor('the others go on', async () => await db.put('after', 'three'));
});

test('a write whose response is lost takes effect, and its client gets an unknown result', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const { victim, others } = await cast(cluster);
  const unheard = await cluster.connect({ only: [victim], discover: false, timeoutMs: 1_500 });
  const db = await cluster.connect({ only: others, discover: false });
  await unheard.put('before', 'one');

  await cluster.loseResponses(victim);
  const error: unknown = await unheard.put('unheard', 'two').then(
    () => null,
    (thrown: unknown) => thrown,
  );
  if (!QuorateError.is(error)) throw new Error('a lost response was heard', { cause: error });
  expect(error.outcome).toBe('unknown');
  expect((await db.get('unheard'))?.text()).toBe('two');
  const { links } = await cluster.proof();
  const stopped = links.filter(({ stoppedBytes }) => stoppedBytes > 0);
  expect(stopped.map(({ from, to }) => [from, to])).toEqual([[victim.id, 'clients']]);

  await cluster.heal();
  expect((await unheard.get('unheard'))?.text()).toBe('two');
});

test('a node with the same name on a new host, with another address and an empty volume, replaces the old one by itself', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const { victim, others } = await cast(cluster);
  const db = await cluster.connect({ only: others });
  await db.put('before', 'one');

  const replaced = await cluster.backend.replaceMachine(victim);
  const direct = await cluster.connect({ only: [replaced], discover: false });
  expect((await direct.get('before'))?.text()).toBe('one');

  // With another node down, each write needs the new node's vote.
  const [away] = others;
  if (away === undefined) expect.unreachable('there are others');
  await cluster.kill9(away);
  await direct.put('after', 'two', { timeoutMs: 30_000 });
});

async function cast(
  cluster: Cluster<Containers>,
): Promise<{ readonly victim: FaultNode; readonly others: readonly FaultNode[] }> {
  const leader = await cluster.leader();
  const victim = cluster.nodes.find((node) => node !== leader);
  if (victim === undefined) throw new Error('a cluster of one');
  return { victim, others: cluster.nodes.filter((node) => node !== victim) };
}

async function proofOf(cluster: Cluster<Containers>, { id }: FaultNode): Promise<NodeProof> {
  const found = (await cluster.proof()).nodes.find((node) => node.id === id);
  if (found === undefined) throw new Error(`no node ${id}`);
  return found;
}
