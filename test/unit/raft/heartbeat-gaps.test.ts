/** On an unreliable network or an overloaded machine, healthy nodes can be silent for a while. */
import { describe, expect, test } from 'vitest';

import { HeartbeatGaps } from '../../../src/raft/state/heartbeat-gaps.ts';
import { Cluster } from './cluster.ts';

const TIMING = { heartbeatMs: 50, maxElectionTimeoutMs: 600 };

describe('the factor that lengthens election timeouts', () => {
  test('rises with the second and third short silence of a peer, and returns to 1 after 10 s', () => {
    const gaps = new HeartbeatGaps(TIMING);
    expect(gaps.timeoutMultiplier(0)).toBe(1);
    const after = [1_000, 2_000, 3_000, 4_000].map((now) => {
      gaps.recordGap(200, now);
      return gaps.timeoutMultiplier(now);
    });
    expect(after).toEqual([1, 2, 3, 3]);
    expect([11_999, 12_000, 13_000, 14_000].map((now) => gaps.timeoutMultiplier(now))).toEqual([3, 2, 1, 1]);
  });

  test('is not raised by the normal gaps between heartbeats or by long partitions', () => {
    const gaps = new HeartbeatGaps(TIMING);
    for (const lastedMs of [50, 149, 601, 10_000, Infinity]) gaps.recordGap(lastedMs, 0);
    expect(gaps.timeoutMultiplier(0)).toBe(1);
    for (const lastedMs of [150, 600]) gaps.recordGap(lastedMs, 0);
    expect(gaps.timeoutMultiplier(0)).toBe(2);
  });
});

describe('after three short network outages that caused no election', () => {
  test('a follower waits three times as long for an unresponsive leader', () => {
    const cluster = unsettled('A-B', 'A-C');
    cluster.cut('A-B', 'A-C');
    cluster.run(1_150);
    expect(cluster.takeTrace()).not.toMatch('starts a pre-vote');
    cluster.run(100);
    expect(cluster.takeTrace()).toMatch('B leads term 2');
  });

  // Guarantees: SAFETY-4, PARTITION-2
  test('a leader continues three times as long without a quorum', () => {
    const cluster = unsettled('A-B', 'A-C');
    cluster.cut('B>A', 'C>A');
    cluster.run(1_750);
    expect(cluster.takeTrace()).not.toMatch('follows no leader');
    cluster.run(50);
    expect(cluster.takeTrace()).toMatch('A follows no leader in term 1');
  });

  test('a leader steps down as early as usual if the outages affected only one follower', () => {
    const cluster = unsettled('A-C');
    cluster.cut('B>A', 'C>A');
    cluster.run(600);
    expect(cluster.takeTrace()).toMatch('A follows no leader in term 1');
  });

  test('a leader whose link closes is replaced as early as usual', () => {
    const cluster = unsettled('A-B', 'A-C');
    cluster.crash('A');
    cluster.linkDown('B', 'A');
    cluster.linkDown('C', 'A');
    cluster.run(100);
    expect(cluster.takeTrace()).toMatch('leads term 2');
  });
});

/** A is the leader. Over these links, nothing was received for 200 ms, three times. */
function unsettled(...links: readonly string[]): Cluster {
  const cluster = new Cluster('ABC').start();
  cluster.run(350);
  for (let silence = 0; silence < 3; silence += 1) {
    cluster.cut(...links);
    cluster.run(200);
    cluster.heal();
    cluster.run(100);
  }
  cluster.takeTrace();
  return cluster;
}
