/**
 * Recoveries on real processes, with a round trip of 80 ms between the sites, 16 writers, a lock holder and a
 * watch.
 * @module-tag long
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';

import { sendRecoveryRequest } from '../../src/cli/commands/recover/recover.ts';
import { connect } from '../../src/client/index.ts';
import { recover } from '../../src/restore/recovery/procedure.ts';
import type { RecoveryStep } from '../../src/server/recovery/steps.ts';
import { caughtUp, stateOf } from '../support/agreement.ts';
import type { Database, LocalNode } from '../support/cluster.ts';
import { endpointsOf } from '../support/harness/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { lostPuts } from '../support/put-load.ts';
import { milliseconds, report } from '../support/report.ts';
import { testOverTrials } from '../support/trials/trials.ts';
import { ZoneLoad } from '../support/zone-load.ts';
import { startZones, type Zones } from '../support/zones.ts';

const KEYS = 100_000;
const KEYS_PER_TXN = 100;
const LOADERS = 50;
const TIMEOUT_MS = 240_000;

async function fill(db: Database): Promise<void> {
  const load = async (_: unknown, loader: number): Promise<void> => {
    for (let first = loader * KEYS_PER_TXN; first < KEYS; first += LOADERS * KEYS_PER_TXN) {
      const puts = Array.from({ length: KEYS_PER_TXN }, (__, at) => ({
        put: `data/${first + at}`,
        value: 'x'.repeat(100),
      }));
      await db.txn({ do: puts }, { timeoutMs: 60_000 });
    }
  };
  await Promise.all(Array.from({ length: LOADERS }, load));
}

/** Returns a client in zone a, whose connections no partition affects. */
async function connectInside(nodes: readonly LocalNode[]): Promise<Database> {
  return await connect(endpointsOf(nodes.map(({ addresses }) => addresses)), { discover: false });
}

/** Heals the cut, and returns how long it took until no node of zone a served. */
async function healAndAwaitStop(sites: Zones): Promise<number> {
  const healedAtMs = performance.now();
  sites.heal();
  for (const node of sites.nodesIn('a')) {
    await waitFor(
      `${node.id} has stopped`,
      async () => (await node.status()).phase === 'retired' || undefined,
    );
  }
  return performance.now() - healedAtMs;
}

testOverTrials(
  'a standby site takes over with --accept-loss, and hands back',
  { timeout: TIMEOUT_MS },
  async (bound) => {
    await using sites = await startZones('aaabbb', { clientZone: 'b' });
    await sites.place('--voters', 'a=3');
    await using inA = await connectInside(sites.nodesIn('a'));
    await fill(inA);
    await caughtUp(sites.cluster);
    const db = await sites.cluster.connect();
    await db.fences.set('jobs/', { lock: 'zones' });
    await using load = await ZoneLoad.start(db);
    const oldWrites = new Map<string, number>();
    const writeInA = async (): Promise<void> => {
      const key = `old/${oldWrites.size}`;
      await inA.put(key, 'x', { timeoutMs: 30_000 });
      oldWrites.set(key, Date.now());
    };
    while (oldWrites.size < 100) await writeInA();

    const cutAtMs = Date.now();
    sites.isolate('a');
    await writeInA();
    expect(await sites.quorate('recover')).toMatchObject({
      code: 4,
      err: expect.stringContaining('--accept-loss'),
    });
    const begunAtMs = performance.now();
    const recovered = await sites.quorate('recover', '--accept-loss', '-o', 'json');
    const commandMs = performance.now() - begunAtMs;
    expect(recovered).toMatchObject({ code: 0 });
    const { completeUntilMs, members } = JSON.parse(recovered.out);
    expect(members).toEqual(['n4', 'n5', 'n6']);
    const resumed = await waitFor('a write', () =>
      load.writes.find(({ acknowledgedAtMs }) => acknowledgedAtMs > begunAtMs),
    );
    const resumedMs = resumed.acknowledgedAtMs - begunAtMs;

    await writeInA();
    const kept = new Set<string>();
    for await (const { key } of db.scan({ prefix: 'old/' })) kept.add(key);
    const lostAtMs = [...oldWrites].flatMap(([key, atMs]) => (kept.has(key) ? [] : atMs));
    expect(lostAtMs.length).toBeGreaterThanOrEqual(2);
    expect(Math.min(...lostAtMs)).toBeGreaterThanOrEqual(completeUntilMs);
    expect(await db.count({ prefix: 'data/' })).toBe(KEYS);
    await expect(db.put('jobs/state', 'x', { fence: load.lock })).rejects.toMatchObject({ code: 'FENCED' });
    await waitFor(
      'the end of the lock and the watch',
      () => (load.lock.lost.aborted && load.watchError !== null) || undefined,
    );
    expect(load.watchError).toMatchObject({ code: 'COMPACTED' });

    const stoppedMs = await healAndAwaitStop(sites);
    for (const { id } of sites.nodesIn('a')) {
      expect(await sites.quorate('member', 'add', id, '--timeout', '60s')).toMatchObject({ code: 0 });
    }
    await sites.place('--voters', 'a=3');
    await sites.leaderIn('a');
    await inA.put('back', 'in a', { timeoutMs: 30_000 });
    await load.stop();
    const lost = new Set(await lostPuts(db, load));
    const earliest = load.writes.find(({ key }) => lost.has(key));
    expect(performance.timeOrigin + (earliest?.acknowledgedAtMs ?? Infinity)).toBeGreaterThanOrEqual(
      completeUntilMs,
    );
    expect(new Set((await caughtUp(sites.cluster)).map(stateOf)).size).toBe(1);

    report(
      `writes resumed ${milliseconds(resumedMs)} after the command began, which took ${milliseconds(commandMs)}; ` +
        `complete until ${milliseconds(cutAtMs - completeUntilMs)} before the cut; a stopped ${milliseconds(stoppedMs)} after healing`,
    );
    // Before `retire` and before `bootstrap`, first the command and then the node waits 2 s for the silent
    // site.
    bound(() => expect(resumedMs, 'until clients write again').toBeLessThan(10_000 + 4 * 2_000));
    bound(() => expect(stoppedMs, 'until a stops').toBeLessThan(10_000));
  },
);

