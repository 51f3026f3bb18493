import { describe, expect, test } from 'vitest';

import { MAX_FOLLOWER_READS } from '../../../src/client/engine/rules/timeouts-and-limits.ts';
import { type EngineFixtureOptions, newLeader, READ, WRITE } from './engine-fixture.ts';
import { failedResponse } from './scripted-node.ts';
import { Sites } from './sites.ts';

/** A client beside the follower n2, 20 ms from the other nodes. It has made one read, and so has probed. */
function besideFollower(followerReadMs = 21, options: EngineFixtureOptions = {}): Sites {
  const sites = new Sites([20, 0.5, 20], options);
  sites.a.readMs = 40;
  sites.b.readMs = followerReadMs;
  sites.c.readMs = 40;
  sites.pass(2_000);
  expect(readMs(sites)).toBe(40);
  return sites;
}

/** Makes a linearizable read, and returns its latency. */
function readMs(sites: Sites, timeoutMs?: number): number {
  return untilServed(sites, sites.fixture.submit(READ, timeoutMs));
}

function untilServed(sites: Sites, id: number): number {
  const begunAt = sites.fixture.now;
  while (sites.fixture.result(id) === undefined) sites.pass(0.5);
  expect(sites.fixture.result(id)).toBe('ok');
  return sites.fixture.now - begunAt;
}

/** Reads twice per second, and returns the latencies that have occurred. */
function readFor(sites: Sites, seconds: number): readonly number[] {
  const latenciesMs = Array.from({ length: 2 * seconds }, () => {
    const tookMs = readMs(sites);
    sites.pass(500 - tookMs);
    return tookMs;
  });
  return [...new Set(latenciesMs)];
}

test('linearizable reads go to a near follower that is clearly faster, and writes still go to the leader', () => {
  const sites = besideFollower();
  expect(readFor(sites, 25)).toEqual([21]);
  expect(sites.spread(WRITE)).toEqual([12, 0, 0]);
});

test('a follower that wins its first race narrowly gets one more, and no third', () => {
  const warm = besideFollower(30);
  warm.b.readMs = 21;
  expect(readFor(warm, 2)).toEqual([40, 21]);
  const slow = besideFollower(30);
  expect(readFor(slow, 9)).toEqual([40]);
  expect(slow.b.requests).toBe(2);
});

test.each([41, 60, Infinity])(
  'a near follower that needs %d ms instead of 40 gets only one probe in ten seconds',
  (followerReadMs) => {
    const sites = besideFollower(followerReadMs);
    expect(readFor(sites, 25)).toEqual([40]);
    expect([sites.a.requests, sites.b.requests, sites.c.requests]).toEqual([51 + 3, 3, 0]);
  },
);

test('a client that is near the leader sends no probes', () => {
  const sites = new Sites([1, 0.5, 0.5]);
  sites.a.readMs = 5;
  sites.b.readMs = 1;
  expect(readFor(sites, 12)).toEqual([5]);
  expect([sites.a.requests, sites.b.requests, sites.c.requests]).toEqual([24, 0, 0]);
});

test('a client that no longer reads sends no probes', () => {
  const sites = besideFollower();
  sites.pass(25_000);
  expect([sites.a.requests, sites.b.requests, sites.c.requests]).toEqual([2, 1, 0]);
});

test('of two near nodes, the faster one serves the reads', () => {
  const sites = new Sites([20, 0.5, 0.5]);
  sites.a.readMs = 40;
  sites.b.readMs = 40;
  sites.c.readMs = 21;
  sites.pass(2_000);
  expect(readFor(sites, 2)).toEqual([40, 21]);
});

test('one slow probe at the leader does not make an equally fast follower seem faster', () => {
  const sites = besideFollower(40);
  sites.pass(10_000);
  sites.a.readMs = 200;
  expect(readMs(sites)).toBe(200);
  expect(sites.spread(READ)).toEqual([12, 0, 0]);
});

test('a follower that is no longer clearly faster is left at the next probe', () => {
  const sites = besideFollower();
  sites.b.readMs = 35;
  expect(readFor(sites, 12)).toEqual([35, 40]);
});

