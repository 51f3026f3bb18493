/** Rows 10 to 20: nodes that do not receive each other's messages. */
import type { FaultNode } from '../../support/faults/faultable-cluster.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

/** The duration of a partition: long enough for a minority's clients to be rejected and to try again. */
const PARTITION_MS = 3_000;

export const leaderIsolated: Scenario = {
  row: 10,
  name: 'the leader is partitioned from both followers',
  guarantee: 'the old leader serves no request; within 1200 ms it steps down and a new leader accepts writes',
  nodes: 3,
  needs: ['isolate'],
  minOperations: 60,
  async run(context) {
    const { leader, followers } = await context.roles();
    const sinceMs = context.now;
    await context.cluster.isolate(leader);
    const partitionedMs = context.now;
    context.provePartitioned([leader], followers);
    context.measureMs(
      'time until a new leader is elected',
      await context.timeToOtherLeader(sinceMs, leader),
      {
        atMost: 2 * E_MS,
      },
    );
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 2 * E_MS });
    context.measureMs('the old leader stepped down after', await context.timeToStepDown(sinceMs, leader), {
      atMost: 2 * E_MS,
    });
    await minorityRejects(context, [leader], partitionedMs);
    await healed(context);
  },
};

export const leaderInMinority: Scenario = {
  row: 11,
  // Guarantees: PARTITION-2
  name: 'the leader and one follower are partitioned from the other three',
  guarantee: 'requests to the minority fail by their deadline; the majority accepts writes within 1200 ms',
  nodes: 5,
  needs: ['partition'],
  minOperations: 60,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [companion, ...majority] = context.take(followers, 4);
    const minority = [leader, companion];
    const sinceMs = context.now;
    await context.cluster.partition(minority, majority);
    const partitionedMs = context.now;
    context.provePartitioned(minority, majority);
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 2 * E_MS });
    await minorityRejects(context, minority, partitionedMs);
    await healed(context);
  },
};

export const noMajority: Scenario = {
  row: 12,
  name: 'quorum loss: a partition into groups of two, two and one',
  guarantee: 'all requests fail by their deadline',
  nodes: 5,
  needs: ['partition'],
  minOperations: 40,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [b, c, d, e] = context.take(followers, 4);
    await context.cluster.partition([leader, b], [c, d], [e]);
    const partitionedMs = context.now;
    context.provePartitioned([leader, b], [c, d, e]);
    await minorityRejects(context, context.cluster.nodes, partitionedMs);
    await healed(context);
  },
};

export const leaderInboundBlocked: Scenario = {
  row: 13,
  name: 'one-way partition: the leader can send but not receive',
  guarantee: 'the old leader serves no request and steps down within 1200 ms; writes resume within 1800 ms',
  nodes: 3,
  needs: ['oneWay'],
  minOperations: 60,
  async run(context) {
    const { leader, followers } = await context.roles();
    const sinceMs = context.now;
    for (const follower of followers) await context.cluster.oneWay(leader, follower);
    const partitionedMs = context.now;
    context.proveStopped(followers, [leader]);
    context.measureMs('the old leader stepped down after', await context.timeToStepDown(sinceMs, leader), {
      atMost: 2 * E_MS,
    });
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 3 * E_MS });
    await minorityRejects(context, [leader], partitionedMs);
    await healed(context);
  },
};

export const leaderOutboundBlocked: Scenario = {
  row: 14,
  name: 'one-way partition: the leader can receive but not send',
  guarantee: 'the old leader serves no request; a new leader accepts writes within 1800 ms',
  nodes: 3,
  needs: ['oneWay'],
  minOperations: 60,
  async run(context) {
    const { leader, followers } = await context.roles();
    const sinceMs = context.now;
    for (const follower of followers) await context.cluster.oneWay(follower, leader);
    const partitionedMs = context.now;
    context.proveStopped([leader], followers);
    context.measureMs(
      'time until a new leader is elected',
      await context.timeToOtherLeader(sinceMs, leader),
      {
        atMost: 3 * E_MS,
      },
    );
    context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: 3 * E_MS });
    await minorityRejects(context, [leader], partitionedMs);
    await healed(context);
  },
};

export const bridged: Scenario = {
  row: 15,
  name: 'partial partition: two pairs of nodes, one of which includes the leader, cannot reach each other; the fifth node reaches both pairs',
  guarantee: 'writes resume within 3000 ms; at most one leader change',
  nodes: 5,
  needs: ['bridge'],
  minOperations: 60,
  async run(context) {
    const { followers } = await context.roles();
    const [bridge] = context.take(followers, 1);
    const [a, b, c, d] = context.take(
      context.cluster.nodes.filter((node) => node !== bridge),
      4,
    );
    const sinceMs = context.now;
    await context.cluster.bridge(bridge);
    context.provePartitioned([a, b], [c, d]);
    await stable(context, sinceMs, { servedWithinMs: 5 * E_MS, maxChanges: 1 });
    await healed(context);
  },
};

