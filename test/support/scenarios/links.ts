/** Rows 21 to 25: links that work badly. */
import type { FaultNode, Link } from '../faults/faultable-cluster.ts';
import { link } from '../faults/faultable-cluster.ts';
import { E_MS } from './scenario.ts';
import type { Scenario } from './scenario.ts';
import type { Stage } from './stage.ts';

const SECOND_MS = 1_000;
const REPLAYS = 6;
const CUTS = 10;
const LOSSY_SECONDS = 6;
/**
 * Ten heartbeats without a response (src/transport/peers/link-tuning.ts), and the same time again until the status shows it.
 */
const SILENCE_MS = 1_000;

export const flapping: Scenario = {
  row: 21,
  name: 'the link between leader and one follower flaps, 700 ms down and 700 ms up',
  promise: 'at least 90 % of the seconds have acknowledged writes',
  nodes: 3,
  needs: ['flap'],
  minOperations: 120,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [follower] = stage.some(followers, 1);
    const sinceMs = stage.now;
    await stage.cluster.flap(link(leader, follower), { downMs: 700, upMs: 700 });
    stage.proveApart([leader], [follower]);
    await stage.pass(7 * SECOND_MS);
    stage.measurePercent('seconds with acknowledged writes', stage.servedSeconds(sinceMs), { atLeast: 90 });
  },
};

export const lossy: Scenario = {
  row: 22,
  name: 'all links lose 20 % of their packets',
  promise: 'no write is lost and no read is stale; at least 20 % of the throughput; at most one election',
  nodes: 3,
  needs: ['lose'],
  minOperations: 60,
  async play(stage) {
    const usual = await throughput(stage);
    const sinceMs = stage.now;
    for (const each of linksAmong(stage.cluster.nodes)) await stage.cluster.lose(each, 20);
    stage.proveSlowed();
    const lossyRate = await throughput(stage);
    stage.measurePercent('throughput', (lossyRate / usual) * 100, { atLeast: 20 });
    stage.measure('leader changes', stage.trace.termsLedAfter(sinceMs), { atMost: 1 });
    await stage.cluster.heal();
    stage.measureMs('every node served after the repair in', await stage.allServedAfter(stage.now), {
      atMost: 2 * E_MS,
    });
  },
};

export const slow: Scenario = {
  row: 23,
  name: 'a round trip of 200 ± 100 ms',
  promise:
    'no write is lost and no read is stale; a write takes at most a few round trips; no election after the first seconds',
  nodes: 3,
  needs: ['delay'],
  minOperations: 30,
  async play(stage) {
    for (const each of linksAmong(stage.cluster.nodes)) await stage.cluster.delay(each, 100, 50);
    stage.proveSlowed();
    await stage.pass(SECOND_MS);
    const sinceMs = stage.now;
    await stage.pass(3 * SECOND_MS);
    stage.measureMs('median write', stage.medianWriteMs(sinceMs), { atMost: 1_000 });
    stage.measure('leader changes once settled', stage.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

export const narrow: Scenario = {
  row: 23,
  name: '1 Mbit/s on all links',
  promise: 'no write is lost and no read is stale; writes continue without an election',
  nodes: 3,
  needs: ['throttle'],
  // Enough bytes to make the links the bottleneck.
  load: { valueBytes: 8_000 },
  minOperations: 60,
  async play(stage) {
    const sinceMs = stage.now;
    for (const each of linksAmong(stage.cluster.nodes)) await stage.cluster.throttle(each, 125_000);
    stage.proveSlowed();
    await stage.pass(3 * SECOND_MS);
    stage.measure('leader changes', stage.trace.termsLedAfter(sinceMs), { atMost: 0 });
    stage.measureMs('median write', stage.medianWriteMs(sinceMs), { atMost: 250 });
  },
};

export const late: Scenario = {
  row: 24,
  name: `frames of ${REPLAYS} given-up connections arrive late, after their successors`,
  promise: 'nothing is applied twice or out of order, and late responses are ignored',
  nodes: 3,
  needs: ['isolate'],
  minOperations: 80,
  async play(stage) {
    const { nodes } = stage.cluster;
    for (let replay = 0; replay < REPLAYS; replay += 1) {
      const [victim] = stage.some(nodes.slice(replay % nodes.length), 1);
      const others = nodes.filter((node) => node !== victim);
      await stage.cluster.isolate(victim);
      stage.proveApart([victim], others);
      // Longer than a silent link is kept. Both sides have closed the connection when its delayed data arrives.
      await stage.pass(SILENCE_MS - 100);
      await stage.cluster.heal();
      await stage.pass(SILENCE_MS - 200);
    }
    stage.measureMs('every node served after the repair in', await stage.allServedAfter(stage.now), {
      atMost: 2 * E_MS,
    });
  },
};

export const cutMidFrame: Scenario = {
  row: 25,
  name: `connections reset inside a frame, ${CUTS} times`,
  promise: 'nothing is applied partially, and each link is connected again within 600 ms',
  nodes: 3,
  needs: ['throttle', 'cut'],
  minOperations: 60,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [follower] = stage.some(followers, 1);
    const broken = link(leader, follower);
    // So slow that the link is always in the middle of a message when it is cut.
    await stage.cluster.throttle(broken, 8_000);
    for (let cut = 0; cut < CUTS; cut += 1) {
      await stage.pass(250);
      await stage.cluster.cut(broken);
    }
    stage.prove(`${CUTS} connections were cut`, (before, after) => cuts(after) - cuts(before) >= CUTS);
    await stage.cluster.heal();
    stage.measureMs('linked again after', await stage.untilLinked(leader, follower, true), { atMost: E_MS });
    await stage.pass(500);
  },
};

export const halfOpen: Scenario = {
  row: 25,
  name: 'a half-open connection between leader and follower',
  promise:
    'both nodes close it after ten to twelve heartbeats, and are connected again within 600 ms of the repair',
  nodes: 3,
  needs: ['halfOpen'],
  minOperations: 60,
  async play(stage) {
    const { leader, followers } = await stage.roles();
    const [follower] = stage.some(followers, 1);
    await stage.cluster.halfOpen(link(leader, follower));
    stage.proveApart([leader], [follower]);
    stage.measureMs(
      'the leader closed the connection after',
      await stage.untilLinked(leader, follower, false),
      {
        atMost: SILENCE_MS,
      },
    );
    await stage.pass(SECOND_MS);
    await stage.cluster.heal();
    stage.measureMs('linked again after', await stage.untilLinked(leader, follower, true), { atMost: E_MS });
    await stage.pass(500);
  },
};

function linksAmong(nodes: readonly FaultNode[]): readonly Link[] {
  return nodes.flatMap((one, place) => nodes.slice(place + 1).map((other) => link(one, other)));
}

/**
 * Responses per second. TCP retransmits after 200 ms, 400 ms and 800 ms, so one unlucky packet can take most of two
 * seconds.
 */
async function throughput(stage: Stage): Promise<number> {
  const fromMs = stage.now;
  await stage.pass(LOSSY_SECONDS * SECOND_MS);
  return stage.answeredWithin(fromMs, stage.now) / LOSSY_SECONDS;
}

function cuts(proof: { readonly links: readonly { readonly cuts: number }[] }): number {
  return proof.links.reduce((sum, each) => sum + each.cuts, 0);
}
