/** The tests of `quorate-kv/testing` that both kinds of cluster must pass. */
import { AssertionError } from 'node:assert';
import { Etcd3 } from 'etcd3';
import { expect, onTestFinished, type TestOptions, test } from 'vitest';

import * as checks from '../../examples/chaos/checks.mjs';
import * as services from '../../examples/chaos/services.mjs';
import { runCli } from '../../src/cli/program.ts';
import { connect } from '../../src/client/index.ts';
import type { TestCluster } from '../../src/testing/index.ts';
import { fakeIo } from '../unit/cli/fake-io.ts';
import { waitFor } from './harness/wait-for.ts';

export const PATIENT = { timeoutMs: 30_000 };
export const BRIEF = { timeoutMs: 300 };
export const NO_RESPONSE = { code: expect.stringMatching(/^(?:TIMEOUT|UNAVAILABLE)$/u) };

const cli = async (url: string, ...args: string[]) => {
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: url } });
  return { code: await runCli(args, io), out: io.captured.out() };
};

export function testFaultsOf(start: () => Promise<TestCluster>, options: TestOptions): void {
  test('a link survives a failover, and its faults affect only its own client', options, async () => {
    await using cluster = await start();
    const link = await cluster.link();
    await using db = await connect(link.url, PATIENT);
    await using other = await connect(cluster.url, PATIENT);
    await cluster.killLeader();
    await db.put('a', 'after the failover');
    await cluster.heal();

    await link.cut();
    // Long enough for the client to give up its connections, and to try every address that it knows.
    await expect(db.put('a', 'cut', { timeoutMs: 5_000 })).rejects.toMatchObject(NO_RESPONSE);
    expect(db.status().endpoints.map(({ address }) => address)).toEqual(link.addresses);
    expect((await other.get('a'))?.text()).toBe('after the failover');
    await link.heal();

    await db.put('b', 'healed');
    await link.dropResponses();
    await expect(db.put('b', 'unconfirmed', BRIEF)).rejects.toMatchObject({ outcome: 'unknown' });
    await waitFor('the write', async () => (await other.get('b'))?.text() === 'unconfirmed' || undefined);
    await cluster.heal();

    await link.delay(100);
    const startedAt = performance.now();
    await db.get('b');
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(200);
  });

  test('the command line and a client of etcd use a link, and no other address', options, async () => {
    await using cluster = await start();
    const link = await cluster.link();
    const etcd = new Etcd3({ hosts: [...link.addresses] });
    onTestFinished(() => etcd.close());
    await etcd.put('a').value('from etcd');
    expect(await cli(link.url, 'get', 'a')).toMatchObject({
      code: 0,
      out: expect.stringContaining('from etcd'),
    });

    // With discovery, the other nodes would respond at their own addresses instead of through this one.
    const { code, out } = await cli(
      `quorate://${link.addresses[0]}?discover=false`,
      'status',
      '--output',
      'table',
    );
    expect(code).toBe(0);
    expect(out.match(/status relayed by/gu)).toHaveLength(2);

    await link.cut();
    expect((await cli(link.url, 'get', 'a', '--timeout', '500ms')).code).not.toBe(0);
  });

  test(
    'cutLink replaces a muted leader, and isolateClients keeps clients from the given nodes',
    options,
    async () => {
      await using cluster = await start();
      await using db = await connect(cluster.url, PATIENT);
      for (const id of ['n1', 'n3']) {
        for (const { id: to } of cluster.nodes) if (to !== id) await cluster.cutLink(id, to);
        await using muted = await connect(
          `${cluster.nodes.find((node) => node.id === id)?.url}?discover=false`,
          { lazy: true },
        );
        await expect(muted.put('a', 'muted', { timeoutMs: 2_000 })).rejects.toMatchObject({
          retryable: true,
        });
        expect((await cluster.leader()).id).not.toBe(id);
        await cluster.heal();
      }

      await db.put('a', '1');
      await cluster.isolateClients();
      await cluster.restart(await cluster.leader());
      await expect(db.get('a', BRIEF)).rejects.toMatchObject(NO_RESPONSE);
      await cluster.isolateClients(['n1', 'n2']);
      expect((await db.get('a'))?.text()).toBe('1');
      await cluster.heal();
      await using direct = await connect(`${cluster.nodes[0]?.url}?discover=false`, PATIENT);
      expect((await direct.get('a'))?.text()).toBe('1');
    },
  );

  test('chaos loses and repeats no write, and ends healed', options, async () => {
    await using cluster = await start();
    const link = await cluster.link();
    await using db = await connect(link.url, PATIENT);
    let count = 0;
    const { timeline } = await cluster.chaos({ seed: 1, maxFaultMs: 300 }, async () => {
      const end = AbortSignal.timeout(20_000);
      for (; !end.aborted; count += 1) await db.increment('count');
    });
    expect(timeline.length).toBeGreaterThan(4);
    expect(cluster.nodes.filter(({ isRunning }) => isRunning)).toHaveLength(3);
    expect((await db.get('count'))?.text()).toBe(String(count));
  });

  for (const name of ['invoices', 'payments', 'bonuses'] as const) {
    const check = async (kind: 'targeted' | 'chaos', version: 'buggy' | 'corrected', seconds = 0) => {
      await using cluster = await start();
      await Reflect.apply(Reflect.get(checks, name)[kind], null, [
        cluster,
        Reflect.get(services, name)[version],
        { seed: 1, seconds },
      ]);
    };

    test(`examples/chaos: the targeted test finds the bug of ${name}`, options, async () => {
      await expect(check('targeted', 'buggy')).rejects.toBeInstanceOf(AssertionError);
      await check('targeted', 'corrected');
    });

    test(`examples/chaos: random faults find the bug of ${name}`, options, async () => {
      await expect(check('chaos', 'buggy', 150)).rejects.toMatchObject({ cause: expect.any(AssertionError) });
      await check('chaos', 'corrected', 20);
    });
  }
}
