/** @module-tag long */
import { cp, rm } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { type LocalNode, planCluster, startCluster } from '../../support/cluster.ts';
import { link } from '../../support/faults/faultable-cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { startArgs } from '../../support/harness/local-node.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { PutLoad } from '../../support/put-load.ts';
import { quorate } from './cli-process.ts';

const WAIT_TIMEOUT_MS = 60_000;
const STALL_MS = 500;
/** Tests run on a busy machine and on any supported Node.js, so these findings are expected and ignored. */
const OF_THIS_MACHINE = /^(?:event-loop-lag|node-pauses|disk-pauses|capacity-low|nodejs-outdated)/u;

interface Told {
  readonly code: number | null;
  readonly causes: readonly string[];
}

type Addressed = { readonly nodes: readonly { readonly client: string }[] };

async function doctor({ nodes }: Addressed): Promise<Told> {
  const endpoints = `quorate://${nodes.map(({ client }) => client).join(',')}`;
  const { code, out } = await quorate(['doctor', '-o', 'json', '--endpoints', endpoints]);
  const lines = out.split('\n').filter((line) => line !== '');
  const causes = lines.map((line) => {
    const { cause, nodes: ids }: { cause: string; nodes: readonly string[] } = JSON.parse(line);
    return [cause, ...ids].join(' ');
  });
  return { code, causes: causes.filter((cause) => !OF_THIS_MACHINE.test(cause)) };
}

/**
 * Waits until the doctor reports the cause. Links are closed after ten heartbeats, and disks are measured
 * over many syncs.
 */
async function toldOf(cluster: Addressed, cause: string): Promise<Told> {
  return await waitFor(
    cause,
    async () => {
      const told = await doctor(cluster);
      return told.causes.includes(cause) ? told : undefined;
    },
    WAIT_TIMEOUT_MS,
  );
}

test('the doctor names faults between processes, and nothing after their repair', async () => {
  await using cluster = await Cluster.start(withFaults());
  const [, n2, n3] = cluster.nodes;
  if (n2 === undefined || n3 === undefined) throw new Error('there are three nodes');
  expect((await doctor(cluster)).causes, 'just started').toEqual(['loopback-only']);

  await cluster.halfOpen(link(n2, n3));
  expect(await toldOf(cluster, 'link-missing n2 n3')).toMatchObject({ code: 7 });
  await cluster.heal();
  await waitFor(
    'all well',
    async () => ((await doctor(cluster)).causes.length === 1 ? true : undefined),
    WAIT_TIMEOUT_MS,
  );

  await cluster.pause(n2);
  expect(await toldOf(cluster, 'node-unresponsive n2')).toEqual({
    code: 7,
    causes: ['quorum-at-risk n2', 'node-unresponsive n2', 'loopback-only'],
  });
  await cluster.resume(n2);

  await cluster.kill9(n3);
  expect(await toldOf(cluster, 'node-down n3')).toMatchObject({ code: 7 });
});

test('under load, the doctor names a slow disk and a wrong clock', { tags: ['cc'] }, async () => {
  await using cluster = await Cluster.start(withFaults());
  const [, n2, n3] = cluster.nodes;
  if (n2 === undefined || n3 === undefined) throw new Error('there are three nodes');
  const load = new PutLoad(await cluster.connect());
  await cluster.stallSync(n2, STALL_MS);
  await cluster.clockJump(n3, 3_600_000);
  expect(await toldOf(cluster, 'disk-slow n2')).toMatchObject({ code: 7 });
  expect(await toldOf(cluster, 'clock-skew n3')).toMatchObject({ code: 7 });
  await load.stop();
});

async function logged(node: LocalNode, text: string): Promise<void> {
  await waitFor(text, () => node.log.find((line) => line.includes(text)), WAIT_TIMEOUT_MS);
}

test('a copy of a node that no node dials is told so, and the doctor names it until it stops', async () => {
  await using cluster = await startCluster({ name: 'copied' });
  await using elsewhere = await planCluster();
  const original = cluster.node('n3');
  const copy = elsewhere.node('n3');
  await original.stop();
  await cp(original.dataDir, copy.dataDir, { recursive: true });
  await original.start();
  await cluster.fullyRecovered();
  copy.launch(startArgs(copy, 'copied', cluster.backend.peers.replace(original.peer, copy.peer)));

  await logged(copy, 'stop the copy');
  const { code, out } = await quorate(['doctor', '--endpoints', cluster.endpoints]);
  expect({ code, out }).toEqual({ code: 7, out: expect.stringContaining(`the peer address ${copy.peer}`) });

  await copy.kill9();
  await waitFor(
    'no copy',
    async () => !(await doctor(cluster)).causes.includes('node-duplicate n3') || undefined,
    WAIT_TIMEOUT_MS,
  );
});

test('a joining node advises a recovery only once the majority has lost its data', async () => {
  await using cluster = await startCluster();
  const n2 = cluster.node('n2');
  const n3 = cluster.node('n3');
  await Promise.all([n2.kill9(), n3.kill9()]);
  await rm(n2.dataDir, { recursive: true });
  n2.launch();
  await logged(n2, 'currently has no leader');
  expect(n2.log.join('\n')).not.toContain('quorate recover');

  await rm(n3.dataDir, { recursive: true });
  n3.launch();
  await logged(n2, 'quorate recover --dry-run');
  const { out } = await quorate(['doctor', '--endpoints', cluster.endpoints]);
  expect(out).toMatch(
    /^critical\tno-quorum\tn2,n3\tpermanent quorum loss.*\tquorate recover --dry-run --endpoints /u,
  );
});

test('a script that removes the third node gets the warning on standard error', async () => {
  await using cluster = await startCluster();
  const { code, err } = await quorate(['member', 'remove', 'n3', '--endpoints', cluster.endpoints]);
  expect({ code, err }).toEqual({ code: 0, err: expect.stringMatching(/^warning: with 2 voters[^\n]*\n$/u) });
});
