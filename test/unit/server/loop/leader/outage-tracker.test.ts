import { describe, expect, test } from 'vitest';

import type { LogWrite } from '../../../../../src/raft/contract/io.ts';
import { ClusterClock } from '../../../../../src/server/loop/leader/cluster-clock.ts';
import { OutageTracker } from '../../../../../src/server/loop/leader/outage-tracker.ts';
import { decodeEnvelope } from '../../../../../src/wire/log/envelope.ts';
import { bytes } from '../../../kv/store.ts';
import { DEFAULT_STEPS_PER_TURN, HEARTBEAT_MS, increment, LoopFixture, write } from '../loop-fixture.ts';

const EXPIRING_PUT = {
  type: 'put',
  key: bytes('k'),
  value: bytes(''),
  conditions: [],
  returnPrevious: false,
  ttlMs: 3_600_000,
} as const;

/** Returns the stamp of the newest entry that was sent to the others. */
function lastStamp(fixture: LoopFixture): number {
  const entries = fixture
    .sent('raft')
    .flatMap(({ message }) => (message.type === 'append' ? message.entries : []));
  const last = entries.findLast((entry) => entry.kind === 'command');
  return last?.kind === 'command' ? decodeEnvelope(last.data).clusterTimeMs : Number.NaN;
}

// Guarantees: LEASE-2
test('while a leader hears from no quorum, cluster time advances by at most one election timeout', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(600);
  // After several harmless heartbeat gaps, the leader continues for three election timeouts without a quorum.
  for (const now of [800, 1_000, 1_200]) fixture.acknowledge(1, now);
  fixture.receiveFromClient(increment(1), 1_200);
  fixture.settle(1_200);
  const before = lastStamp(fixture);
  for (let now = 1_200; now < 2_900; now += HEARTBEAT_MS) fixture.settle(now);
  expect(fixture.loop.view.isLeader).toBe(true);
  fixture.receiveFromClient(increment(2), 2_900);
  fixture.settle(2_900);
  expect(lastStamp(fixture) - before).toBe(600);
  fixture.acknowledge(3, 2_910);
  fixture.receiveFromClient(increment(3), 2_930);
  fixture.settle(2_930);
  expect(lastStamp(fixture) - before).toBeLessThanOrEqual(600 + 30);
  expect(lastStamp(fixture) - before).toBeGreaterThanOrEqual(600 + 20);
});

test('cluster time pauses until the leader has replayed its log', () => {
  const fixture = new LoopFixture(['n1']);
  fixture.settle(0);
  const { raft, machine, meters } = fixture;
  const clock = new ClusterClock(0, 0);
  let isReplaying = true;
  const outages = new OutageTracker(
    { raft, machine, meters, clock, isReplaying: () => isReplaying, maxElectionTimeoutMs: 600 },
    0,
  );
  clock.leadershipBegan(0, 0);
  outages.excludeStall(4_000);
  isReplaying = false;
  outages.excludeStall(4_100);
  expect(clock.stamp(4_100)).toBe(100);
});

describe.each([
  ['a standalone node', ['n1']],
  ['a leader whose follower stays fast', ['n1', 'n2', 'n3']],
])('on %s, a lease of 10 s that is not renewed', (_, voters) => {
  const START_MS = 600;

  /**
   * Returns when the lease expires. Writes complete when `isSyncDue` is true, and a busy client writes all
   * the time.
   */
  function expiresAfterMs(
    isSyncDue: (elapsedMs: number) => boolean,
    load: 'busy' | 'idle' | 'idle with a TTL',
  ): number {
    const fixture = new LoopFixture(voters, { stepsPerTurn: DEFAULT_STEPS_PER_TURN });
    const acknowledge = (now: number): void => {
      if (voters.length > 1) fixture.acknowledge(fixture.lastSent, now);
    };
    if (voters.length > 1) fixture.becomeLeader(START_MS);
    fixture.settle(START_MS);
    fixture.receiveFromClient(write(1, { type: 'leaseGrant', id: 1n, ttlMs: 10_000 }), START_MS);
    if (load === 'idle with a TTL') fixture.receiveFromClient(write(2, EXPIRING_PUT), START_MS);
    fixture.settle(START_MS);
    acknowledge(START_MS);
    fixture.settle(START_MS);
    const pending: LogWrite[] = [];
    for (let elapsedMs = HEARTBEAT_MS; elapsedMs < 100_000; elapsedMs += HEARTBEAT_MS) {
      const now = START_MS + elapsedMs;
      if (load === 'busy') fixture.receiveFromClient(increment(elapsedMs, 60_000), now);
      if (load === 'idle with a TTL' && elapsedMs === HEARTBEAT_MS) {
        fixture.receiveFromClient(increment(3, 60_000), now);
      }
      const done = isSyncDue(elapsedMs) ? pending.shift() : undefined;
      if (done !== undefined) fixture.loop.step({ type: 'persisted', through: done.seq }, now);
      fixture.loop.turn(now);
      pending.push(...fixture.writes.splice(0));
      acknowledge(now);
      if (fixture.machine.leaseCount === 0) return elapsedMs;
    }
    return Infinity;
  }

  // Guarantees: LEASE-3
  test.each([
    [50, 10_000],
    [600, 10_000],
    [1_200, 20_000],
    [2_400, 40_000],
  ])(
    'expires under sustained load with syncs of %i ms after %i ms, plus the expiry commit',
    (syncMs, dueMs) => {
      const afterMs = expiresAfterMs((elapsedMs) => elapsedMs % syncMs === 0, 'busy');
      expect(afterMs).toBeGreaterThanOrEqual(dueMs - syncMs);
      expect(afterMs).toBeLessThanOrEqual(dueMs + 2 * syncMs);
    },
  );

  test('expires on time on an idle cluster, however slow the disk is', () => {
    expect(expiresAfterMs((elapsedMs) => elapsedMs % 2_400 === 0, 'idle')).toBe(12_000);
  });

  test.each([1_200, 2_400])(
    'expires on time beside a key with a TTL, after a write and with syncs of %i ms',
    (syncMs) => {
      const afterMs = expiresAfterMs((elapsedMs) => elapsedMs % syncMs === 0, 'idle with a TTL');
      expect(afterMs).toBeLessThanOrEqual(10_000 + 2 * syncMs);
    },
  );

  // Guarantees: LEASE-2
  test('loses only one election timeout to a sync that hangs for 11 s', () => {
    const afterMs = expiresAfterMs((elapsedMs) => elapsedMs <= 1_000 || elapsedMs >= 12_000, 'busy');
    expect(afterMs).toBeGreaterThanOrEqual(10_000 + 11_000 - 600);
    expect(afterMs).toBeLessThanOrEqual(10_000 + 11_000 - 600 + 3 * HEARTBEAT_MS);
  });
});
