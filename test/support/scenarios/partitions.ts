/** Rows 10 to 20: nodes that do not receive each other's messages. */
import type { FaultNode } from '../faults/faultable-cluster.ts';
import { E_MS } from './scenario.ts';
import type { Scenario } from './scenario.ts';
import type { Stage } from './stage.ts';

/** The duration of a partition: long enough for a minority's clients to be rejected and to try again. */
const CUT_MS = 3_000;

export const leaderIsolated: Scenario = {
  row: 10,
  name: 'the leader is cut off from both followers',
  promise:
    'it acknowledges nothing and steps down within 1200 ms; the others serve within 1200 ms, and all nodes within 1200 ms of the repair',
  nodes: 3,
  needs: ['isolate'],
  minOperations: 60,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const sinceMs = stage.now;
    await stage.cluster.isolate(leader);
    const cutMs = stage.now;
    stage.proveApart([leader], followers);
    stage.measureMs('another node led after', await stage.ledByAnother(sinceMs, leader), {
      atMost: 2 * E_MS,
    });
    stage.measureMs('writes resumed after', await stage.servedAfter(sinceMs), { atMost: 2 * E_MS });
    stage.measureMs('the old leader stepped down after', await stage.steppedDown(sinceMs, leader), {
      atMost: 2 * E_MS,
    });
    await minorityRejects(stage, [leader], cutMs);
    await healed(stage);
  },
};

export const leaderInMinority: Scenario = {
  row: 11,
  // Guarantees: PARTITION-2
  name: 'the leader in a minority of two of five',
  promise:
    'the minority rejects reads and writes in time and never hangs; the majority serves within 1200 ms',
  nodes: 5,
  needs: ['partition'],
  minOperations: 60,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [companion, ...majority] = stage.some(followers, 4);
    const minority = [leader, companion];
    const sinceMs = stage.now;
    await stage.cluster.partition(minority, majority);
    const cutMs = stage.now;
    stage.proveApart(minority, majority);
    stage.measureMs('writes resumed after', await stage.servedAfter(sinceMs), { atMost: 2 * E_MS });
    await minorityRejects(stage, minority, cutMs);
    await healed(stage);
  },
};

export const noMajority: Scenario = {
  row: 12,
  name: 'five nodes are split into groups of two, two and one',
  promise: 'no acknowledgements; service within 1200 ms of the repair',
  nodes: 5,
  needs: ['partition'],
  minOperations: 40,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [b, c, d, e] = stage.some(followers, 4);
    await stage.cluster.partition([leader, b], [c, d], [e]);
    const cutMs = stage.now;
    stage.proveApart([leader, b], [c, d, e]);
    await minorityRejects(stage, stage.cluster.nodes, cutMs);
    await healed(stage);
  },
};

export const leaderInboundBlocked: Scenario = {
  row: 13,
  name: 'the leader can send, but receives nothing',
  promise: 'it steps down within 1200 ms, and writes resume within 1800 ms',
  nodes: 3,
  needs: ['oneWay'],
  minOperations: 60,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const sinceMs = stage.now;
    for (const follower of followers) await stage.cluster.oneWay(leader, follower);
    const cutMs = stage.now;
    stage.proveStopped(followers, [leader]);
    stage.measureMs('the old leader stepped down after', await stage.steppedDown(sinceMs, leader), {
      atMost: 2 * E_MS,
    });
    stage.measureMs('writes resumed after', await stage.servedAfter(sinceMs), { atMost: 3 * E_MS });
    await minorityRejects(stage, [leader], cutMs);
    await healed(stage);
  },
};

export const leaderOutboundBlocked: Scenario = {
  row: 14,
  name: 'the leader can receive, but all that it sends is lost',
  promise: 'another leads within 1800 ms, and the two never serve at once',
  nodes: 3,
  needs: ['oneWay'],
  minOperations: 60,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const sinceMs = stage.now;
    for (const follower of followers) await stage.cluster.oneWay(follower, leader);
    const cutMs = stage.now;
    stage.proveStopped([leader], followers);
    stage.measureMs('another node led after', await stage.ledByAnother(sinceMs, leader), {
      atMost: 3 * E_MS,
    });
    stage.measureMs('writes resumed after', await stage.servedAfter(sinceMs), { atMost: 3 * E_MS });
    await minorityRejects(stage, [leader], cutMs);
    await healed(stage);
  },
};

export const bridged: Scenario = {
  row: 15,
  name: 'two halves joined by one node',
  promise: 'one stable leader: at most one change, and writes continue within 3000 ms',
  nodes: 5,
  needs: ['bridge'],
  minOperations: 60,
  async play(stage) {
    const { followers } = await stage.roles();
    const [bridge] = stage.some(followers, 1);
    const [a, b, c, d] = stage.some(
      stage.cluster.nodes.filter((node) => node !== bridge),
      4,
    );
    const sinceMs = stage.now;
    await stage.cluster.bridge(bridge);
    stage.proveApart([a, b], [c, d]);
    await stable(stage, sinceMs, { servedWithinMs: 5 * E_MS, maxChanges: 1 });
    await healed(stage);
  },
};

