/** Rows 26 to 35: faults of a process's clock and disk. */
import { waitFor } from '../../support/harness/wait-for.ts';
import { LeaseAudit } from './lease-audit.ts';
import type { Recorded } from './recorder.ts';
import { isAcknowledgedWrite } from './recorder.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';

const HOUR_MS = 3_600_000;
const STROBES = 20;
/** src/cli/terminal/exit-codes.ts */
const EXIT_UNHEALTHY = 7;

export const clocksJump: Scenario = {
  row: 26,
  // Guarantees: ENV-33
  name: "every 100 ms, one node's wall clock jumps an hour forward or back",
  guarantee: 'leases expire on time; writes stall for at most 600 ms; no leader change',
  nodes: 3,
  needs: ['clockJump'],
  minOperations: 60,
  async run(context) {
    const { nodes } = context.cluster;
    const sinceMs = context.now;
    const audit = await LeaseAudit.begin(context, { holders: 6 });
    for (let strobe = 0; strobe < STROBES; strobe += 1) {
      const [node] = context.take(nodes.slice(strobe % nodes.length), 1);
      // Changes the clock of each node in turn: an hour ahead, back, an hour behind, back.
      const round = Math.floor(strobe / nodes.length) % 4;
      await context.cluster.clockJump(node, round === 0 || round === 3 ? HOUR_MS : -HOUR_MS);
      await context.sleep(100);
    }
    context.proveFaults(STROBES);
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: E_MS });
    await audit.end(6);
  },
};

export const suspended: Scenario = {
  row: 28,
  name: 'suspend and resume: the leader is paused for 2000 ms, and its wall clock jumps an hour forward',
  guarantee: 'writes resume within 1800 ms; leases expire on time',
  nodes: 3,
  needs: ['pause', 'resume', 'clockJump'],
  minOperations: 60,
  async run(context) {
    const { leader } = await context.roles();
    const audit = await LeaseAudit.begin(context, { holders: 6 });
    await context.sleep(500);
    const sinceMs = context.now;
    audit.failover();
    await context.cluster.pause(leader);
    await context.cluster.clockJump(leader, HOUR_MS);
    context.provePauses(1);
    context.proveFaults(1);
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 3 * E_MS });
    await context.sleep(2_000 - (context.now - sinceMs));
    await context.cluster.resume(leader);
    await context.sleep(1_000);
    await audit.end(6);
  },
};

const MIB = 1_024 * 1_024;

export const disksFill: Scenario = {
  row: 31,
  name: "the leader's disk becomes nearly full; then all disks do; then space is freed",
  guarantee:
    'the leader transfers leadership to a node with free space. While all disks are nearly full, puts fail with NO_SPACE but deletes succeed. Puts succeed again within 10000 ms after space is freed',
  nodes: 3,
  needs: ['fillDisk'],
  minOperations: 60,
  args: ['--disk-reserve-bytes', String(128 * MIB)],
  async run(context) {
    const { leader, followers } = await context.roles();
    const sinceMs = context.now;
    await context.cluster.fillDisk(leader, 64 * MIB);
    context.measureMs(
      'time until a new leader is elected',
      await context.timeToOtherLeader(sinceMs, leader),
      {
        atMost: 4_000,
      },
    );
    await context.sleep(500);
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: E_MS });

    for (const node of followers) await context.cluster.fillDisk(node, 64 * MIB);
    context.proveFaults(3);
    await waitFor('puts are rejected', () => context.recorded.find(({ code }) => code === 'NO_SPACE'));
    const fullMs = context.now;
    await context.sleep(3_000);
    const written = context.recorded.filter(
      (each) => each.operation.callMs >= fullMs && isAcknowledgedWrite(each),
    );
    context.require('puts acknowledged while disk space is low', written.filter(isPut).length, { atMost: 0 });
    context.require('other writes acknowledged while disk space is low', written.length, { atLeast: 1 });

    await context.cluster.heal();
    const freedMs = context.now;
    const back = await waitFor('puts are acknowledged', () =>
      context.recorded.find(
        (each) => each.operation.callMs >= freedMs && isAcknowledgedWrite(each) && isPut(each),
      ),
    );
    context.measureMs('puts acknowledged again after', back.operation.returnMs - freedMs, { atMost: 10_000 });
    await context.sleep(500);
  },
};

function isPut({ operation }: Recorded): boolean {
  return operation.type === 'write' && operation.operation.type === 'put';
}

export const syncFails: Scenario = {
  row: 32,
  name: 'fsync fails with EIO on the leader',
  guarantee: `the leader exits with code ${EXIT_UNHEALTHY} (unhealthy); writes resume within 1800 ms`,
  nodes: 3,
  needs: ['failSync', 'restart'],
  minOperations: 60,
  async run(context) {
    const { leader } = await context.roles();
    const sinceMs = context.now;
    await context.cluster.failSync(leader);
    await context.untilDown(leader);
    context.proveFaults(1);
    context.prove(`${leader.id} exited with code ${EXIT_UNHEALTHY}`, (_, { nodes }) =>
      nodes.some(({ id, exitCode }) => id === leader.id && exitCode === EXIT_UNHEALTHY),
    );
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 3 * E_MS });
    await context.sleep(1_500);
  },
};

