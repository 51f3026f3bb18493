/** Rows 26 to 35: faults of a process's clock and disk. */
import { waitFor } from '../harness/wait-for.mjs';
import { LeaseAudit } from './lease-audit.ts';
import { isAcknowledgedWrite } from './recorder.ts';
import type { Recorded } from './recorder.ts';
import { E_MS } from './scenario.ts';
import type { Scenario } from './scenario.ts';

const HOUR_MS = 3_600_000;
const STROBES = 20;
/** src/cli/terminal/exit-codes.ts */
const EXIT_UNHEALTHY = 7;

export const clocksJump: Scenario = {
  row: 26,
  // Guarantees: ENV-33
  name: 'all wall clocks jump by an hour, forth and back, ten times a second',
  promise:
    'no effect at all: no change of leader, no write waits longer than 600 ms, no lease ends early or late',
  nodes: 3,
  needs: ['clockJump'],
  minOperations: 60,
  async play(stage) {
    const { nodes } = stage.cluster;
    const sinceMs = stage.now;
    const audit = await LeaseAudit.begin(stage, { holders: 6 });
    for (let strobe = 0; strobe < STROBES; strobe += 1) {
      const [node] = stage.some(nodes.slice(strobe % nodes.length), 1);
      // Changes the clock of each node in turn: an hour ahead, back, an hour behind, back.
      const round = Math.floor(strobe / nodes.length) % 4;
      await stage.cluster.clockJump(node, round === 0 || round === 3 ? HOUR_MS : -HOUR_MS);
      await stage.pass(100);
    }
    stage.proveFaults(STROBES);
    stage.measure('leader changes', stage.trace.termsLedAfter(sinceMs), { atMost: 0 });
    stage.measureMs('longest time without a write', stage.gapSince(sinceMs), { atMost: E_MS });
    await audit.end(6);
  },
};

export const suspended: Scenario = {
  row: 28,
  name: 'the machine of the leader is suspended for 2000 ms and wakes an hour later by its wall clock',
  promise: 'no stale read: reads confirm a quorum, and trust no clock; no lease ends early or late',
  nodes: 3,
  needs: ['pause', 'resume', 'clockJump'],
  minOperations: 60,
  async play(stage) {
    const { leader } = await stage.roles();
    const audit = await LeaseAudit.begin(stage, { holders: 6 });
    await stage.pass(500);
    const sinceMs = stage.now;
    audit.failover();
    await stage.cluster.pause(leader);
    await stage.cluster.clockJump(leader, HOUR_MS);
    stage.provePauses(1);
    stage.proveFaults(1);
    stage.measureMs('writes resumed after', await stage.servedAfter(sinceMs), { atMost: 3 * E_MS });
    await stage.pass(2_000 - (stage.now - sinceMs));
    await stage.cluster.resume(leader);
    await stage.pass(1_000);
    await audit.end(6);
  },
};

const MIB = 1_024 * 1_024;

export const disksFill: Scenario = {
  row: 31,
  name: 'the disks of all nodes fill up, one after the other, and then there is space again',
  promise:
    'another leads for a leader that is short; before a disk is full, puts are rejected, deletes go on; puts are back within 10000 ms of space',
  nodes: 3,
  needs: ['fillDisk'],
  minOperations: 60,
  args: ['--disk-reserve-bytes', String(128 * MIB)],
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const sinceMs = stage.now;
    await stage.cluster.fillDisk(leader, 64 * MIB);
    stage.measureMs('another node led after', await stage.ledByAnother(sinceMs, leader), { atMost: 4_000 });
    await stage.pass(500);
    stage.measureMs('longest time without a write', stage.gapSince(sinceMs), { atMost: E_MS });

    for (const node of followers) await stage.cluster.fillDisk(node, 64 * MIB);
    stage.proveFaults(3);
    await waitFor('puts are rejected', () => stage.recorded.find(({ code }) => code === 'NO_SPACE'));
    const fullMs = stage.now;
    await stage.pass(3_000);
    const written = stage.recorded.filter(
      (each) => each.operation.callMs >= fullMs && isAcknowledgedWrite(each),
    );
    stage.require('puts acknowledged meanwhile', written.filter(isPut).length, { atMost: 0 });
    stage.require('other writes', written.length, { atLeast: 1 });

    await stage.cluster.heal();
    const freedMs = stage.now;
    const back = await waitFor('puts are acknowledged', () =>
      stage.recorded.find(
        (each) => each.operation.callMs >= freedMs && isAcknowledgedWrite(each) && isPut(each),
      ),
    );
    stage.measureMs('puts acknowledged again after', back.operation.returnMs - freedMs, { atMost: 10_000 });
    await stage.pass(500);
  },
};

