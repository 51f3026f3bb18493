/** @module-tag long */
import { expect, test } from 'vitest';

import { Cluster } from '../../scripts/harness/cluster.mjs';
import { waitFor } from '../../scripts/support/wait-for.mjs';
import { withFaults } from '../support/faults/with-faults.ts';
import { link } from '../support/faults/vocabulary.ts';
import { PutLoad } from '../support/put-load.ts';
import { quorate } from './cli-process.ts';

const PATIENCE_MS = 60_000;
const STALL_MS = 500;
/** Tests run on a busy machine and on any supported Node.js, so these findings are expected and ignored. */
const OF_THIS_MACHINE = /^(?:loop-slow|nodejs-outdated)/u;

interface Told {
  readonly code: number | null;
  readonly causes: readonly string[];
}

async function doctor({ nodes }: Cluster): Promise<Told> {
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
 * Waits until the doctor reports the cause. Links are closed after ten heartbeats, and disks are measured over many
 * syncs.
 */
async function toldOf(cluster: Cluster, cause: string): Promise<Told> {
  return await waitFor(
    cause,
    async () => {
      const told = await doctor(cluster);
      return told.causes.includes(cause) ? told : undefined;
    },
    PATIENCE_MS,
  );
}

test('the doctor names faults between processes, and nothing after their repair', async () => {
  await using cluster = await Cluster.start(withFaults());
  const [, n2, n3] = cluster.nodes;
  if (n2 === undefined || n3 === undefined) throw new Error('there are three nodes');
  expect((await doctor(cluster)).causes, 'just started').toEqual(['on-loopback']);

  await cluster.halfOpen(link(n2, n3));
  expect(await toldOf(cluster, 'link-missing n2 n3')).toMatchObject({ code: 7 });
  await cluster.heal();
  await waitFor(
    'all well',
    async () => ((await doctor(cluster)).causes.length === 1 ? true : undefined),
    PATIENCE_MS,
  );

  await cluster.pause(n2);
  expect(await toldOf(cluster, 'node-silent n2')).toEqual({
    code: 7,
    causes: ['quorum-at-risk n2', 'node-silent n2', 'on-loopback'],
  });
  await cluster.resume(n2);

  await cluster.kill9(n3);
  expect(await toldOf(cluster, 'node-gone n3')).toMatchObject({ code: 7 });
});

test('under load, the doctor names a slow disk and a wrong clock', { tags: ['cc'] }, async () => {
  await using cluster = await Cluster.start(withFaults());
  const [, n2, n3] = cluster.nodes;
  if (n2 === undefined || n3 === undefined) throw new Error('there are three nodes');
  const load = new PutLoad(await cluster.connect());
  await cluster.stallSync(n2, STALL_MS);
  await cluster.clockJump(n3, 3_600_000);
  expect(await toldOf(cluster, 'disk-slow n2')).toMatchObject({ code: 7 });
  expect(await toldOf(cluster, 'clock-off n3')).toMatchObject({ code: 7 });
  await load.stop();
});
