/** Rows about leases, which must expire neither early nor late when leaders fail or clocks are wrong. */
import type { FaultNode } from '../../support/faults/faultable-cluster.ts';
import { LeaseAudit, MAX_LATENESS_MS, putWith } from './lease-audit.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

const HOUR_MS = 3_600_000;
const TTL_MS = 1_500;
const KILLS = 3;
const TOGETHER = 8;
/** The leader is killed this long before the leases expire. */
const EPSILON_MS = 150;
/** The clock runs at two thirds of its speed, so a lease lasts one and a half times as long. */
const SLOWER_PERCENT = -33;
const FASTER_PERCENT = 50;
const DRIFT_MS = 6_000;
/**
 * The delay that a grace period adds when leaders restart (docs/reference/limits.md#grace-period): 60 ms for
 * each of up to 25 clients, and 2 s for the reconnect of the client that uses only the restarted node.
 */
const GRACE_DELAY_MS = 25 * 60 + 2_000;
const EXPIRY_GUARANTEE = `no lease expires early, or more than ${MAX_LATENESS_MS + GRACE_DELAY_MS} ms late`;

export const clockDrifts: Scenario = {
  row: 27,
  name: "clock drift: the leader's clocks run 33 % slow; later, a follower's clocks run 50 % fast",
  guarantee:
    'the slow leader may stretch a lease to 1.5 times its TTL; otherwise leases expire on time; no leader change',
  nodes: 3,
  needs: ['clockDrift'],
  minOperations: 100,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [follower] = context.take(followers, 1);
    const sinceMs = context.now;
    for (const [node, percent] of [[leader, SLOWER_PERCENT] as const, [follower, FASTER_PERCENT] as const]) {
      await context.cluster.clockDrift(node, percent);
      const audit = await LeaseAudit.begin(context, { holders: 8, lateShare: percent < 0 ? 0.5 : 0 });
      await context.sleep(DRIFT_MS);
      await audit.end(16);
      await context.cluster.clockDrift(node, 0);
    }
    context.proveFaults(4);
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

export const leasesAcrossFailover: Scenario = {
  row: 29,
  name: `in each of ${KILLS} rounds, the leader is killed ${EPSILON_MS} ms before ${TOGETHER} leases are due to expire, and is then restarted`,
  guarantee: `${EXPIRY_GUARANTEE}; another lease, which its client keeps alive, survives`,
  nodes: 3,
  needs: ['kill9', 'restart'],
  minOperations: 100,
  async run(context) {
    const db = await context.cluster.connect({ timeoutMs: 3_000 });
    const kept = await db.lease({ ttlMs: 2 * TTL_MS });
    const keeper = context.client({ name: 'keeper', timeoutMs: 3_000, sessions: true });
    await keeper.ask({ type: 'write', operation: putWith(kept.id, 'audit/kept') });
    await keeper.close();
    const audit = await LeaseAudit.begin(context, { holders: 0 });
    for (let kill = 0; kill < KILLS; kill += 1) {
      const leader = await context.cluster.leader();
      const ends = Array.from({ length: TOGETHER }, () => audit.one(TTL_MS));
      await context.sleep(TTL_MS - EPSILON_MS);
      audit.failover();
      await context.cluster.kill9(leader);
      await Promise.all(ends);
      await context.cluster.restart(leader);
    }
    await audit.end(KILLS * TOGETHER, MAX_LATENESS_MS + GRACE_DELAY_MS);
    context.proveKills(KILLS);
    if (kept.lost.aborted) {
      context.addViolation(`the lease that was kept alive is lost: ${String(kept.lost.reason)}`);
    }
    context.require('keys of the lease that is kept alive', (await db.leases.get(kept.id))?.keyCount ?? 0, {
      atLeast: 1,
    });
    await kept.revoke();
  },
};

export const leasesUnderAll: Scenario = {
  row: 64,
  // Guarantees: LEASE-1
  name: 'three faults in turn hit whichever node leads: a kill and restart, a pause, and a one-hour wall clock jump; the sequence runs twice',
  guarantee: `${EXPIRY_GUARANTEE}; that limit grows by 1200 ms for each failover after the first that a lease spans`,
  nodes: 3,
  needs: ['kill9', 'restart', 'pause', 'resume', 'clockJump'],
  minOperations: 200,
  async run(context) {
    const audit = await LeaseAudit.begin(context, { holders: 12 });
    const { cluster } = context;
    for (const direction of [1, -1]) {
      const killed = await broken(context, audit, (leader) => cluster.kill9(leader));
      await cluster.restart(killed);
      await context.sleep(1_500);
      const paused = await broken(context, audit, (leader) => cluster.pause(leader));
      await context.sleep(1_500);
      await cluster.resume(paused);
      await context.sleep(1_000);
      await cluster.clockJump(await cluster.leader(), direction * HOUR_MS);
      await context.sleep(1_500);
    }
    await audit.end(24, MAX_LATENESS_MS + GRACE_DELAY_MS);
    context.proveKills(2);
    context.provePauses(2);
    context.proveFaults(2);
  },
};

/** Causes the fault on the leader, and returns that node when another one is the leader. */
async function broken(
  context: ScenarioContext,
  audit: LeaseAudit,
  fault: (leader: FaultNode) => Promise<void>,
): Promise<FaultNode> {
  const leader = await context.cluster.leader();
  const sinceMs = context.now;
  audit.failover();
  await fault(leader);
  await context.timeToOtherLeader(sinceMs, leader);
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
  name: `${CROWD} leases, a tenth of them with a key, expire at once`,
  guarantee: 'all these leases are revoked within 2200 ms; writes stall for at most 600 ms',
  nodes: 3,
  needs: [],
  minOperations: 100,
  watched: false,
  async run(context) {
    const db = await context.cluster.connect({ timeoutMs: 5_000 });
    const endMs = context.now + CROWD_LIVES_MS;
    let begun = 0;
    const leases: bigint[] = [];
    const granting = async (): Promise<void> => {
      while (begun < CROWD) {
        begun += 1;
        leases.push((await db.leases.grant({ ttlMs: Math.max(100, Math.round(endMs - context.now)) })).id);
      }
    };
    await Promise.all(Array.from({ length: CROWD_LANES }, granting));
    const withKeys = leases.filter((_, place) => place % KEY_EVERY === 0);
    const putting = async (_: unknown, lane: number): Promise<void> => {
      const client = context.client({ name: `crowd-${lane}`, timeoutMs: 5_000, sessions: true });
      for (let lease = withKeys.pop(); lease !== undefined; lease = withKeys.pop()) {
        await client.ask({ type: 'write', operation: putWith(lease, `crowd/${lease}`) });
      }
      await client.close();
    };
    await Promise.all(Array.from({ length: PUTTING_LANES }, putting));
    const grantedMs = context.now;
    context.prove('all leases were granted before the first was due', () => grantedMs < endMs);
    context.require('keys before the expiry', await keysOfCrowd(db), { atLeast: CROWD / KEY_EVERY });
    const sinceMs = endMs - 100;
    await context.sleep(endMs - context.now);
    while (await someLease(db)) await context.sleep(20);
    context.measureMs('all leases expired after', context.now - endMs, { atMost: MAX_LATENESS_MS });
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: E_MS });
    context.require('keys after the expiry', await keysOfCrowd(db), { atMost: 0 });
  },
};

type Database = Awaited<ReturnType<ScenarioContext['cluster']['connect']>>;

async function someLease(db: Database): Promise<boolean> {
  for await (const lease of db.leases.list()) return lease.id !== 0n;
  return false;
}

async function keysOfCrowd(db: Database): Promise<number> {
  let count = 0;
  for await (const entry of db.scan({ prefix: 'crowd/' }, { keysOnly: true })) {
    count += entry.key === '' ? 0 : 1;
  }
  return count;
}
