/** Rows 1 to 8: crashes, pauses and restarts of processes. */
import { LeaseAudit } from './lease-audit.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

const KILLS_IN_THE_LOOP = 6;
const CRASH_POINTS = 6;

export const followerKilled: Scenario = {
  row: 1,
  name: 'a follower is killed',
  guarantee: 'writes stall for at most 600 ms; no leader change',
  nodes: 3,
  needs: ['kill9', 'restart'],
  minOperations: 60,
  async run(context) {
    const { followers } = await context.roles();
    const [follower] = context.take(followers, 1);
    const sinceMs = context.now;
    await context.cluster.kill9(follower);
    context.proveKills(1);
    await context.sleep(1_500);
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: E_MS });
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
    await context.cluster.restart(follower);
    await context.sleep(500);
  },
};

export const leaderKilled: Scenario = {
  row: 2,
  name: 'the leader is killed',
  guarantee: 'writes resume within 1800 ms',
  nodes: 3,
  needs: ['kill9', 'restart'],
  minOperations: 60,
  async run(context) {
    const { leader } = await context.roles();
    const sinceMs = context.now;
    await context.cluster.kill9(leader);
    context.proveKills(1);
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 3 * E_MS });
    await context.sleep(500);
    await context.cluster.restart(leader);
    await context.sleep(500);
  },
};

export const allKilled: Scenario = {
  row: 3,
  name: 'all nodes are killed at once, then restarted',
  guarantee: 'no acknowledged write is lost; writes resume within 5000 ms',
  nodes: 3,
  needs: ['kill9', 'restart'],
  minOperations: 40,
  async run(context) {
    const { nodes } = context.cluster;
    await Promise.all(nodes.map((node) => context.cluster.kill9(node)));
    context.proveKills(nodes.length);
    const sinceMs = context.now;
    await Promise.all(nodes.map((node) => context.cluster.restart(node)));
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 5_000 });
    await context.untilMoreOperations(60);
  },
};

export const crashedAtEachSync: Scenario = {
  row: 4,
  name: `each node in turn crashes just before or after an fsync, ${CRASH_POINTS} crashes in all`,
  guarantee: 'every restart succeeds',
  nodes: 3,
  needs: ['crashAtSync', 'restart'],
  minOperations: 80,
  async run(context) {
    const { nodes } = context.cluster;
    for (let point = 1; point <= CRASH_POINTS; point += 1) {
      const [victim] = context.take([...nodes.slice(point % nodes.length), ...nodes], 1);
      await context.cluster.crashAtSync(victim, point, point % 2 === 0 ? 'after' : 'before');
      await context.untilDown(victim);
      await context.cluster.restart(victim);
    }
    context.prove(`${CRASH_POINTS} crashes at a sync`, (before, after) => {
      const starts = (proof: typeof before): number =>
        proof.nodes.reduce((sum, node) => sum + node.starts, 0);
      const kills = (proof: typeof before): number => proof.nodes.reduce((sum, node) => sum + node.kills, 0);
      return starts(after) - starts(before) === CRASH_POINTS && kills(after) === kills(before);
    });
    await context.sleep(300);
  },
};

export const crashLoop: Scenario = {
  row: 5,
  name: `crash loop: one node, which starts as the leader, is killed and restarted ${KILLS_IN_THE_LOOP} times in a row`,
  guarantee: `the Raft term rises by at most ${KILLS_IN_THE_LOOP} in total; writes stall for at most 1800 ms`,
  nodes: 3,
  needs: ['kill9', 'restart'],
  minOperations: 120,
  async run(context) {
    const { leader } = await context.roles();
    const termBefore = (await context.cluster.status(leader)).term;
    const sinceMs = context.now;
    for (let kill = 0; kill < KILLS_IN_THE_LOOP; kill += 1) {
      await context.cluster.kill9(leader);
      await context.cluster.restart(leader);
    }
    context.proveKills(KILLS_IN_THE_LOOP);
    const { leader: last } = await context.roles();
    const { term } = await context.cluster.status(last);
    context.measure('increase of the Raft term', term - termBefore, { atMost: KILLS_IN_THE_LOOP });
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: 3 * E_MS });
  },
};

