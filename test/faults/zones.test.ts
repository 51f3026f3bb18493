/**
 * Placements on real processes, with a round trip of 80 ms between the zones, 16 writers, a lock holder and a
 * watch. QUORATE_ZONE_RUNS=10 loses a zone ten times in each way, for published figures.
 * @module-tag long
 */
import { tracingChannel } from 'node:diagnostics_channel';
import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import { expect } from 'vitest';

import type { Db } from '../../src/client/index.ts';
import type { LocalNode } from '../support/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { milliseconds, report } from '../support/report.ts';
import { testOverTrials } from '../support/trials/trials.ts';
import { expectNothingLost, ZoneLoad } from '../support/zone-load.ts';
import { startZones, type Zones } from '../support/zones.ts';

const RUNS = Number(process.env['QUORATE_ZONE_RUNS'] ?? 1);
const REPLACE_AFTER_MS = 8_000;
const SWITCHOVERS = 20;
/** Faster sampling would take the processors from the nodes. */
const SAMPLE_EVERY_MS = 50;
const TRACED_GET = v.object({ operation: v.literal('get'), node: v.string() });

/** The times for which nodes of this zone have led, as `node` has seen it. */
async function leadershipsMs(sites: Zones, zone: string, node: LocalNode): Promise<readonly number[]> {
  const { leaderChanges } = await node.status();
  return leaderChanges.flatMap(({ leader, msAgo }, at) =>
    sites.zoneOf(leader) === zone ? msAgo - (leaderChanges[at - 1]?.msAgo ?? 0) : [],
  );
}

async function isConnectedTo(sites: Zones, zone: string, node: LocalNode): Promise<boolean> {
  return (await node.status()).members.some(({ id, linked }) => linked && sites.zoneOf(id) === zone);
}

async function connectedVoters(sites: Zones): Promise<readonly string[]> {
  const { members } = await (await sites.cluster.leader()).status();
  return members.flatMap(({ id, role, linked }) => (role === 'voter' && linked ? id : []));
}

for (const fault of ['kill', 'cut'] as const) {
  for (let run = 0; run < RUNS; run += 1) {
    // The loss of the leader's zone is the hard case, so most runs have it.
    const lost = 'aaaaaaaabc'[run % 10] ?? 'a';
    testOverTrials(
      `two sites and a witness survive a ${fault} of zone ${lost}, and a leads again afterwards (run ${run + 1})`,
      {},
      async (bound) => {
        const clientZone = lost === 'b' ? 'a' : 'b';
        await using sites = await startZones('aabbc', { clientZone });
        await sites.place('--voters', 'a=2,b=2,c=1', '--leader', 'a,b');
        await sites.leaderIn('a');
        const db = await sites.cluster.connect();
        await using load = await ZoneLoad.start(db);

        const lostAtMs = performance.now();
        if (fault === 'kill') await sites.kill(lost);
        else sites.isolate(lost);
        const outageMs = (await load.firstWriteSentAfter(performance.now())).acknowledgedAtMs - lostAtMs;
        const observer = await sites.leaderIn(lost === 'a' ? 'b' : 'a');
        await waitFor('the loss of the connections', async () =>
          (await isConnectedTo(sites, lost, observer)) ? undefined : true,
        );

        sites.heal();
        for (const node of sites.nodesIn(lost)) if (!node.alive) node.launch();
        await waitFor(
          'the return of the zone',
          async () => (await isConnectedTo(sites, lost, observer)) || undefined,
        );
        const returnedAtMs = performance.now();
        await sites.leaderIn('a');
        const awayMs = performance.now() - returnedAtMs;
        await load.firstWriteSentAfter(performance.now());
        const witnessMs = Math.max(0, ...(await leadershipsMs(sites, 'c', observer)));
        report(
          `${fault} ${lost}: writes resume after ${milliseconds(outageMs)}, c leads for ${milliseconds(witnessMs)}, ` +
            `a leads ${milliseconds(awayMs)} after the return, ${load.failures.length} failed calls`,
        );
        await expectNothingLost(db, load);
        bound(() => expect(outageMs).toBeLessThan(2_000));
        bound(() => expect(witnessMs).toBeLessThan(3_000));
        // This test notices the return a moment after the leader.
        if (lost === 'a') bound(() => expect(awayMs).toBeGreaterThan(9_000));
        bound(() => expect(awayMs).toBeLessThan(15_000));
      },
    );
  }
}

