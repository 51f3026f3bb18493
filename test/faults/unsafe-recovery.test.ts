/**
 * `quorate recover` beside nodes that still run.
 * @module-tag long
 */
import { cp, rename, rm } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { sendRecoveryRequest } from '../../src/cli/commands/recover/recover.ts';
import type { RecoveryStep } from '../../src/server/recovery/steps.ts';
import { type CommandResult, quorate } from '../process/cli/cli-process.ts';
import { caughtUp, stateOf } from '../support/agreement.ts';
import { type LocalNode, startCluster } from '../support/cluster.ts';
import { endpointsOf } from '../support/harness/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { startZones } from '../support/zones.ts';

const SLOW = { timeout: 180_000 };
const NOT_NEEDED = { code: 4, err: expect.stringContaining('the cluster does not need recovery') };

/** Runs a command at the nodes' own addresses, which no partition affects. */
function run(nodes: readonly LocalNode[], ...args: readonly string[]): Promise<CommandResult> {
  return quorate([...args, '--endpoints', endpointsOf(nodes.map(({ addresses }) => addresses))]);
}

function send({ client }: LocalNode, step: RecoveryStep): ReturnType<typeof sendRecoveryRequest> {
  return sendRecoveryRequest({ endpoints: client }, client, { ...step, timeOfDayMs: Date.now() }, 10_000);
}

async function awaitAlarm(nodes: readonly LocalNode[], expected: 'raised' | 'ended'): Promise<void> {
  for (const node of nodes) {
    await waitFor(`the alarm of ${node.id} is ${expected}`, async () => {
      const { forks } = await node.status();
      return (forks.length > 0 ? 'raised' : 'ended') === expected || undefined;
    });
  }
}

test(
  'an interrupted recovery does not replace the majority that has returned, and its node rejoins',
  SLOW,
  async () => {
    await using cluster = await startCluster();
    const others = cluster.nodes.slice(0, 2);
    const n3 = cluster.node('n3');
    await caughtUp(cluster);
    const before = await n3.status();
    const clusterId = before.clusterId ?? '';
    await Promise.all(others.map((node) => node.kill9()));
    const retired = await waitFor('n3 is retired', () =>
      send(n3, { step: 'retire', clusterId, clients: [n3.client] }).catch(() => undefined),
    );
    const initialMember = { id: retired?.member ?? '', address: n3.addresses.peer };
    await send(n3, { step: 'choose', clusterId, initialMember, replaces: null });
    await n3.kill9();
    await Promise.all(others.map((node) => node.start()));
    const db = await cluster.connect({ only: others });
    await db.put('while', 'n3 was retired');
    n3.launch();
    await waitFor('n3 runs', async () => (await send(n3, { step: 'survey' }))?.clusterId ?? undefined);

    // The node rejects by itself, even if a command has not seen the majority.
    const lossEstimate = { isLossless: false, completeUntilMs: null, leaderLostAtMs: null, outageMs: null };
    const bootstrap = send(n3, {
      step: 'bootstrap',
      clusterId,
      invited: [],
      bumpRevision: null,
      ...lossEstimate,
    });
    await expect(bootstrap).rejects.toMatchObject({ code: 'RECOVERY_REJECTED' });
    expect(await run([n3], 'recover', '--accept-loss')).toMatchObject(NOT_NEEDED);

    await n3.ready();
    expect(new Set((await caughtUp(cluster)).map(stateOf)).size).toBe(1);
    expect(await n3.status()).toMatchObject({ clusterId, retainedDirectories: [] });
    expect((await db.get('while'))?.text()).toBe('n3 was retired');
  },
);

// Guarantees: RECOVERY-4
test(
  'a node that is partitioned and restarted leads the command to the majority, whatever the flags',
  SLOW,
  async () => {
    await using sites = await startZones('aab', { roundTripMs: 0 });
    const n3 = sites.cluster.node('n3');
    await caughtUp(sites.cluster);
    sites.isolate('b');
    await n3.kill9();
    n3.launch();
    await waitFor('n3 runs', async () => (await n3.status()).phase === 'serving' || undefined);
    expect(await run([n3], 'recover', '--accept-loss')).toMatchObject(NOT_NEEDED);
    expect(await run([n3], 'recover', '--accept-loss', '--without', 'n1,n2')).toMatchObject(NOT_NEEDED);
    expect(await n3.status()).toMatchObject({ phase: 'serving' });
  },
);

// Guarantees: RECOVERY-5
test('two recovered clusters raise an alarm on both sides, until a person has chosen one', SLOW, async () => {
  await using sites = await startZones('aabb', { roundTripMs: 0, clientZone: 'b' });
  const a = sites.nodesIn('a');
  const b = sites.nodesIn('b');
  await sites.place('--voters', 'a=2,b=2');
  await caughtUp(sites.cluster);
  sites.isolate('a');
  await sites.kill('b');
  expect(await run(a, 'recover', '--without', 'n3,n4')).toMatchObject({ code: 0 });
  for (const node of b) node.launch();
  for (const node of b) await waitFor(`${node.id} runs`, () => node.status());
  expect(await run(b, 'recover', '--without', 'n1,n2')).toMatchObject({ code: 0 });
  sites.heal();

  await awaitAlarm([...a, ...b], 'raised');
  for (const [key, side] of Object.entries({ a, b })) {
    expect(await run(side, 'put', key, 'written')).toMatchObject({ code: 0 });
    const doctor = await run(side, 'doctor');
    expect(doctor.out).toContain('resolve-a-split-brain');
    expect(doctor.code).not.toBe(0);
  }

  expect((await run([...a, ...b], 'doctor')).out).toContain('resolve-a-split-brain');
  const exported = await run(a, 'export');
  expect(exported).toMatchObject({ code: 0, out: expect.stringContaining('written') });
  await sites.kill('a');
  for (const node of a) {
    await rename(node.dataDir, `${node.dataDir}.aside`);
    node.launch();
    expect(await run(b, 'member', 'add', node.id, '--timeout', '60s')).toMatchObject({ code: 0 });
  }
  await awaitAlarm([...a, ...b], 'ended');
  expect(new Set((await caughtUp(sites.cluster)).map(stateOf)).size).toBe(1);
});

test('a retired node keeps its data if the majority returns on older copies', SLOW, async () => {
  await using cluster = await startCluster();
  const others = cluster.nodes.slice(0, 2);
  const n3 = cluster.node('n3');
  await caughtUp(cluster);
  await Promise.all(others.map((node) => node.kill9()));
  for (const { dataDir } of others) await cp(dataDir, `${dataDir}.copy`, { recursive: true });
  await Promise.all(others.map((node) => node.start()));
  await (await cluster.connect()).put('after', 'the copies');
  await caughtUp(cluster);
  await Promise.all(others.map((node) => node.kill9()));
  const clusterId = (await n3.status()).clusterId ?? '';
  await waitFor('n3 is retired', () =>
    send(n3, { step: 'retire', clusterId, clients: [n3.client] }).catch(() => undefined),
  );
  for (const { dataDir } of others) {
    await rm(dataDir, { recursive: true });
    await rename(`${dataDir}.copy`, dataDir);
  }
  await Promise.all(others.map((node) => node.start()));
  await waitFor('n3 serves again', async () => (await n3.status()).phase === 'serving' || undefined);
  expect((await run(cluster.nodes, 'doctor')).out).toContain('lost-writes');
});
