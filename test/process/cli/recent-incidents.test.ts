/**
 * `doctor` names what was flaky in the last quarter of an hour, and nothing that was planned.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { type Cluster, NO_SPONTANEOUS_ELECTION, startCluster } from '../../support/cluster.ts';
import { link } from '../../support/faults/faultable-cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { PutLoad } from '../../support/put-load.ts';
import { quorate } from './cli-process.ts';

const WAIT_TIMEOUT_MS = 60_000;

function run({ endpoints }: Cluster, ...args: readonly string[]) {
  return quorate([...args, '--endpoints', endpoints]);
}

async function untilCheckPasses(cluster: Cluster): Promise<void> {
  await waitFor(
    'status --check',
    async () => (await run(cluster, 'status', '--check')).code === 0 || undefined,
    WAIT_TIMEOUT_MS,
  );
}

/** Repeats `fault` until the doctor prints `text`. */
async function untilTold(cluster: Cluster, text: string, fault = async () => {}): Promise<void> {
  const isTold = async () => {
    await fault();
    return (await run(cluster, 'doctor')).out.includes(text) || undefined;
  };
  await waitFor(text, isTold, WAIT_TIMEOUT_MS);
}

async function restartOneByOne(cluster: Cluster): Promise<void> {
  for (const node of cluster.nodes) {
    await node.stop();
    await node.start();
    await untilCheckPasses(cluster);
  }
}

test('crashes of the leader do not block a rolling restart, and are still known after it', async () => {
  await using cluster = await startCluster();
  for (let crashes = 0; crashes < 6; crashes += 1) {
    await cluster.restart(await cluster.leader());
    await cluster.fullyRecovered();
  }
  await restartOneByOne(cluster);
  const { code, out } = await run(cluster, 'doctor');
  expect(out).toMatch(/node-restarts\t.*crashed or was killed \d times/u);
  expect(out).toContain('elections-frequent');
  expect(code).toBe(7);
});

test('transfers and rolling restarts raise no warning', async () => {
  await using cluster = await startCluster({ args: NO_SPONTANEOUS_ELECTION });
  for (let transfers = 0; transfers < 4; transfers += 1) {
    expect((await run(cluster, 'transfer')).code).toBe(0);
  }
  expect(cluster.nodes.flatMap(({ log }) => log).filter((line) => line.includes('leader-lost'))).toEqual([]);
  await restartOneByOne(cluster);
  await restartOneByOne(cluster);
  expect((await run(cluster, 'doctor')).out).not.toMatch(/elections-frequent|node-restarts|link-flapping/u);
});

test('slow commits from lost packets are named, also after the network has healed', async () => {
  await using cluster = await startCluster(withFaults());
  const n1 = cluster.node('n1');
  const n2 = cluster.node('n2');
  const n3 = cluster.node('n3');
  const load = new PutLoad(await cluster.connect());
  // The proxies resend sooner than TCP's timeout. Writes take up to 2 s at 40 %, but at 25 % hardly one is
  // slow.
  for (const each of [link(n1, n2), link(n1, n3), link(n2, n3)]) await cluster.lose(each, 40);
  await untilTold(cluster, 'commits-slow');
  await cluster.heal();
  await load.stop();
  await untilCheckPasses(cluster);
  expect(await run(cluster, 'doctor')).toMatchObject({
    code: 7,
    out: expect.stringContaining('commits-slow'),
  });
});

test('a connection that keeps breaking and a process that keeps pausing are named', async () => {
  await using cluster = await startCluster(withFaults());
  const n1 = cluster.node('n1');
  const n2 = cluster.node('n2');
  const n3 = cluster.node('n3');
  await untilTold(cluster, 'link-flapping\tn2,n3', () => cluster.cut(link(n2, n3)));
  await untilTold(cluster, 'node-pauses\tn1', () => cluster.busyLoop(n1, 700));
  await cluster.isolate(n3);
  await untilTold(cluster, 'network-partition\tn3');
});
