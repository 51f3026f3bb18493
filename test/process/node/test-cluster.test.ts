import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';

const LONG = { tags: ['long'] };
const PATIENT = { timeoutMs: 30_000 };

let temporary: string;

beforeEach(async () => {
  temporary = await mkdtemp(path.join(tmpdir(), 'quorate-clusters-'));
  vi.stubEnv('TMPDIR', temporary);
});

afterEach(async () => {
  vi.unstubAllEnvs();
  const left = await readdir(temporary);
  await rm(temporary, { recursive: true });
  if (left.length > 0) throw new Error(`the test has left ${left.join(', ')}`);
});

test('one node serves under fake timers, and keeps its port and its data through a kill', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await using cluster = await startTestCluster({ nodes: 1, settings: { maxValueBytes: 4 } });
  await using db = await connect(cluster.url, PATIENT);
  await db.put('a', '1');
  await expect(db.put('a', '12345')).rejects.toMatchObject({ code: 'VALUE_TOO_LARGE' });
  expect(await readdir(temporary)).toHaveLength(1);

  await cluster.kill('n1');
  expect(cluster.nodes).toMatchObject([{ id: 'n1', url: cluster.url, isRunning: false }]);
  await expect(cluster.leader()).rejects.toMatchObject({ code: 'NO_QUORUM' });
  const rejection = await new Promise((resolve) => {
    const rival = createServer().on('error', resolve);
    rival.listen(Number(new URL(cluster.url).port), '127.0.0.1', () => rival.close(resolve));
  });
  expect(rejection).toMatchObject({ code: 'EADDRINUSE' });

  await cluster.heal();
  expect((await db.get('a'))?.text()).toBe('1');
  // The fake clock never reaches this time.
  await db.queue('q').push('x', { runAt: Date.now() + 100 });
  await (await db.queue('q').take({ timeoutMs: 5_000 })).done();
});

test('a call that makes no sense is rejected, and says what to do', async () => {
  const cluster = await startTestCluster({ nodes: 1 });
  const needsThree = { code: 'INVALID_ARGUMENT', details: { hint: expect.stringContaining('nodes: 3') } };
  await expect(cluster.killLeader()).rejects.toMatchObject(needsThree);
  await expect(cluster.partition()).rejects.toMatchObject(needsThree);
  await expect(cluster.restart('n2')).rejects.toThrow("'n2' is not a node of this test cluster");

  await Promise.all([cluster.close(), cluster.close()]);
  await expect(cluster.heal()).rejects.toMatchObject({ code: 'CLOSED' });
});

test.each<readonly [unknown, string]>([
  [3, 'is 3; allowed: an object'],
  [{ size: 3 }, 'unknown option "size" for startTestCluster; allowed: nodes, settings'],
  [{ nodes: 2 }, 'nodes is 2; allowed: 1, 3, 5'],
  [{ settings: null }, 'settings is null'],
  [{ settings: { data: '.' } }, 'the setting "data" is managed by the test cluster'],
  [{ nodes: 3, settings: { maxValueByte: 1 } }, '"maxValueByte" in the settings of startTestCluster is not'],
  [{ settings: { heartbeatMs: Number.NaN } }, 'heartbeatMs is NaN in the settings of startTestCluster'],
])('the options %j are rejected', async (options, message) => {
  await expect(Reflect.apply(startTestCluster, null, [options])).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining(message),
  });
});

test('the default three nodes keep every write through kills of their leaders', LONG, async () => {
  await using cluster = await startTestCluster();
  expect(cluster.nodes).toHaveLength(3);
  await using db = await connect(cluster.url, PATIENT);
  for (const round of [1n, 2n, 3n]) {
    const killed = await cluster.killLeader();
    expect(killed.isRunning).toBe(false);
    expect((await db.increment('count', 1n)).value).toBe(round);
    expect(await cluster.leader()).not.toBe(killed);
    await (round === 1n ? cluster.restart(killed) : cluster.heal());
    expect(killed.isRunning).toBe(true);
  }

  await cluster.killLeader();
  await cluster.killLeader();
  await expect(cluster.killLeader()).rejects.toMatchObject({ code: 'NO_QUORUM' });
  await cluster.heal();
  expect((await db.get('count'))?.text()).toBe('3');
});

test.each([3, 5] as const)(
  'a leader that is partitioned from %i nodes stays so until heal',
  LONG,
  async (nodes) => {
    await using cluster = await startTestCluster({ nodes });
    await using db = await connect(cluster.url, PATIENT);
    const leader = await cluster.leader();
    await using stranded = await connect(leader.url, { ...PATIENT, discover: false });

    expect(await cluster.partition()).toEqual([leader]);
    expect(await cluster.leader()).not.toBe(leader);
    await db.put('a', '1');
    const noAnswer = { code: expect.stringMatching(/NO_QUORUM|TIMEOUT|UNAVAILABLE/u) };
    await expect(stranded.get('a', { timeoutMs: 500 })).rejects.toMatchObject(noAnswer);
    await cluster.restart(leader);
    await expect(stranded.get('a', { timeoutMs: 1_000 })).rejects.toMatchObject(noAnswer);
    for (const side of [[], cluster.nodes]) {
      await expect(cluster.partition(side)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    }

    await cluster.heal();
    expect((await stranded.get('a'))?.text()).toBe('1');
  },
);

test('calls that overlap take turns, and close cancels one that waits', LONG, async () => {
  const cluster = await startTestCluster({ nodes: 3 });
  await Promise.all([cluster.restart('n1'), cluster.restart('n1'), cluster.heal()]);
  await cluster.killLeader();
  const [waiting] = await Promise.allSettled([cluster.heal(), Promise.resolve().then(() => cluster.close())]);
  expect(waiting).toMatchObject({ reason: { code: 'CLOSED' } });
});

test('twenty clusters concurrently have separate stores', LONG, async () => {
  const counts = Array.from({ length: 20 }, async () => {
    await using cluster = await startTestCluster({ nodes: 1 });
    await using db = await connect(cluster.url, PATIENT);
    await db.increment('count', 1n);
    await cluster.restart('n1');
    return (await db.increment('count', 1n)).value;
  });
  expect(new Set(await Promise.all(counts))).toEqual(new Set([2n]));
});