/**
 * Runs the procedure until it sends this step. Kills the command then, and the node after it has taken the
 * step.
 */
async function killAt(step: RecoveryStep['step'], survivors: readonly LocalNode[]): Promise<LocalNode> {
  const connection = { endpoints: endpointsOf(survivors) };
  const endpoints = survivors.map(({ client }) => client);
  let victim: LocalNode | undefined;
  const command = recover(
    {
      endpoints,
      isDryRun: false,
      acceptsLoss: false,
      without: ['n1', 'n2', 'n3'],
      bumpRevision: null,
      timeoutMs: 60_000,
    },
    {
      ask: async (client, request, timeoutMs) => {
        if (request.step !== step) return await sendRecoveryRequest(connection, client, request, timeoutMs);
        if (victim !== undefined) return null;
        victim = survivors.find((node) => node.client === client);
        await sendRecoveryRequest(connection, client, request, timeoutMs);
        await victim?.kill9();
        throw new Error('killed');
      },
      sleep: (ms) => sleep(ms),
      now: () => performance.now(),
      timeOfDayMs: () => Date.now(),
      assessed: () => {},
      progress: () => {},
    },
  );
  await expect(command).rejects.toThrow('killed');
  return victim ?? expect.unreachable('a node has got the step');
}

async function relaunch(node: LocalNode): Promise<void> {
  node.launch();
  await waitFor(`${node.id} responds`, () => node.status());
}

test.for(['without a kill', 'with a kill at each step'])(
  'a synchronous site takes over without a loss, %s',
  { timeout: TIMEOUT_MS },
  async (variant) => {
    await using sites = await startZones('aaabbb', { clientZone: 'b' });
    await sites.place('--voters', 'a=2,b=2', '--leader', 'a');
    await sites.leaderIn('a');
    await using inA = await connectInside(sites.nodesIn('a'));
    const db = await sites.cluster.connect();
    await using load = await ZoneLoad.start(db);
    await waitFor('some load', () => load.writes.length > 100 || undefined);

    const { clusterId } = await (await sites.leaderIn('a')).status();
    sites.isolate('a');
    const cutOff = inA.put('cut-off', 'x', { timeoutMs: 5_000 }).catch((error: unknown) => error);
    if (variant === 'with a kill at each step') {
      for (const step of ['retire', 'choose'] as const) {
        await relaunch(await killAt(step, sites.nodesIn('b')));
      }
      const initialMember = await killAt('bootstrap', sites.nodesIn('b'));
      expect(await sites.quorate('recover', '--accept-loss')).toMatchObject({ code: 4 });
      await relaunch(initialMember);
      const joiner = sites.nodesIn('b').find((node) => node !== initialMember) ?? initialMember;
      await waitFor(
        'a survivor has moved its data',
        async () => (await joiner.status()).clusterId !== clusterId || undefined,
      );
      await joiner.kill9();
      await relaunch(joiner);
    }
    const begunAtMs = performance.now();
    expect(await sites.quorate('recover', '--without', 'n1,n2,n3')).toMatchObject({ code: 0 });
    const commandMs = performance.now() - begunAtMs;
    await load.firstWriteSentAfter(begunAtMs);
    const resumedAtMs =
      load.writes.find(({ acknowledgedAtMs }) => acknowledgedAtMs > begunAtMs)?.acknowledgedAtMs ?? NaN;
    expect(await cutOff).toBeInstanceOf(Error);
    const stoppedMs = await healAndAwaitStop(sites);
    await load.stop();
    expect(await lostPuts(db, load)).toEqual([]);
    expect(await db.get('cut-off')).toBeUndefined();
    expect((await sites.quorate('report')).out).toMatch(
      /quorum-lost\s+-\s+n[456]\s+\d+ m?s\s+none expected\s/u,
    );
    expect(await (await sites.leaderIn('b')).status()).toMatchObject({
      placement: { voters: [{ zone: 'b', count: 3 }] },
    });
    report(
      `writes resumed ${milliseconds(resumedAtMs - begunAtMs)} after the command began, which took ${milliseconds(commandMs)}; ` +
        `a stopped ${milliseconds(stoppedMs)} after healing`,
    );
  },
);
