/**
 * Complete nodes that write nothing but a few grants, while one leader after the other fails. Cluster time
 * then passes from leader to leader only in heartbeats and votes.
 */
import { expect, test } from 'vitest';

import { TIME_CHECKPOINT_INTERVAL_MS } from '../../../src/server/loop/leader/expirer.ts';
import { decodeEnvelope } from '../../../src/wire/log/envelope.ts';
import { MAX_LATENESS_MS } from '../../simulator/invariants/service/lease-expiry.ts';
import type { SimulatedNode } from '../../simulator/node/simulated-node.ts';
import { allLinks, link } from '../../support/connectivity.ts';
import { LinkedCluster, TIMING } from './connectivity/linked-cluster.ts';

const LONG_TTL_MS = 20_000;
const STEP_MS = 5;
/** Nodes read their clocks in whole milliseconds. */
const ROUNDING_MS = 2;

interface Lease {
  readonly id: bigint;
  readonly ttlMs: number;
  readonly sentAtMs: number;
}

class QuietCluster extends LinkedCluster {
  #lastId = 0n;

  constructor(seed: number, size: number, timing = TIMING) {
    super(seed, size, { isIdle: true, timing });
  }

  /** Waits for a leader of a term above `term`, and returns it. */
  async elected(term = 0): Promise<SimulatedNode> {
    await this.until(() => (this.leadership?.term ?? 0) > term);
    return this.node(this.leadership?.leader ?? '');
  }

  async until(isDone: () => boolean): Promise<void> {
    const endMs = this.nowMs + 2 * LONG_TTL_MS;
    while (!isDone()) {
      if (this.nowMs > endMs) throw new Error(`it did not come about\n${this.recentTrace}`);
      await this.run(STEP_MS);
    }
  }

