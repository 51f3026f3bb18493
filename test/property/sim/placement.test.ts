/** Placements on simulated nodes, where times and numbers of transfers are exact. */
import { expect, test } from 'vitest';

import { parsePlacement } from '../../../src/server/cluster/placement/check-placement.ts';
import { nodeNameOf } from '../../../src/wire/names/member-id.ts';
import type { Observation } from '../../simulator/invariants/model/invariant.ts';
import type { SimulatedNode } from '../../simulator/node/simulated-node.ts';
import { allLinks } from '../../support/connectivity.ts';
import { LinkedCluster } from './connectivity/linked-cluster.ts';

const TIMING = { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 };

/** Each letter of `layout` is the zone of one node. */
class PlacedCluster extends LinkedCluster {
  /** The target of each leadership transfer, by the term in which it began. */
  readonly transfers = new Map<number, string>();
  /** The nodes that have begun a transfer. */
  readonly transferSources = new Set<string>();

  static async start(layout: string, voters: string, leader: string): Promise<PlacedCluster> {
    const cluster = new PlacedCluster(1, layout.length, {
      zones: layout.split(''),
      timing: TIMING,
      isIdle: true,
    });
    await cluster.run(1_000);
    cluster.leaders[0]?.changeMembers({
      type: 'place',
      placement: parsePlacement({ voters, leader, replaceAfterMs: 5_000 }),
    });
    await cluster.run(3_000);
    cluster.setRoundTrip(80);
    cluster.transfers.clear();
    cluster.transferSources.clear();
    return cluster;
  }

  get leaderZone(): string | null {
    return this.leadership === null ? null : (this.node(this.leadership.leader).settings.zone ?? null);
  }

  get voters(): readonly string[] {
    return this.leaders[0]?.running?.runtime?.raft.membership.voters.map(nodeNameOf) ?? expect.unreachable();
  }

  get votingFollower(): SimulatedNode {
    return (
      this.nodes.find(({ id, isLeader }) => !isLeader && this.voters.includes(id)) ?? expect.unreachable()
    );
  }

  override observe(seen: Observation): void {
    super.observe(seen);
    if (seen.type !== 'turned' || seen.status.role !== 'leader' || seen.status.transferTarget === null) {
      return;
    }
    this.transfers.set(seen.status.term, nodeNameOf(seen.status.transferTarget));
    this.transferSources.add(nodeNameOf(seen.node));
  }

  heal(): void {
    this.setLinks(allLinks(this.ids));
  }

  async interrupt(
    node: SimulatedNode,
    fault: 'crashes' | 'stalls' | 'is partitioned',
    forMs: number,
  ): Promise<void> {
    switch (fault) {
      case 'crashes':
        node.crash('kill');
        await this.run(forMs);
        return node.start();
      case 'stalls':
        node.pause(forMs);
        return await this.run(forMs);
      case 'is partitioned':
        await this.isolateFor([node.id], forMs);
        return this.heal();
    }
  }
}

/** Starts three voters, and a spare that has been connected for long enough to get a vote. */
async function startWithSpare(): Promise<PlacedCluster> {
  const cluster = await PlacedCluster.start('aaaa', 'a=3', 'a');
  await cluster.run(10_000);
  return cluster;
}

// Guarantees: MEMBER-9
test('a preferred node that is partitioned for 1 s every 15 s gets the leadership at most 6 times in 10 minutes', {
  tags: ['long'],
}, async () => {
  const cluster = await PlacedCluster.start('abc', 'a=1,b=1,c=1', 'a,b');
  expect(cluster.leaderZone).toBe('a');
  for (let count = 0; count < 40; count += 1) {
    await cluster.isolateFor(['n1'], 1_000);
    cluster.heal();
    await cluster.run(14_000);
  }
  const returns = [...cluster.transfers.values()].filter((target) => target === 'n1').length;
  expect(returns).toBeGreaterThan(0);
  expect(returns).toBeLessThanOrEqual(6);
});