export const syncStalls: Scenario = {
  row: 33,
  name: 'every fsync on the leader is delayed by 3000 ms',
  guarantee: 'a new leader accepts writes within 2400 ms',
  nodes: 3,
  needs: ['stallSync'],
  minOperations: 40,
  async run(context) {
    const { leader } = await context.roles();
    const sinceMs = context.now;
    await context.cluster.stallSync(leader, 3_000);
    context.proveFaults(1);
    // A leader waits three election timeouts for its disk, and then the others need an election.
    context.measureMs(
      'time until a new leader is elected',
      await context.timeToOtherLeader(sinceMs, leader),
      {
        atMost: 4 * E_MS,
      },
    );
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 4 * E_MS });
    await context.sleep(3_000);
    await context.cluster.heal();
    await context.sleep(1_000);
  },
};

export const slowFollower: Scenario = {
  row: 34,
  name: 'every fsync on one follower is delayed by 100 ms',
  guarantee: 'p99 write latency rises by at most 50 %; no leader change',
  nodes: 3,
  needs: ['stallSync'],
  minOperations: 100,
  async run(context) {
    const [follower] = context.take((await context.roles()).followers, 1);
    const healthyMs = context.now;
    await context.sleep(4_000);
    const sinceMs = context.now;
    await context.cluster.stallSync(follower, 100);
    context.proveFaults(1);
    await context.sleep(4_000);
    const before = slowestWrites(context.recorded, healthyMs, sinceMs);
    const meanwhile = slowestWrites(context.recorded, sinceMs, context.now);
    context.measureMs('99th percentile of writes before the fault', before);
    context.measureMs('99th percentile of writes during the fault', meanwhile, { atMost: 1.5 * before });
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

/** The 99th percentile of the acknowledged writes, without those of clients that use only one node. */
function slowestWrites(recorded: readonly Recorded[], fromMs: number, toMs: number): number {
  const tookMs = recorded
    .filter((each) => each.pinnedTo === null && isAcknowledgedWrite(each))
    .filter(({ operation }) => operation.callMs >= fromMs && operation.callMs < toMs)
    .map(({ operation }) => operation.returnMs - operation.callMs)
    .toSorted((a, b) => a - b);
  return tookMs[Math.floor(tookMs.length * 0.99)] ?? Number.POSITIVE_INFINITY;
}

export const powerCutAll: Scenario = {
  row: 35,
  name: 'power loss on all nodes discards all unsynced data',
  guarantee: 'no acknowledged write is lost; writes resume within 10000 ms',
  nodes: 3,
  needs: ['powerCut', 'restart'],
  minOperations: 40,
  async run(context) {
    const { nodes } = context.cluster;
    await Promise.all(nodes.map((node) => context.cluster.powerCut(node)));
    context.proveFaults(nodes.length);
    const sinceMs = context.now;
    await Promise.all(nodes.map((node) => context.cluster.restart(node)));
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 10_000 });
    await context.untilMoreOperations(60);
  },
};

/**
 * Disks that report successful syncs without doing them. This is not a row of the matrix. It proves that row
 * 35 can fail.
 */
export const powerCutAfterFakeSyncs: Scenario = {
  ...powerCutAll,
  name: 'power loss on all nodes, whose disks ignore fsync',
  guarantee: 'acknowledged writes are lost, and the audit detects the loss',
  needs: ['lieAboutSync', 'powerCut', 'restart'],
  async run(context) {
    const { cluster } = context;
    const { nodes } = cluster;
    for (const node of nodes) await cluster.lieAboutSync(node);
    await context.timeToService(context.now);
    await context.sleep(500);
    await Promise.all(nodes.map((node) => cluster.powerCut(node)));
    context.proveFaults(nodes.length);
    await Promise.all(nodes.map((node) => cluster.restart(node, { ready: false })));
    const repairing = await waitFor(
      'all nodes serve, or a majority has lost acknowledged entries',
      async () => {
        const phases = (await Promise.all(nodes.map((node) => cluster.status(node)))).map(
          ({ phase }) => phase,
        );
        const missing = phases.filter((phase) => phase === 'repairing').length;
        return missing > nodes.length / 2 || phases.every((phase) => phase === 'serving')
          ? missing
          : undefined;
      },
      30_000,
    );
    // If a majority has lost its data, the nodes cannot recover and would wait forever.
    if (repairing > 0) context.addViolation(`${repairing} nodes have lost acknowledged entries`);
  },
};
