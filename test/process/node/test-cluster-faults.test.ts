/** Links, `advanceTime` and `chaos` of the cluster in the process. */
import { AssertionError } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';

import * as checks from '../../../examples/chaos/checks.mjs';
import * as services from '../../../examples/chaos/services.mjs';
import { connect } from '../../../src/client/index.ts';
import { type ChaosOptions, startTestCluster } from '../../../src/testing/index.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { BRIEF, NO_RESPONSE, PATIENT, testFaultsOf } from '../../support/test-cluster-faults.ts';

const LONG = { tags: ['long'], timeout: 240_000 };
const HOUR_MS = 3_600_000;

testFaultsOf(() => startTestCluster(), LONG);

test('a link delays and cuts under fake timers, and its client knows no other address', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await using cluster = await startTestCluster({ nodes: 1 });
  const link = await cluster.link();
  await using db = await connect(`${link.url}\n`, { ...PATIENT, discover: true });
  await link.delay(5);
  await db.put('a', '1');
  await link.cut();
  await expect(db.get('a', BRIEF)).rejects.toMatchObject(NO_RESPONSE);
  await cluster.heal();
  expect((await db.get('a'))?.text()).toBe('1');
  expect(db.status().endpoints.map(({ address }) => address)).toEqual(link.addresses);

  await db.close();
  await link.close();
  await expect(link.cut()).rejects.toMatchObject({ code: 'CLOSED' });
  await expect(connect(link.url, BRIEF)).rejects.toThrow('ECONNREFUSED');
});

test('examples/chaos: a lost response reveals a retry that is not idempotent', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await expect(checks.payments.targeted(cluster, services.payments.buggy)).rejects.toThrow(AssertionError);
});

test('delayPeers delays each commit by a round trip', LONG, async () => {
  await using cluster = await startTestCluster();
  await using db = await connect(cluster.url, PATIENT);
  await db.put('a', '1');
  await cluster.delayPeers(60);
  const startedAt = performance.now();
  await db.put('a', '2');
  expect(performance.now() - startedAt).toBeGreaterThanOrEqual(120);

  await cluster.delayPeers(HOUR_MS);
  await expect(db.put('a', '3', BRIEF)).rejects.toMatchObject({ retryable: expect.any(Boolean) });
  await cluster.heal();
  await db.put('a', '4');
});

test('advanceTime ends TTLs, delays and backoffs that are due, but no lease, dedupMs or runAt', async () => {
  await using cluster = await startTestCluster();
  await using db = await connect(cluster.url, PATIENT);
  const queue = db.queue('q', { backoffMs: HOUR_MS, maxBackoffMs: HOUR_MS });
  await cluster.advanceTime(10 * HOUR_MS);
  await db.put('hour', '', { ttlMs: HOUR_MS });
  await db.put('day', '', { ttlMs: 24 * HOUR_MS });
  const lease = await db.leases.grant({ ttlMs: 600_000 });
  await queue.push('done', { dedupId: 'once', dedupMs: 600_000 });
  await (await queue.take()).done();
  await queue.push('failed');
  await (await queue.take()).fail(new Error('try again'));
  await queue.push('delayed', { delayMs: HOUR_MS });
  await queue.push('dated', { runAt: Date.now() + 600_000 });

  await cluster.advanceTime(HOUR_MS);
  for (const node of cluster.nodes) {
    await using direct = await connect(`${node.url}?discover=false`, PATIENT);
    expect(await direct.get('hour', { level: 'local' })).toBeUndefined();
  }
  expect(Number((await db.get('day'))?.remainingMs) / HOUR_MS).toBeCloseTo(23, 1);
  expect(await queue.counts()).toMatchObject({ waiting: 2, delayed: 1 });
  expect(await db.leases.get(lease.id)).toBeDefined();
  expect(await queue.push('again', { dedupId: 'once' })).toMatchObject({ isDuplicate: true });
});

test('advanceTime counts exactly once under load, through failovers and beyond one entry', LONG, async () => {
  await using cluster = await startTestCluster({ settings: { preserveTtls: true } });
  await using db = await connect(cluster.url, PATIENT);
  await db.put('clock', '', { ttlMs: 10_000 * HOUR_MS });
  await Promise.all(Array.from({ length: 3_000 }, (_, at) => db.put(`due/${at}`, '', { ttlMs: HOUR_MS })));
  const done = new AbortController();
  const writers = Array.from({ length: 20 }, async () => {
    while (!done.signal.aborted) await db.put('load', '', { ttlMs: 1 });
  });
  const faults = [
    () => cluster.killLeader(),
    () => cluster.partition(),
    () => cluster.delayPeers(30),
    () => Promise.all(cluster.nodes.map((node) => cluster.kill(node))).then(() => cluster.heal()),
  ];
  for (const fault of faults) {
    await fault();
    // An entry holds a pause of at most 1,193 hours.
    await cluster.advanceTime(2_000 * HOUR_MS);
    expect(await db.count({ prefix: 'due/' })).toBe(0);
    await cluster.heal();
  }
  done.abort();
  await Promise.all(writers);
  expect(Number((await db.get('clock'))?.remainingMs) / HOUR_MS).toBeCloseTo(2_000, 0);

  await cluster.partition('n1', 'n2');
  await expect(cluster.advanceTime(1)).rejects.toMatchObject({ code: 'NO_QUORUM' });
});