  /** Grants a lease, and waits until the leader has applied the grant. */
  async grant(leader: SimulatedNode, ttlMs: number): Promise<Lease> {
    this.#lastId += 1n;
    const lease = { id: this.#lastId, ttlMs, sentAtMs: this.nowMs };
    this.send({ type: 'leaseGrant', id: lease.id, ttlMs });
    await this.until(() => (leader.running?.runtime?.machine.leaseOwner(lease.id) ?? null) !== null);
    return lease;
  }

  /** Returns when the lease's expiry was committed; undefined while it lives. */
  endedAtMs({ id }: Lease): number | undefined {
    return this.committed.find(
      ({ entry }) =>
        entry.kind === 'command' &&
        decodeEnvelope(entry.data).requests.some(
          ({ operation }) =>
            operation.type === 'leaseExpire' && operation.term === entry.term && operation.ids.includes(id),
        ),
    )?.atMs;
  }

  /** Waits for the end of the lease, checks that it was not early, and returns how late it was. */
  async lateMs(lease: Lease): Promise<number> {
    await this.until(() => this.endedAtMs(lease) !== undefined);
    const lateMs = (this.endedAtMs(lease) ?? 0) - lease.sentAtMs - lease.ttlMs;
    expect(lateMs, `a lease never expires early\n${this.recentTrace}`).toBeGreaterThan(-ROUNDING_MS);
    return lateMs;
  }

  connectAll(): void {
    this.setLinks(allLinks(this.ids));
  }
}

/** Ways to lose a leader. Each returns the function that brings the node back. */
const FAULTS: readonly ((
  cluster: QuietCluster,
  leader: SimulatedNode,
) => Promise<() => void> | (() => void))[] = [
  (_, leader) => {
    leader.crash('kill');
    return () => leader.start();
  },
  (_, leader) => {
    leader.crash('power cut');
    return () => leader.start();
  },
  async (cluster, leader) => {
    await cluster.isolateFor([leader.id], 0);
    return () => cluster.connectAll();
  },
  // A follower restarts at the same moment. It remembers nothing, and may win.
  (cluster, leader) => {
    const follower = cluster.nodes.find((node) => node !== leader);
    for (const node of [leader, follower]) node?.crash('kill');
    follower?.start();
    return () => leader.start();
  },
];

// Guarantees: LEASE-3
test.each([
  [1, 3],
  [2, 3],
  [3, 5],
])(
  'through repeated failovers, a lease expires neither early nor later than the failovers and a second (seed %i, %i nodes)',
  async (seed, size) => {
    const cluster = new QuietCluster(seed, size);
    const draws = cluster.random.stream('failovers');
    let leader = await cluster.elected();
    const lease = await cluster.grant(leader, LONG_TTL_MS);
    let failoversMs = 0;
    while (cluster.endedAtMs(lease) === undefined) {
      expect(cluster.nowMs - lease.sentAtMs - failoversMs, 'a lease expires on time').toBeLessThan(
        LONG_TTL_MS + MAX_LATENESS_MS,
      );
      await cluster.run(draws.between(1_000, 2_500));
      leader = await cluster.elected();
      const { term } = leader;
      // A failover begins with the last heartbeat.
      const sinceMs = cluster.nowMs - TIMING.heartbeatMs;
      const bringBack = await draws.pick(FAULTS)(cluster, leader);
      await cluster.elected(term);
      failoversMs += cluster.nowMs - sinceMs;
      bringBack();
    }
    expect((await cluster.lateMs(lease)) - failoversMs).toBeLessThan(MAX_LATENESS_MS);
  },
);

test.each([1, 2, 3])(
  'the time that a deposed leader has counted does not shorten a lease of its successor (seed %i)',
  async (seed) => {
    // With long timeouts, the deposed leader's clock gets seconds ahead of its successor's.
    const timing = { heartbeatMs: 100, minElectionTimeoutMs: 3_000, maxElectionTimeoutMs: 4_000 };
    const cluster = new QuietCluster(seed, 3, timing);
    await cluster.elected();
    await cluster.run(1_000);
    const first = await cluster.elected();
    await cluster.isolateFor([first.id], 0);
    const second = await cluster.elected(first.term);
    const lease = await cluster.grant(second, 8_000);
    await cluster.until(() => !first.isLeader);
    // The third node will need the vote of the first one, which never hears from the second.
    const unwanted = [link(first.id, second.id), link(second.id, first.id)];
    cluster.setLinks(new Set([...allLinks(cluster.ids)].filter((each) => !unwanted.includes(each))));
    await cluster.run(1_000);
    second.crash('kill');
    await cluster.lateMs(lease);
  },
);

// Guarantees: LEASE-3
test('a restart of all nodes adds at most ten seconds to a lease', async () => {
  const cluster = new QuietCluster(1, 3);
  const leader = await cluster.elected();
  const lease = await cluster.grant(leader, LONG_TTL_MS);
  await cluster.run(LONG_TTL_MS - 1_000);
  const sinceMs = cluster.nowMs;
  const { term } = leader;
  for (const node of cluster.nodes) node.crash('power cut');
  for (const node of cluster.nodes) node.start();
  await cluster.elected(term);
  const downMs = cluster.nowMs - sinceMs;
  expect((await cluster.lateMs(lease)) - downMs).toBeLessThan(TIME_CHECKPOINT_INTERVAL_MS);
});

// Guarantees: LEASE-3
test.each([1, 2, 3])(
  'a lease expires on time if a new leader restarts before its no-op has reached a follower (seed %i)',
  async (seed) => {
    const cluster = new QuietCluster(seed, 3);
    const first = await cluster.elected();
    const lease = await cluster.grant(first, LONG_TTL_MS);
    // With this round trip, the no-op is still on its way when the test sees the new leader.
    cluster.setRoundTrip(8 * STEP_MS);
    await cluster.run(TIME_CHECKPOINT_INTERVAL_MS - 1_000);
    const sinceMs = cluster.nowMs - TIMING.heartbeatMs;
    const { term } = first;
    first.crash('kill');
    const second = await cluster.elected(term);
    const secondTerm = second.term;
    await cluster.isolateFor([second.id], 50);
    second.crash('power cut');
    second.start();
    cluster.connectAll();
    expect(await cluster.elected(secondTerm), 'only this node has the no-op').toBe(second);
    const failoversMs = cluster.nowMs - sinceMs;
    expect((await cluster.lateMs(lease)) - failoversMs).toBeLessThan(MAX_LATENESS_MS);
  },
);
