import { describe, expect, test } from 'vitest';

import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import { LOCAL_READ, newLeader, READ, WRITE } from './engine-fixture.ts';
import { Sites } from './sites.ts';

const BOUNDED_READ: RequestPayload = {
  kind: 'read',
  level: { maxStalenessMs: 1_000 },
  minRevision: 0,
  query: { type: 'get', keys: [] },
};

test('local reads, bounded reads and watches use the near nodes from the first call on; writes go to the far leader', () => {
  const sites = new Sites([80, 0.5, 1]);
  expect(sites.spread(LOCAL_READ)).toEqual([0, 6, 6]);
  expect(sites.spread(BOUNDED_READ)).toEqual([0, 6, 6]);
  // Each node also gets a probe (follower-reads.ts).
  expect(sites.spread(READ)).toEqual([12 + 1, 1, 1]);
  expect(sites.spread(WRITE)).toEqual([12, 0, 0]);
  expect(sites.watch(4)()).toBe('n2,n2,n3,n3');
});

test.each([
  { roundTripsMs: [0.5, 1.5, 2], reads: [6, 6, 0] },
  { roundTripsMs: [46, 30, 45], reads: [0, 6, 6] },
] as const)('a node is near within 1 ms or 50 % of the nearest: $roundTripsMs', ({ roundTripsMs, reads }) => {
  const sites = new Sites(roundTripsMs);
  sites.pass(2_000);
  expect(sites.spread(LOCAL_READ)).toEqual(reads);
});

test('handshakes that differ by some milliseconds do not put all watches on one node, now or later', () => {
  const sites = new Sites([3, 9, 15]);
  for (const node of [sites.a, sites.b, sites.c]) node.roundTripMs = 0.5;
  const nodes = sites.watch(3);
  sites.pass(10_000);
  expect(nodes()).toBe('n1,n2,n3');
  expect(sites.watchRequests).toHaveLength(3);
});

test('a few slow pings move nothing, but a persistent delay does', () => {
  const sites = new Sites([80, 0.5, 30]);
  const node = sites.watch();
  sites.b.roundTripMs = 200;
  sites.pass(3_000);
  expect([node(), sites.spread(LOCAL_READ)]).toEqual(['n2', [0, 12, 0]]);
  sites.pass(9_000);
  sites.spread(LOCAL_READ);
  sites.pass(9_000);
  expect([node(), sites.spread(LOCAL_READ)]).toEqual(['n3', [0, 0, 12]]);
});

test('a watch moves to a near node that is discovered later, and asks it only for what the far node has not reached', () => {
  const sites = new Sites([80, 0.5, 80], { seeds: ['a:1'] });
  const node = sites.watch();
  expect(node()).toBe('n1');
  for (const each of [sites.a, sites.b, sites.c]) each.revision = 900;
  sites.pass(3_000);
  expect(sites.watchRequests).toEqual(['n1 from 1', 'n2 from 901']);
});

test('a watch that has failed over to a far node returns when the near node does', () => {
  const sites = new Sites([80, 0.5, 200]);
  const node = sites.watch();
  sites.b.isUp = false;
  sites.fixture.disconnect('b:1');
  sites.pass(3_000);
  expect(node()).toBe('n1');
  sites.b.isUp = true;
  sites.pass(4_000);
  expect(node()).toBe('n2');
});

test('a near node without a leader is avoided until it has one again', () => {
  const sites = new Sites([80, 0.5, 200]);
  const node = sites.watch();
  sites.fixture.receive('b:1', newLeader(1, null));
  sites.pass(3_000);
  expect([node(), sites.spread(LOCAL_READ)]).toEqual(['n1', [12, 0, 0]]);
  sites.fixture.receive('b:1', newLeader(1, 'n1'));
  sites.pass(3_000);
  expect([node(), sites.spread(LOCAL_READ)]).toEqual(['n2', [0, 12, 0]]);
});

test.each([
  { leaderless: ['b:1'], node: 'n1' },
  { leaderless: ['a:1', 'b:1', 'c:1'], node: 'n2' },
])('with no leader at $leaderless, an awaited watch of n2 uses $node at once', ({ leaderless, node }) => {
  const sites = new Sites([80, 0.5, 200]);
  const { fixture } = sites;
  const awaited = fixture.watch({ progressMs: 60_000 });
  const nodeOfOtherWatch = sites.watch();
  sites.pass(1_000);
  for (const address of leaderless) fixture.receive(address, newLeader(1, null));
  fixture.engine.watches.requestProgress(awaited);
  fixture.drain();
  sites.pass(10);
  expect([fixture.engine.watches.status(awaited, fixture.now)?.node, nodeOfOtherWatch()]).toEqual([
    node,
    'n2',
  ]);
});

test('a near node that returns with old data is avoided until it has caught up', () => {
  const sites = new Sites([80, 0.5, 200]);
  const node = sites.watch();
  sites.b.isUp = false;
  sites.fixture.disconnect('b:1');
  for (const each of [sites.a, sites.c]) each.revision = 900;
  sites.pass(4_000);
  sites.b.isUp = true;
  sites.pass(6_000);
  expect([node(), sites.spread(LOCAL_READ)]).toEqual(['n1', [12, 0, 0]]);
  sites.b.revision = 900;
  sites.pass(5_000);
  expect([node(), sites.spread(LOCAL_READ)]).toEqual(['n2', [0, 12, 0]]);
});