test('if the workload throws, chaos heals, and its error has the seed, the timeline and the cause', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const cause = new Error('the balance is wrong');
  using printed = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const error = await cluster
    .chaos({ faults: ['kill'], maxFaultMs: HOUR_MS }, async () => {
      await expect(cluster.chaos(() => {})).rejects.toThrow('already running');
      await waitFor('the kill', () => cluster.nodes.find(({ isRunning }) => !isRunning));
      throw cause;
    })
    .catch((thrown) => thrown);
  expect(error.message).toMatch(
    /^chaos with seed \d+ failed: the balance is wrong\n +\d+ ms {2}kill\('n1'\)\n +\d+ ms {2}heal\(\)$/u,
  );
  expect(error.message).toContain(`seed ${error.seed} `);
  expect(printed).toHaveBeenCalledWith(`chaos runs with seed ${error.seed}\n`);
  expect(error.cause).toBe(cause);
  expect(cluster.nodes).toMatchObject([{ isRunning: true }]);
});

const callsOf = async (options: ChaosOptions): Promise<readonly string[]> => {
  await using cluster = await startTestCluster();
  await Promise.all([cluster.link(), cluster.link()]);
  const { timeline } = await cluster.chaos({ maxFaultMs: 50, ...options }, () => sleep(15_000));
  return timeline.flatMap(({ call }) => (call === 'heal()' ? [] : call)).slice(0, 6);
};

test('a seed repeats its sequence of faults, and another seed does not', LONG, async () => {
  const [first, again, other, selected] = await Promise.all([
    callsOf({ seed: 7 }),
    callsOf({ seed: 7 }),
    callsOf({ seed: 8 }),
    callsOf({ faults: ['cut'] }),
  ]);
  expect(first).toHaveLength(6);
  expect(again).toEqual(first);
  expect(other).not.toEqual(first);
  expect(new Set(selected)).toEqual(new Set(['links[0].cut()', 'links[1].cut()']));
});

test('chaos goes on when the workload closes a link, and stops when the cluster closes', LONG, async () => {
  const cluster = await startTestCluster({ nodes: 1 });
  const links = [await cluster.link(), await cluster.link()];
  await cluster.chaos({ seed: 1, faults: ['cut', 'delay'], maxFaultMs: 0 }, async () => {
    await sleep(1_000);
    await Promise.all(links.map((link) => link.close()));
    await sleep(2_000);
  });
  await expect(cluster.chaos({ maxFaultMs: HOUR_MS }, () => cluster.close())).rejects.toMatchObject({
    cause: { code: 'CLOSED' },
  });
});

test('invalid durations and options, and a workload that meets no fault, are rejected', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const workload = vi.fn<() => void>();
  const chaos = (...args: unknown[]) => invoke(cluster, 'chaos', ...args);
  await expect(chaos({ faults: ['cut'] }, workload)).rejects.toThrow('need an earlier call of link()');
  const link = await cluster.link();
  const calls = [
    ...[-1, NaN, Infinity, '1s', undefined].flatMap((ms) => [
      () => invoke(link, 'delay', ms),
      () => invoke(cluster, 'delayPeers', ms),
      () => invoke(cluster, 'advanceTime', ms),
    ]),
    ...[{ seed: 0.5 }, { seed: 2 ** 32 }, { seed: '1' }, { sed: 1 }, { maxFaultMs: -1 }, 7, null].map(
      (options) => () => chaos(options, workload),
    ),
    ...[[], 'kill', ['pause'], ['partition']].map((faults) => () => chaos({ faults }, workload)),
    () => chaos({ seed: 1 }),
    () => chaos(workload, { seed: 1 }),
    () => invoke(link, 'cut', 100),
    () => chaos({ seed: 1 }, () => {}),
    () => invoke(cluster, 'link', 'n1'),
  ];
  for (const call of calls) await expect(call()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect(workload).not.toHaveBeenCalled();
});

/** Calls a method with arguments that its type does not allow. */
function invoke<T extends object>(target: T, method: keyof T, ...args: unknown[]): Promise<unknown> {
  return Object(target)[method](...args);
}
