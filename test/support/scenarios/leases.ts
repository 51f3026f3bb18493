/** Rows about leases, which must end neither early nor late when leaders fail or clocks are wrong. */
import type { FaultNode } from '../faults/faultable-cluster.ts';
import { MAX_LATENESS_MS, LeaseAudit, putWith } from './lease-audit.ts';
import { E_MS } from './scenario.ts';
import type { Scenario } from './scenario.ts';
import type { Stage } from './stage.ts';

const HOUR_MS = 3_600_000;
const TTL_MS = 1_500;
const KILLS = 3;
const TOGETHER = 8;
/** The leader is killed this long before the leases end. */
const EPSILON_MS = 150;
/** The clock runs at two thirds of its speed, so a lease lasts one and a half times as long. */
const SLOWER_PERCENT = -33;
const FASTER_PERCENT = 50;
const DRIFT_MS = 6_000;

export const clockDrifts: Scenario = {
  row: 27,
  name: "the leader's clocks run at two thirds, then a follower's one and a half times as fast, monotonic ones too",
  promise: 'no lease ends early; none is later than half its TTL and 2200 ms; no change of leader',
  nodes: 3,
  needs: ['clockDrift'],
  minOperations: 100,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [follower] = stage.some(followers, 1);
    const sinceMs = stage.now;
    for (const [node, percent] of [[leader, SLOWER_PERCENT] as const, [follower, FASTER_PERCENT] as const]) {
      await stage.cluster.clockDrift(node, percent);
      const audit = await LeaseAudit.begin(stage, { holders: 8, lateShare: percent < 0 ? 0.5 : 0 });
      await stage.pass(DRIFT_MS);
      await audit.end(16);
      await stage.cluster.clockDrift(node, 0);
    }
    stage.proveFaults(4);
    stage.measure('leader changes', stage.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

export const leasesAcrossFailover: Scenario = {
  row: 29,
  name: `kill -9 of the leader ${EPSILON_MS} ms before ${TOGETHER} leases end, ${KILLS} times, beside one that is kept alive`,
  promise: 'no lease expires early or more than 2200 ms late; the one that is kept alive keeps its key',
  nodes: 3,
  needs: ['kill9', 'restart'],
  minOperations: 100,
  async play(stage) {
    const db = await stage.cluster.connect({ timeoutMs: 3_000 });
    const kept = await db.lease({ ttlMs: 2 * TTL_MS });
    const keeper = stage.client({ name: 'keeper', timeoutMs: 3_000, sessions: true });
    await keeper.ask({ type: 'write', operation: putWith(kept.id, 'audit/kept') });
    await keeper.close();
    const audit = await LeaseAudit.begin(stage, { holders: 0 });
    for (let kill = 0; kill < KILLS; kill += 1) {
      const leader = await stage.cluster.leader();
      const ends = Array.from({ length: TOGETHER }, () => audit.one(TTL_MS));
      await stage.pass(TTL_MS - EPSILON_MS);
      audit.failover();
      await stage.cluster.kill9(leader);
      await Promise.all(ends);
      await stage.cluster.restart(leader);
    }
    await audit.end(KILLS * TOGETHER);
    stage.proveKills(KILLS);
    if (kept.lost.aborted)
      stage.complain(`the lease that was kept alive is lost: ${String(kept.lost.reason)}`);
    stage.require('keys of the lease that is kept alive', (await db.leases.get(kept.id))?.keyCount ?? 0, {
      atLeast: 1,
    });
    await kept.revoke();
  },
};

export const leasesUnderAll: Scenario = {
  row: 64,
  // Guarantees: LEASE-1
  name: 'leases while leaders are killed, stopped for 1500 ms, and moved by an hour, in turns',
  promise: 'no lease expires early or more than 2200 ms late, plus 1200 ms for each further failover',
  nodes: 3,
  needs: ['kill9', 'restart', 'pause', 'resume', 'clockJump'],
  minOperations: 200,
  async play(stage) {
    const audit = await LeaseAudit.begin(stage, { holders: 12 });
    const { cluster } = stage;
    for (const direction of [1, -1]) {
      const killed = await broken(stage, audit, (leader) => cluster.kill9(leader));
      await cluster.restart(killed);
      await stage.pass(1_500);
      const paused = await broken(stage, audit, (leader) => cluster.pause(leader));
      await stage.pass(1_500);
      await cluster.resume(paused);
      await stage.pass(1_000);
      await cluster.clockJump(await cluster.leader(), direction * HOUR_MS);
      await stage.pass(1_500);
    }
    await audit.end(24);
    stage.proveKills(2);
    stage.provePauses(2);
    stage.proveFaults(2);
  },
};

/** Causes the fault on the leader, and returns that node when another one is the leader. */
async function broken(
  stage: Stage,
  audit: LeaseAudit,
  fault: (leader: FaultNode) => Promise<void>,
): Promise<FaultNode> {
  const leader = await stage.cluster.leader();
  const sinceMs = stage.now;
  audit.failover();
  await fault(leader);
  await stage.ledByAnother(sinceMs, leader);
  return leader;
}

const CROWD = 20_000;
const CROWD_LANES = 256;
const PUTTING_LANES = 16;
/** Enough time to grant all leases on a slow machine. */
const CROWD_LIVES_MS = 30_000;
/** One lease in this many has a key. */
const KEY_EVERY = 10;

export const leasesTogether: Scenario = {
  row: 65,
  name: `${CROWD} leases, each tenth with a key, that end in the same moment`,
  promise: 'no write waits longer than 600 ms, and all expire within 2200 ms',
  nodes: 3,
  needs: [],
  minOperations: 100,
  watched: false,
  async play(stage) {
    const db = await stage.cluster.connect({ timeoutMs: 5_000 });
    const endMs = stage.now + CROWD_LIVES_MS;
    let begun = 0;
    const leases: bigint[] = [];
    const granting = async (): Promise<void> => {
      while (begun < CROWD) {
        begun += 1;
        leases.push((await db.leases.grant({ ttlMs: Math.max(100, Math.round(endMs - stage.now)) })).id);
      }
    };
    await Promise.all(Array.from({ length: CROWD_LANES }, granting));
    const withKeys = leases.filter((_, place) => place % KEY_EVERY === 0);
    const putting = async (_: unknown, lane: number): Promise<void> => {
      const client = stage.client({ name: `crowd-${lane}`, timeoutMs: 5_000, sessions: true });
      for (let lease = withKeys.pop(); lease !== undefined; lease = withKeys.pop())
        await client.ask({ type: 'write', operation: putWith(lease, `crowd/${lease}`) });
      await client.close();
    };
    await Promise.all(Array.from({ length: PUTTING_LANES }, putting));
    const grantedMs = stage.now;
    stage.prove('all were granted before the first could end', () => grantedMs < endMs);
    stage.require('keys before', await keysOfCrowd(db), { atLeast: CROWD / KEY_EVERY });
    const sinceMs = endMs - 100;
    await stage.pass(endMs - stage.now);
    while (await someLease(db)) await stage.pass(20);
    stage.measureMs('all leases expired after', stage.now - endMs, { atMost: MAX_LATENESS_MS });
    stage.measureMs('longest time without a write', stage.gapSince(sinceMs), { atMost: E_MS });
    stage.require('keys after', await keysOfCrowd(db), { atMost: 0 });
  },
};

type Database = Awaited<ReturnType<Stage['cluster']['connect']>>;

async function someLease(db: Database): Promise<boolean> {
  for await (const lease of db.leases.list()) return lease.id !== 0n;
  return false;
}

async function keysOfCrowd(db: Database): Promise<number> {
  let count = 0;
  for await (const entry of db.scan({ prefix: 'crowd/' }, { keysOnly: true }))
    count += entry.key === '' ? 0 : 1;
  return count;
}