export const inRing: Scenario = {
  row: 16,
  name: 'partial partition: each node reaches only its two neighbors in a ring',
  guarantee:
    'writes resume within 3000 ms; at most two leader changes, and none later than 600 ms after writes resume',
  nodes: 5,
  needs: ['ring'],
  minOperations: 60,
  async run(context) {
    const [a, b, c, d, e] = context.take(context.cluster.nodes, 5);
    const sinceMs = context.now;
    await context.cluster.ring();
    context.provePartitioned([a], [c, d]);
    context.provePartitioned([b], [d, e]);
    await stable(context, sinceMs, { servedWithinMs: 5 * E_MS, maxChanges: 2 });
    await healed(context);
  },
};

/** The quorum loss of Ng, Haridi and Carbone, "Omni-Paxos", §2. */
export const quorumLost: Scenario = {
  row: 17,
  name: 'partial partition: all links fail except those between one follower and the other four nodes',
  guarantee: 'that follower becomes leader and accepts writes within 2400 ms',
  nodes: 5,
  needs: ['partition'],
  minOperations: 60,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [a, ...rest] = context.take(followers, 4);
    const sinceMs = context.now;
    await context.cluster.partition(...[leader, ...rest].map((node) => [a, node]));
    context.provePartitioned([leader], rest);
    context.measureMs('time until that follower is leader', await context.timeToLeader(sinceMs, a), {
      atMost: 4 * E_MS,
    });
    await stable(context, sinceMs, { servedWithinMs: 4 * E_MS, maxChanges: 2 });
    await healed(context);
  },
};

/** The constrained election of the same paper. */
export const constrainedElection: Scenario = {
  row: 18,
  name: 'partial partition as in row 17, but that follower lacks the newest log entries, and its link to the leader fails too',
  guarantee: 'that follower fetches the missing entries, becomes leader and accepts writes within 2400 ms',
  nodes: 5,
  needs: ['partition'],
  minOperations: 60,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [a, ...rest] = context.take(followers, 4);
    await context.cluster.partition([leader, ...rest], [a]);
    context.provePartitioned([a], [leader]);
    // The others continue without A.
    await context.timeToService(context.now);
    await context.sleep(500);
    const sinceMs = context.now;
    await context.cluster.partition(...rest.map((node) => [a, node]));
    context.provePartitioned([leader], rest);
    context.measureMs('time until that follower is leader', await context.timeToLeader(sinceMs, a), {
      atMost: 4 * E_MS,
    });
    await stable(context, sinceMs, { servedWithinMs: 4 * E_MS, maxChanges: 2 });
    await healed(context);
  },
};

export const chained: Scenario = {
  row: 19,
  name: 'partial partition: only the link between the leader and one follower fails',
  guarantee: 'writes resume within 1200 ms; at most one leader change',
  nodes: 3,
  needs: ['chain'],
  minOperations: 60,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [a, c] = context.take(followers, 2);
    const sinceMs = context.now;
    await context.cluster.chain(leader, a, c);
    context.provePartitioned([leader], [c]);
    await stable(context, sinceMs, { servedWithinMs: 2 * E_MS, maxChanges: 1 });
    await healed(context);
  },
};

export const rejoined: Scenario = {
  row: 20,
  name: `a follower is isolated for ${PARTITION_MS} ms, then reconnects`,
  guarantee: 'no leader change',
  nodes: 3,
  needs: ['isolate'],
  minOperations: 80,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [follower] = context.take(followers, 1);
    const sinceMs = context.now;
    await context.cluster.isolate(follower);
    context.provePartitioned([follower], [leader]);
    await context.sleep(PARTITION_MS);
    await context.cluster.heal();
    await context.sleep(2 * E_MS);
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

/** When the partition has had time to take effect, requests to the disconnected nodes are rejected. */
/**
 * From the last change of the links on. Before that, a node may still have been connected with a majority.
 */
async function minorityRejects(
  context: ScenarioContext,
  nodes: readonly FaultNode[],
  partitionedMs: number,
): Promise<void> {
  await context.sleep(PARTITION_MS - (context.now - partitionedMs));
  await context.requireRejections(nodes, partitionedMs, context.now);
}

/** After the network is repaired, the clients of every node must be served within two election timeouts. */
async function healed(context: ScenarioContext): Promise<void> {
  const sinceMs = context.now;
  await context.cluster.heal();
  context.measureMs('time from healing until every node serves', await context.timeToServiceOnAll(sinceMs), {
    atMost: 2 * E_MS,
  });
  await context.sleep(2 * E_MS);
}

interface Stability {
  readonly servedWithinMs: number;
  readonly maxChanges: number;
}

/** Service must resume in time, and then the leader must not change until the end of the partition. */
async function stable(
  context: ScenarioContext,
  sinceMs: number,
  { servedWithinMs, maxChanges }: Stability,
): Promise<void> {
  context.measureMs('writes resumed after', await context.timeToService(sinceMs), { atMost: servedWithinMs });
  const settledMs = context.now + E_MS;
  await context.sleep(E_MS + PARTITION_MS);
  context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: maxChanges });
  context.measure('leader changes after writes resumed', context.trace.termsLedAfter(settledMs), {
    atMost: 0,
  });
  context.measureMs('longest time without a write after writes resumed', context.gapSince(settledMs), {
    atMost: 2 * E_MS,
  });
}