describe('a follower that takes as long as the leader usually does', () => {
  test('is left for ten seconds, and its read goes to the leader too', () => {
    const sites = besideFollower();
    sites.pass(5_000);
    sites.b.readMs = Infinity;
    expect(readMs(sites)).toBe(40 + 40);
    sites.b.readMs = 21;
    expect(readFor(sites, 10)).toEqual([40]);
    expect(readFor(sites, 1)).toEqual([40, 21]);
  });

  test('may still respond first', () => {
    const sites = besideFollower();
    sites.b.readMs = 45;
    const id = sites.fixture.submit(READ);
    sites.pass(39.5);
    sites.fixture.advance(0.5);
    expect(sites.fixture.sentTo('a:1')).toEqual([`read ${id}`]);
    expect(sites.fixture.sentTo('b:1')).toEqual([]);
    expect(untilServed(sites, id)).toBe(5);
    expect(sites.fixture.sentTo('a:1')).toEqual([`cancel ${id}`]);
  });

  test('is not left while a large response is arriving, but only for as long as any other node', () => {
    const sites = besideFollower();
    const { fixture } = sites;
    sites.b.readMs = Infinity;
    const id = fixture.submit(READ);
    const begunAt = fixture.now;
    fixture.clearSent();
    while (!fixture.sentTo('a:1').includes(`read ${id}`)) {
      fixture.engine.onBytes(fixture.connection('b:1'), fixture.now);
      fixture.advance(10);
    }
    expect(fixture.now - begunAt).toBe(760);
  });

  test('loses its younger reads at the same moment', () => {
    const sites = besideFollower();
    sites.b.readMs = Infinity;
    sites.fixture.submit(READ);
    sites.pass(30);
    expect(readMs(sites)).toBe(10 + 40);
  });

  test('is not chosen again by a probe that was already in flight', () => {
    const sites = besideFollower();
    sites.pass(9_940);
    sites.b.readMs = Infinity;
    sites.fixture.submit(READ);
    sites.pass(30);
    sites.b.readMs = 21;
    readMs(sites);
    sites.pass(100);
    expect(sites.b.requests).toBe(4);
    expect(readMs(sites)).toBe(40);
  });

  test('is left although the retry budget is empty', () => {
    const sites = besideFollower();
    const { fixture } = sites;
    for (let each = 0; each < 600; each += 1) fixture.submit(WRITE, 60_000);
    const rejectWrites = (): number => {
      const ids = fixture.sentTo('a:1').map((sent) => Number(sent.replace('write ', '')));
      fixture.receive('a:1', ...ids.map((id) => failedResponse(id, 'OVERLOADED')));
      fixture.advance(100);
      return ids.length;
    };
    while (rejectWrites() > 10);
    sites.b.readMs = Infinity;
    const ids = Array.from({ length: 50 }, () => fixture.submit(READ));
    sites.pass(40 + 40);
    expect(new Set(ids.map((id) => fixture.result(id)))).toEqual(new Set(['ok']));
  });
});

test('a read that the follower rejects goes to the leader at once, and so do later reads', () => {
  const sites = besideFollower();
  const id = sites.fixture.submit(READ);
  expect(sites.fixture.sentTo('b:1')).toEqual([`read ${id}`]);
  sites.fixture.receive('b:1', failedResponse(id, 'OVERLOADED'));
  expect(untilServed(sites, id)).toBe(40);
  expect(readFor(sites, 9)).toEqual([40]);
});

test('a probe that the follower rejects is not retried', () => {
  const sites = besideFollower();
  sites.pass(10_000);
  sites.fixture.submit(READ);
  const [probe = ''] = sites.fixture.sentTo('b:1');
  sites.fixture.clearSent();
  sites.fixture.receive('b:1', failedResponse(Number(probe.replace('read ', '')), 'OVERLOADED'));
  sites.fixture.advance(30);
  expect(sites.fixture.sentTo('a:1')).toEqual([]);
});

test('reads go to the leader once the connection to the follower is lost', () => {
  const sites = besideFollower();
  const id = sites.fixture.submit(READ);
  sites.b.isUp = false;
  sites.fixture.disconnect('b:1');
  expect(untilServed(sites, id)).toBe(40);
  expect(readMs(sites)).toBe(40);
});

test('a new leader is measured before the follower gets further reads', () => {
  const sites = besideFollower();
  sites.c.readMs = 60;
  sites.b.readMs = 31;
  for (const address of ['a:1', 'b:1', 'c:1']) sites.fixture.receive(address, newLeader(2, 'n3'));
  expect(readFor(sites, 2)).toEqual([60, 31]);
});

test('the leader gets the part of a burst that exceeds the limit for the follower', () => {
  const sites = besideFollower();
  for (let each = 0; each < MAX_FOLLOWER_READS + 5; each += 1) sites.fixture.submit(READ);
  expect(sites.fixture.sentTo('b:1')).toHaveLength(MAX_FOLLOWER_READS);
  expect(sites.fixture.sentTo('a:1')).toHaveLength(5);
});

test('a read whose timeout leaves no time for a second attempt goes to the leader', () => {
  const sites = besideFollower();
  sites.b.readMs = Infinity;
  expect(readMs(sites, 70)).toBe(40);
});

test('with retry: false all reads go to the leader, because a late follower could not be left', () => {
  const sites = besideFollower(21, { retry: false });
  expect(readFor(sites, 2)).toEqual([40]);
  expect(sites.b.requests).toBe(0);
});
