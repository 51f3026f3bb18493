/** Rows 21 to 25: links that work badly. */
import type { FaultNode, Link } from '../../support/faults/faultable-cluster.ts';
import { link } from '../../support/faults/faultable-cluster.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

const SECOND_MS = 1_000;
const REPLAYS = 6;
const CUTS = 10;
const LOSSY_SECONDS = 6;
/**
 * Ten heartbeats without a response (src/transport/peers/link-tuning.ts), and the same time again until the
 * status shows it.
 */
const SILENCE_MS = 1_000;

export const flapping: Scenario = {
  row: 21,
  name: 'the link between the leader and one follower flaps: 700 ms down, 700 ms up',
  guarantee: 'writes succeed in at least 90 % of all one-second intervals',
  nodes: 3,
  needs: ['flap'],
  minOperations: 120,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [follower] = context.take(followers, 1);
    const sinceMs = context.now;
    await context.cluster.flap(link(leader, follower), { downMs: 700, upMs: 700 });
    context.provePartitioned([leader], [follower]);
    await context.sleep(7 * SECOND_MS);
    context.measurePercent('seconds with acknowledged writes', context.servedSeconds(sinceMs), {
      atLeast: 90,
    });
  },
};

export const lossy: Scenario = {
  row: 22,
  name: '20 % packet loss between all nodes',
  guarantee: 'throughput stays at 20 % of normal or more; at most one leader change',
  nodes: 3,
  needs: ['lose'],
  minOperations: 60,
  async run(context) {
    const usual = await throughput(context);
    const sinceMs = context.now;
    for (const each of linksAmong(context.cluster.nodes)) await context.cluster.lose(each, 20);
    context.proveSlowed();
    const lossyRate = await throughput(context);
    context.measurePercent('throughput', (lossyRate / usual) * 100, { atLeast: 20 });
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 1 });
    await context.cluster.heal();
    context.measureMs(
      'time from healing until every node serves',
      await context.timeToServiceOnAll(context.now),
      {
        atMost: 2 * E_MS,
      },
    );
  },
};

export const slow: Scenario = {
  row: 23,
  name: 'round-trip time of 200 ± 100 ms between all nodes',
  guarantee: 'after the first second, median write latency is at most 1000 ms, with no leader change',
  nodes: 3,
  needs: ['delay'],
  minOperations: 30,
  async run(context) {
    for (const each of linksAmong(context.cluster.nodes)) await context.cluster.delay(each, 100, 50);
    context.proveSlowed();
    await context.sleep(SECOND_MS);
    const sinceMs = context.now;
    await context.sleep(3 * SECOND_MS);
    context.measureMs('median write latency', context.medianWriteMs(sinceMs), { atMost: 1_000 });
    context.measure('leader changes once settled', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

export const narrow: Scenario = {
  row: 23,
  name: 'bandwidth of 1 Mbit/s between all nodes, with 8 kB values',
  guarantee: 'median write latency is at most 250 ms; no leader change',
  nodes: 3,
  needs: ['throttle'],
  // Enough bytes to make the links the bottleneck.
  load: { valueBytes: 8_000 },
  minOperations: 60,
  async run(context) {
    const sinceMs = context.now;
    for (const each of linksAmong(context.cluster.nodes)) await context.cluster.throttle(each, 125_000);
    context.proveSlowed();
    await context.sleep(3 * SECOND_MS);
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
    context.measureMs('median write latency', context.medianWriteMs(sinceMs), { atMost: 250 });
  },
};

export const late: Scenario = {
  row: 24,
  name: `the peer messages of one node are held back until its connections time out, and are then released, ${REPLAYS} times`,
  guarantee: 'no write is applied twice or out of order',
  nodes: 3,
  needs: ['isolate'],
  minOperations: 80,
  async run(context) {
    const { nodes } = context.cluster;
    for (let replay = 0; replay < REPLAYS; replay += 1) {
      const [victim] = context.take(nodes.slice(replay % nodes.length), 1);
      const others = nodes.filter((node) => node !== victim);
      await context.cluster.isolate(victim);
      context.provePartitioned([victim], others);
      // Longer than a silent link is kept. Both sides have closed the connection when its delayed data
      // arrives.
      await context.sleep(SILENCE_MS - 100);
      await context.cluster.heal();
      await context.sleep(SILENCE_MS - 200);
    }
    context.measureMs(
      'time from healing until every node serves',
      await context.timeToServiceOnAll(context.now),
      {
        atMost: 2 * E_MS,
      },
    );
  },
};

export const cutMidFrame: Scenario = {
  row: 25,
  name: `a connection between the leader and a follower is reset mid-message, ${CUTS} times`,
  guarantee: 'no partial message is applied; the nodes reconnect within 600 ms of the last reset',
  nodes: 3,
  needs: ['throttle', 'cut'],
  minOperations: 60,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [follower] = context.take(followers, 1);
    const broken = link(leader, follower);
    // So slow that the link is always in the middle of a message when it is cut.
    await context.cluster.throttle(broken, 8_000);
    for (let cut = 0; cut < CUTS; cut += 1) {
      await context.sleep(250);
      await context.cluster.cut(broken);
    }
    context.prove(`${CUTS} connections were reset`, (before, after) => cuts(after) - cuts(before) >= CUTS);
    await context.cluster.heal();
    context.measureMs('time until the nodes reconnect', await context.untilLinked(leader, follower, true), {
      atMost: E_MS,
    });
    await context.sleep(500);
  },
};

export const halfOpen: Scenario = {
  row: 25,
  name: 'a half-open connection between the leader and a follower silently drops all data',
  guarantee: `the leader closes the connection within ${SILENCE_MS} ms; the nodes reconnect within 600 ms after the link heals`,
  nodes: 3,
  needs: ['halfOpen'],
  minOperations: 60,
  async run(context) {
    const { leader, followers } = await context.roles();
    const [follower] = context.take(followers, 1);
    await context.cluster.halfOpen(link(leader, follower));
    context.provePartitioned([leader], [follower]);
    context.measureMs(
      'the leader closed the connection after',
      await context.untilLinked(leader, follower, false),
      {
        atMost: SILENCE_MS,
      },
    );
    await context.sleep(SECOND_MS);
    await context.cluster.heal();
    context.measureMs('time until the nodes reconnect', await context.untilLinked(leader, follower, true), {
      atMost: E_MS,
    });
    await context.sleep(500);
  },
};

function linksAmong(nodes: readonly FaultNode[]): readonly Link[] {
  return nodes.flatMap((one, place) => nodes.slice(place + 1).map((other) => link(one, other)));
}

/**
 * Responses per second. TCP retransmits after 200 ms, 400 ms and 800 ms, so one unlucky packet can take most
 * of two seconds.
 */
async function throughput(context: ScenarioContext): Promise<number> {
  const fromMs = context.now;
  await context.sleep(LOSSY_SECONDS * SECOND_MS);
  return context.completedWithin(fromMs, context.now) / LOSSY_SECONDS;
}

function cuts(proof: { readonly links: readonly { readonly cuts: number }[] }): number {
  return proof.links.reduce((sum, each) => sum + each.cuts, 0);
}