test('when the first zone is partitioned, the second leads and offers it nothing, until 10 s after its return', async () => {
  const cluster = await PlacedCluster.start('aabbc', 'a=2,b=2,c=1', 'a,b');
  await cluster.isolateFor(['n1', 'n2'], 3_000);
  expect(cluster.leaderZone).toBe('b');
  cluster.heal();
  await cluster.run(9_900);
  expect([...cluster.transfers.values()].filter((target) => ['n1', 'n2'].includes(target))).toEqual([]);
  await cluster.run(5_000);
  expect(cluster.leaderZone).toBe('a');
});

test.for([
  { layout: 'aabbc', voters: 'a=2,b=2,c=1' },
  // Here the new leader is certain to be in zone b, so that only zone a is preferred to its own.
  { layout: 'aabbb', voters: 'a=2,b=3' },
])(
  'a new leader offers nothing to a preferred voter that is connected but cannot write: $voters',
  async ({ layout, voters }) => {
    const cluster = await PlacedCluster.start(layout, voters, 'a,b');
    const [leader] = cluster.leaders;
    cluster.stallDisk(leader === cluster.node('n1') ? 'n2' : 'n1');
    await cluster.put([{ key: 'missed', value: Buffer.from('x') }]);
    leader?.crash('kill');
    await cluster.run(3_000);
    expect(cluster.leaderZone).toBe('b');
    // n5 in zone c may win the election, and must then transfer leadership to zone b.
    expect([...cluster.transferSources].filter((source) => source !== 'n5')).toEqual([]);
    expect([...cluster.transfers.values()].filter((target) => ['n1', 'n2'].includes(target))).toEqual([]);
  },
);

test.for(['crashes', 'stalls', 'is partitioned'] as const)(
  'a spare replaces a voter that %s for 2 s in every 5',
  async (fault) => {
    const cluster = await startWithSpare();
    const voter = cluster.votingFollower;
    for (let count = 0; count < 4; count += 1) {
      await cluster.interrupt(voter, fault, 2_000);
      await cluster.run(3_000);
    }
    expect(cluster.voters).toEqual(cluster.ids.filter((id) => id !== voter.id));
  },
);

test.each([
  { what: 'are more than 10 s apart', downMs: 4_000, upMs: 11_000 },
  { what: 'add up to less than replace-after', downMs: 2_000, upMs: 5_000 },
])('a voter keeps its vote if its outages $what', async ({ downMs, upMs }) => {
  const cluster = await startWithSpare();
  const { voters, votingFollower } = cluster;
  for (let count = 0; count < 2; count += 1) {
    await cluster.interrupt(votingFollower, 'crashes', downMs);
    await cluster.run(upMs);
  }
  expect(cluster.voters).toEqual(voters);
});

test('a stopping leader chooses a successor in the most preferred zone', async () => {
  const cluster = await PlacedCluster.start('acb', 'a=1,b=1,c=1', 'a,b');
  await cluster.run(10_000);
  cluster.stop(cluster.node('n1'));
  await cluster.run(2_000);
  expect([...cluster.transfers.values()]).toEqual(['n3']);
});

// Guarantees: MEMBER-10
test('a replica with a wrong state repairs itself', async () => {
  const cluster = await PlacedCluster.start('aaab', 'a=3', 'a');
  cluster.suspended.add('equal digests');
  const machine = cluster.node('n4').running?.runtime?.machine;
  if (machine === undefined) throw new Error('n4 has no state');
  const begin = machine.begin.bind(machine);
  machine.begin = (position, batch) =>
    begin(position, {
      ...batch,
      requests: batch.requests.map((request) =>
        request.operation.type === 'put'
          ? { ...request, operation: { ...request.operation, value: Buffer.from('wrong') } }
          : request,
      ),
    });
  for (const key of ['one', 'two', 'three']) {
    await cluster.put([{ key, value: Buffer.from('x') }]);
    await cluster.run(1_500);
  }
  const states = cluster.nodes.map(({ running }) => running?.runtime?.machine.digest());
  expect(states).toEqual(states.map(() => states[0]));
});
