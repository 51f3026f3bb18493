import { expect, test } from 'vitest';

import { ClusterClock } from '../../../../../src/server/loop/leader/cluster-clock.ts';

// Guarantees: LEASE-1, LEASE-2
test('a new leader continues cluster time from the highest timestamp in its log, and never turns it back', () => {
  const clock = new ClusterClock(5_000, 3);
  clock.appended(4, 5_120);
  clock.leadershipBegan(77, 0);
  expect(clock.stamp(77)).toBe(5_120);
  expect(clock.stamp(90)).toBe(5_133);
  expect(clock.stamp(80)).toBe(5_133);
  clock.leadershipEnded();
  expect(() => clock.stamp(91)).toThrow('this node is not the leader');
});

test('the timestamp of a truncated entry no longer counts toward cluster time', () => {
  const clock = new ClusterClock(0, 0);
  clock.appended(1, 100);
  clock.applied(1, 100);
  clock.leadershipBegan(0, 0);
  clock.appended(2, clock.stamp(500));
  clock.leadershipEnded();
  // In the meantime, another leader has continued from 100 and reached 300.
  clock.truncated(2);
  clock.appended(2, 300);
  clock.leadershipBegan(2_000, 0);
  expect(clock.stamp(2_000)).toBe(300);
});

test('after a restart, the highest timestamp of the stored log counts until its entries are applied or truncated', () => {
  const applied = new ClusterClock(5_000, 3);
  applied.applied(2, 400);
  expect(applied.highestTimestamp).toBe(5_000);
  applied.applied(3, 5_000);
  expect(applied.highestTimestamp).toBe(5_000);
  const truncated = new ClusterClock(5_000, 3);
  truncated.truncated(3);
  expect(truncated.highestTimestamp).toBe(5_000);
  truncated.applied(2, 400);
  expect(truncated.highestTimestamp).toBe(400);
});

test('a leader that was isolated and restarted does not end leases of its successor early', () => {
  // While disconnected, this node had stamped entry 3 with 5,000. Another leader continued from 4,400,
  // reached 4,450 at that entry, and failed.
  const clock = new ClusterClock(5_000, 3);
  clock.appended(3, 4_450);
  clock.leadershipBegan(70, 0);
  expect(clock.stamp(80)).toBe(4_460);
});

// Guarantees: LEASE-2, ENV-32
test('time during which the leader was paused does not count', () => {
  const clock = new ClusterClock(100, 1);
  clock.leadershipBegan(0, 0);
  expect(clock.stamp(10)).toBe(110);
  clock.excludeOutage(60_000);
  expect(clock.stamp(60_020)).toBe(120);
});

test('the timestamps of truncated entries are dropped even if no command replaces them', () => {
  const clock = new ClusterClock(0, 0);
  clock.appended(1, 100);
  clock.appended(2, 600);
  clock.appended(3, 700);
  clock.recordLogWrite({ truncateFrom: 2, append: [{ kind: 'noop', index: 2, term: 2, termId: 0 }] });
  clock.leadershipBegan(2_000, 0);
  expect(clock.stamp(2_000)).toBe(100);
});