export const rollingRestart: Scenario = {
  row: 51,
  name: 'rolling restart with SIGTERM',
  guarantee:
    'no request fails, except for clients that are pinned to one node; writes stall for at most 500 ms',
  nodes: 3,
  needs: ['stop', 'restart'],
  minOperations: 60,
  async run(context) {
    const sinceMs = context.now;
    const before = context.recorded.length;
    for (const node of context.cluster.nodes) {
      await context.cluster.stop(node);
      await context.cluster.restart(node);
    }
    context.prove('all nodes were started again', (proof, after) =>
      after.nodes.every(
        ({ id, starts }) => starts > (proof.nodes.find((each) => each.id === id)?.starts ?? 0),
      ),
    );
    const failed = context.recorded
      .slice(before)
      .filter(({ pinnedTo, code }) => pinnedTo === null && code !== null);
    context.require('failed calls', failed.length, { atMost: 0 });
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: 500 });
  },
};

export const leaderPaused: Scenario = {
  row: 6,
  name: 'the leader is paused for 1000 ms, then the next leader for 5000 ms',
  guarantee:
    'a new leader is elected within 1200 ms; the old one serves no stale read; leases expire on time',
  nodes: 3,
  needs: ['pause', 'resume'],
  minOperations: 60,
  run: async (context) => await pauseLeaders(context, [1_000, 5_000]),
};

export const leaderPausedLong: Scenario = {
  row: 6,
  name: 'the leader is paused for 60000 ms',
  guarantee:
    'a new leader is elected within 1200 ms; the old one serves no stale read; leases expire on time',
  nodes: 3,
  needs: ['pause', 'resume'],
  minOperations: 600,
  maxSeconds: 300,
  run: async (context) => await pauseLeaders(context, [60_000]),
};

async function pauseLeaders(context: ScenarioContext, pausesMs: readonly number[]): Promise<void> {
  const audit = await LeaseAudit.begin(context, { holders: 6 });
  for (const pauseMs of pausesMs) {
    const { leader } = await context.roles();
    const sinceMs = context.now;
    audit.failover();
    await context.cluster.pause(leader);
    context.measureMs(
      'time until a new leader is elected',
      await context.timeToOtherLeader(sinceMs, leader),
      {
        atMost: 2 * E_MS,
      },
    );
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 3 * E_MS });
    await context.sleep(pauseMs - (context.now - sinceMs));
    await context.cluster.resume(leader);
    await context.sleep(1_000);
  }
  context.provePauses(pausesMs.length);
  await audit.end(6);
}

export const majorityPaused: Scenario = {
  row: 7,
  name: 'quorum loss: both followers are paused for 2500 ms',
  guarantee: 'no request succeeds; writes resume within 1200 ms after the pause',
  nodes: 3,
  needs: ['pause', 'resume'],
  minOperations: 40,
  async run(context) {
    const { followers } = await context.roles();
    await Promise.all(followers.map((node) => context.cluster.pause(node)));
    context.provePauses(followers.length);
    const fromMs = context.now;
    await context.sleep(2_500);
    requireSilence(context, fromMs, context.now);
    const sinceMs = context.now;
    await Promise.all(followers.map((node) => context.cluster.resume(node)));
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 2 * E_MS });
    await context.sleep(500);
  },
};

export const leaderBusy: Scenario = {
  row: 8,
  name: "the leader's event loop is blocked for 2000 ms",
  guarantee: 'a new leader is elected within 1200 ms; the old one serves no stale read',
  nodes: 3,
  needs: ['busyLoop'],
  minOperations: 60,
  async run(context) {
    const { leader } = await context.roles();
    const sinceMs = context.now;
    await context.cluster.busyLoop(leader, 2_000);
    context.proveFaults(1);
    context.measureMs(
      'time until a new leader is elected',
      await context.timeToOtherLeader(sinceMs, leader),
      {
        atMost: 2 * E_MS,
      },
    );
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 3 * E_MS });
    await context.sleep(3_000 - (context.now - sinceMs));
  },
};

/** Requires that no operation was both started and completed while there was no majority. */
function requireSilence(context: ScenarioContext, fromMs: number, toMs: number): void {
  const served = context.completedWithin(fromMs, toMs);
  if (served > 0) context.addViolation(`${served} operations were served without a majority`);
}