function isPut({ operation }: Recorded): boolean {
  return operation.type === 'write' && operation.operation.type === 'put';
}

export const syncFails: Scenario = {
  row: 32,
  name: "a sync of the leader's disk fails with EIO",
  promise: 'the process ends with its exit code and syncs nothing again; served within 1800 ms',
  nodes: 3,
  needs: ['failSync', 'restart'],
  minOperations: 60,
  async play(stage) {
    const { leader } = await stage.roles();
    const sinceMs = stage.now;
    await stage.cluster.failSync(leader);
    await stage.untilDown(leader);
    stage.proveFaults(1);
    stage.prove(`${leader.id} ended with ${EXIT_UNHEALTHY}`, (_, { nodes }) =>
      nodes.some(({ id, exitCode }) => id === leader.id && exitCode === EXIT_UNHEALTHY),
    );
    stage.measureMs('writes resumed after', await stage.servedAfter(sinceMs), { atMost: 3 * E_MS });
    await stage.pass(1_500);
  },
};

export const syncStalls: Scenario = {
  row: 33,
  name: 'a sync of the leader takes 3000 ms',
  promise: 'no term has two leaders; another node leads and serves within 2400 ms',
  nodes: 3,
  needs: ['stallSync'],
  minOperations: 40,
  async play(stage) {
    const { leader } = await stage.roles();
    const sinceMs = stage.now;
    await stage.cluster.stallSync(leader, 3_000);
    stage.proveFaults(1);
    // A leader waits three election timeouts for its disk, and then the others need an election.
    stage.measureMs('another node led after', await stage.ledByAnother(sinceMs, leader), {
      atMost: 4 * E_MS,
    });
    stage.measureMs('writes resumed after', await stage.servedAfter(sinceMs), { atMost: 4 * E_MS });
    await stage.pass(3_000);
    await stage.cluster.heal();
    await stage.pass(1_000);
  },
};

export const slowFollower: Scenario = {
  row: 34,
  name: 'every sync of one follower takes 100 ms longer',
  promise: 'nobody waits for it: 99 of 100 writes take at most half as long again; no change of leader',
  nodes: 3,
  needs: ['stallSync'],
  minOperations: 100,
  async play(stage) {
    const [follower] = stage.some((await stage.roles()).followers, 1);
    const healthyMs = stage.now;
    await stage.pass(4_000);
    const sinceMs = stage.now;
    await stage.cluster.stallSync(follower, 100);
    stage.proveFaults(1);
    await stage.pass(4_000);
    const before = slowestWrites(stage.recorded, healthyMs, sinceMs);
    const meanwhile = slowestWrites(stage.recorded, sinceMs, stage.now);
    stage.measureMs('99th percentile of writes before the fault', before);
    stage.measureMs('99th percentile of writes during the fault', meanwhile, { atMost: 1.5 * before });
    stage.measure('leader changes', stage.trace.termsLedAfter(sinceMs), { atMost: 0 });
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
  name: 'a power cut of all nodes: whatever was not synced is gone',
  promise: 'no acknowledged write lost',
  nodes: 3,
  needs: ['powerCut', 'restart'],
  minOperations: 40,
  async play(stage) {
    const { nodes } = stage.cluster;
    await Promise.all(nodes.map((node) => stage.cluster.powerCut(node)));
    stage.proveFaults(nodes.length);
    const sinceMs = stage.now;
    await Promise.all(nodes.map((node) => stage.cluster.restart(node)));
    stage.measureMs('writes resumed after', await stage.servedAfter(sinceMs), { atMost: 10_000 });
    await stage.untilMoreOperations(60);
  },
};

/**
 * Disks that report successful syncs without doing them. This is not a row of the matrix. It proves that row 35 can
 * fail.
 */
export const powerCutAfterFakeSyncs: Scenario = {
  ...powerCutAll,
  name: 'the same on disks that only say that they synced',
  promise: 'acknowledged writes are lost, and the audit says so',
  needs: ['lieAboutSync', 'powerCut', 'restart'],
  async play(stage) {
    const { cluster } = stage;
    const { nodes } = cluster;
    for (const node of nodes) await cluster.lieAboutSync(node);
    await stage.servedAfter(stage.now);
    await stage.pass(500);
    await Promise.all(nodes.map((node) => cluster.powerCut(node)));
    stage.proveFaults(nodes.length);
    await Promise.all(nodes.map((node) => cluster.restart(node, { ready: false })));
    const repairing = await waitFor(
      'all nodes serve, or most of them miss what they acknowledged',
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
    if (repairing > 0) stage.complain(`${repairing} nodes miss what they acknowledged`);
  },
};