export const inRing: Scenario = {
  row: 16,
  name: 'each of five nodes reaches only its two neighbors in a ring',
  promise: 'writes resume within 3000 ms, and then the leader stays',
  nodes: 5,
  needs: ['ring'],
  minOperations: 60,
  async play(stage) {
    const [a, b, c, d, e] = stage.some(stage.cluster.nodes, 5);
    const sinceMs = stage.now;
    await stage.cluster.ring();
    stage.proveApart([a], [c, d]);
    stage.proveApart([b], [d, e]);
    await stable(stage, sinceMs, { servedWithinMs: 5 * E_MS, maxChanges: 2 });
    await healed(stage);
  },
};

/** The quorum loss of Ng, Haridi and Carbone, "Omni-Paxos", §2. */
export const quorumLost: Scenario = {
  row: 17,
  name: 'all links fail except those of one follower',
  promise: 'that follower leads and serves within 2400 ms',
  nodes: 5,
  needs: ['partition'],
  minOperations: 60,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [a, ...rest] = stage.some(followers, 4);
    const sinceMs = stage.now;
    await stage.cluster.partition(...[leader, ...rest].map((node) => [a, node]));
    stage.proveApart([leader], rest);
    stage.measureMs('that follower led after', await stage.ledBy(sinceMs, a), { atMost: 4 * E_MS });
    await stable(stage, sinceMs, { servedWithinMs: 4 * E_MS, maxChanges: 2 });
    await healed(stage);
  },
};

/** The constrained election of the same paper. */
export const constrainedElection: Scenario = {
  row: 18,
  name: 'the leader is cut off, and the others reach only one follower, whose log is behind',
  promise: 'that follower fetches the missing entries, and leads and serves within 2400 ms',
  nodes: 5,
  needs: ['partition'],
  minOperations: 60,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [a, ...rest] = stage.some(followers, 4);
    await stage.cluster.partition([leader, ...rest], [a]);
    stage.proveApart([a], [leader]);
    // The others continue without A.
    await stage.servedAfter(stage.now);
    await stage.pass(500);
    const sinceMs = stage.now;
    await stage.cluster.partition(...rest.map((node) => [a, node]));
    stage.proveApart([leader], rest);
    stage.measureMs('that follower led after', await stage.ledBy(sinceMs, a), { atMost: 4 * E_MS });
    await stable(stage, sinceMs, { servedWithinMs: 4 * E_MS, maxChanges: 2 });
    await healed(stage);
  },
};

export const chained: Scenario = {
  row: 19,
  name: 'the link between the leader and one of two followers is cut',
  promise: 'at most one change of leader, and writes continue',
  nodes: 3,
  needs: ['chain'],
  minOperations: 60,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [a, c] = stage.some(followers, 2);
    const sinceMs = stage.now;
    await stage.cluster.chain(leader, a, c);
    stage.proveApart([leader], [c]);
    await stable(stage, sinceMs, { servedWithinMs: 2 * E_MS, maxChanges: 1 });
    await healed(stage);
  },
};

export const rejoined: Scenario = {
  row: 20,
  name: 'a follower back after a long isolation',
  promise: 'no change of leader',
  nodes: 3,
  needs: ['isolate'],
  minOperations: 80,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [follower] = stage.some(followers, 1);
    const sinceMs = stage.now;
    await stage.cluster.isolate(follower);
    stage.proveApart([follower], [leader]);
    await stage.pass(CUT_MS);
    await stage.cluster.heal();
    await stage.pass(2 * E_MS);
    stage.measure('leader changes', stage.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

/** When the partition has had time to take effect, requests to the disconnected nodes are rejected. */
/** From the last change of the links on. Before that, a node may still have been connected with a majority. */
async function minorityRejects(stage: Stage, nodes: readonly FaultNode[], cutMs: number): Promise<void> {
  await stage.pass(CUT_MS - (stage.now - cutMs));
  await stage.requireRejections(nodes, cutMs, stage.now);
}

/** After the network is repaired, the clients of every node must be served within two election timeouts. */
async function healed(stage: Stage): Promise<void> {
  const sinceMs = stage.now;
  await stage.cluster.heal();
  stage.measureMs('every node served after the repair in', await stage.allServedAfter(sinceMs), {
    atMost: 2 * E_MS,
  });
  await stage.pass(2 * E_MS);
}

interface Stability {
  readonly servedWithinMs: number;
  readonly maxChanges: number;
}

/** Service must resume in time, and then the leader must not change until the end of the partition. */
async function stable(
  stage: Stage,
  sinceMs: number,
  { servedWithinMs, maxChanges }: Stability,
): Promise<void> {
  stage.measureMs('writes resumed after', await stage.servedAfter(sinceMs), { atMost: servedWithinMs });
  const settledMs = stage.now + E_MS;
  await stage.pass(E_MS + CUT_MS);
  stage.measure('leader changes', stage.trace.termsLedAfter(sinceMs), { atMost: maxChanges });
  stage.measure('leader changes after writes resumed', stage.trace.termsLedAfter(settledMs), { atMost: 0 });
  stage.measureMs('longest time without a write after writes resumed', stage.gapSince(settledMs), {
    atMost: 2 * E_MS,
  });
}