// Guarantees: MEMBER-7
testOverTrials(
  'a spare takes the vote of a killed follower, and a rolling restart changes no voter',
  {},
  async (bound) => {
    await using sites = await startZones('aaaa');
    const { cluster } = sites;
    await sites.place('--voters', 'a=3', '--replace-after', `${REPLACE_AFTER_MS}ms`);
    const db = await cluster.connect();
    await using load = await ZoneLoad.start(db);

    const before = await connectedVoters(sites);
    const leader = await cluster.leader();
    const victim = cluster.node(before.find((id) => id !== leader.id) ?? null);
    const killedAtMs = performance.now();
    await cluster.kill9(victim);
    const voters = await waitFor('three connected voters', async () => {
      const now = await connectedVoters(sites);
      return now.length === 3 && !now.includes(victim.id) ? now : undefined;
    });
    const replacedMs = performance.now() - killedAtMs;
    report(
      `three connected voters ${milliseconds(replacedMs)} after the kill, with replace-after ${REPLACE_AFTER_MS} ms`,
    );

    await cluster.restart(victim);
    expect(await victim.status()).toMatchObject({ isReplica: true });
    const { membersIndex } = await victim.status();
    for (const node of cluster.nodes) {
      await cluster.stop(node);
      await cluster.restart(node);
    }
    await expectNothingLost(db, load);
    expect(load.failures).toEqual([]);
    const after = await (await cluster.leader()).status();
    bound(() => expect(after.membersIndex).toBe(membersIndex));
    const votersAfter = after.members.flatMap(({ id, role }) => (role === 'voter' ? id : []));
    bound(() => expect(votersAfter).toEqual(voters));
    bound(() => expect(replacedMs).toBeLessThan(REPLACE_AFTER_MS + 3_000));
  },
);

testOverTrials(
  'a standby site is less than 500 ms behind, and switchovers lose no call, lock or event',
  { timeout: 200_000 },
  async (bound) => {
    await using sites = await startZones('aaabbb', { clientZone: 'b' });
    await sites.place('--voters', 'a=3');
    const db = await sites.cluster.connect();
    await using load = await ZoneLoad.start(db);

    await waitFor('the watch in b', () => sites.zoneOf(load.watchNode) === 'b' || undefined);
    const watchZones = new Set<string | undefined>();
    let localReads = 0;
    let farReads = 0;
    const agesMs: number[] = [];
    const switchoversMs: number[] = [];
    for (let count = 0; count < SWITCHOVERS; count += 1) {
      const standby = count % 2 === 0 ? 'b' : 'a';
      const begunAtMs = performance.now();
      const state = { isDone: false };
      const placed = sites.place('--voters', `${standby}=3`).finally(() => void (state.isDone = true));
      await waitFor('the switchover', async () => {
        for (const node of sites.nodesIn(standby)) {
          const { isReplica, stalenessMs } = await node.status();
          if (isReplica) agesMs.push(stalenessMs ?? Infinity);
        }
        if (sites.zoneOf(await nodeOfLocalRead(db)) !== 'b') farReads += 1;
        localReads += 1;
        await sleep(SAMPLE_EVERY_MS);
        return state.isDone || undefined;
      });
      await placed;
      watchZones.add(sites.zoneOf(load.watchNode));
      switchoversMs.push(performance.now() - begunAtMs);
      expect(await connectedVoters(sites)).toEqual(sites.nodesIn(standby).map(({ id }) => id));
    }
    await expectNothingLost(db, load);
    expect(load.failures).toEqual([]);
    report(`${farReads} of ${localReads} local reads went to the far zone`);
    bound(() => expect(farReads / localReads).toBeLessThanOrEqual(0.01));
    bound(() => expect([...watchZones]).toEqual(['b']));
    const ageMs = quantile(agesMs, 0.99);
    report(
      `age of ${agesMs.length} samples: median ${quantile(agesMs, 0.5)} ms, p99 ${ageMs} ms; ` +
        `the command takes ${milliseconds(quantile(switchoversMs, 0.5))}; ` +
        `longest of ${load.writes.length} writes ${milliseconds(load.longestWriteMs)}`,
    );
    bound(() => expect(ageMs).toBeLessThan(500));
    bound(() => expect(load.longestWriteMs).toBeLessThan(1_000));
  },
);

/**
 * The metrics of the nodes cannot tell this, because they also count the reads of commands and of the nodes
 * themselves.
 */
async function nodeOfLocalRead(db: Db): Promise<string | null> {
  const { asyncEnd } = tracingChannel('quorate.call');
  let node: string | null = null;
  const record = (call: unknown): void => {
    if (v.is(TRACED_GET, call)) node = call.node;
  };
  asyncEnd.subscribe(record);
  await db.get('load/1', { level: 'local' }).finally(() => asyncEnd.unsubscribe(record));
  return node;
}

function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(share * values.length)] ?? Number.NaN;
}