test('a near node that follows the leader by half a second is used', () => {
  const sites = new Sites([80, 0.5, 200]);
  for (let step = 1; step <= 20; step += 1) {
    sites.b.revision = sites.a.revision;
    sites.a.revision = step;
    sites.pass(500);
    expect(sites.spread(LOCAL_READ)).toEqual([0, 12, 0]);
  }
});

test('watches for which the near nodes have no room go to a far node, and stay there for a while', () => {
  const sites = new Sites([80, 0.5, 0.5]);
  for (const each of [sites.b, sites.c]) each.maxWatches = 1;
  const nodes = sites.watch(4);
  sites.pass(1_000);
  expect(nodes()).toBe('n1,n1,n2,n3');
  const requests = sites.watchRequests.length;
  sites.pass(25_000);
  expect(sites.watchRequests).toHaveLength(requests);
  sites.b.maxWatches = Infinity;
  sites.c.maxWatches = Infinity;
  sites.pass(10_000);
  expect(nodes()).toBe('n2,n2,n3,n3');
});

test('with retry: false a watch stays at its node, because a rejection elsewhere would end it', () => {
  const sites = new Sites([80, 0.5, 80], { seeds: ['a:1'], retry: false });
  const node = sites.watch();
  sites.pass(5_000);
  expect(node()).toBe('n1');
});

describe('a node with a degraded disk', () => {
  test('gets no local reads, bounded reads or new watches, even if it is the nearest', () => {
    const sites = new Sites([80, 0.5, 80]);
    sites.reportDisk('b:1', 'degraded');
    expect(sites.spread(LOCAL_READ)).toEqual([6, 0, 6]);
    expect(sites.spread(BOUNDED_READ)).toEqual([6, 0, 6]);
    expect(sites.watch(2)()).toBe('n1,n3');
  });

  test('forwards no reads or writes while the leader is unreachable', () => {
    const sites = new Sites([0.5, 0.5, 0.5]);
    sites.a.isUp = false;
    sites.fixture.disconnect('a:1');
    sites.reportDisk('b:1', 'degraded');
    expect(sites.spread(READ)).toEqual([0, 0, 12]);
    expect(sites.spread(WRITE)).toEqual([0, 0, 12]);
  });

  // Guarantees: WATCH-2
  test.each([
    { random: 0, delayMs: 2_000 },
    { random: 0.25, delayMs: 2_250 },
    { random: 0.9, delayMs: 2_900 },
  ])('loses an idle watch after $delayMs ms if the client draws $random', ({ random, delayMs }) => {
    const sites = new Sites([80, 0.5, 200], { random: () => random });
    const node = sites.watch();
    sites.pass(1_100);
    for (const each of [sites.a, sites.b, sites.c]) each.revision = 900;
    sites.reportDisk('b:1', 'degraded');
    sites.pass(delayMs - 5);
    expect(node()).toBe('n2');
    sites.pass(10);
    expect(sites.watchRequests).toEqual(['n2 from 1', 'n1 from 901']);
  });

  test('does not get its watches back after it recovers, unless it is nearer', () => {
    const sites = new Sites([0.5, 0.5, 0.5]);
    const nodes = sites.watch(3);
    sites.reportDisk('b:1', 'degraded');
    sites.pass(3_000);
    sites.reportDisk('b:1', 'healthy');
    sites.pass(10_000);
    expect(nodes()).not.toContain('n2');
    expect(sites.watchRequests).toHaveLength(4);
  });

  test('keeps its watches if it recovers before they move', () => {
    const sites = new Sites([80, 0.5, 80]);
    sites.watch();
    for (const health of ['degraded', 'healthy', 'degraded', 'healthy'] as const) {
      sites.reportDisk('b:1', health);
      sites.pass(1_500);
    }
    expect(sites.watchRequests).toEqual(['n2 from 1']);
  });

  test.each(['is degraded', 'has no leader', 'is behind'])(
    'keeps its watches if every other node %s',
    (fault) => {
      const sites = new Sites([80, 0.5, 80]);
      sites.watch();
      if (fault === 'is behind') sites.b.revision = 900;
      sites.pass(5_000);
      for (const address of ['a:1', 'c:1']) {
        if (fault === 'is degraded') sites.reportDisk(address, 'degraded');
        if (fault === 'has no leader') sites.fixture.receive(address, newLeader(1, null));
      }
      sites.reportDisk('b:1', 'degraded');
      sites.pass(10_000);
      expect(sites.watchRequests).toEqual(['n2 from 1']);
      expect(sites.spread(LOCAL_READ)).toEqual([0, 12, 0]);
    },
  );

  test('loses the watches of lock waiters and queue workers, even if it still leads', () => {
    const sites = new Sites([0.5, 80, 200]);
    const node = sites.watch(1, { prefersLeader: true });
    sites.pass(1_000);
    sites.reportDisk('a:1', 'degraded');
    sites.pass(10_000);
    expect(node()).toBe('n2');
    expect(sites.watchRequests).toHaveLength(2);
  });
});
