import { describe, expect, test, vi } from 'vitest';

import {
  FleetGrace,
  MAX_OVERDUE_MS,
  RECONNECT_WINDOW_MS,
} from '../../../../../src/server/loop/leader/fleet-grace.ts';
import { decodeEnvelope } from '../../../../../src/wire/log/envelope.ts';
import type { Operation } from '../../../../../src/wire/messages/client-protocol.ts';
import {
  commandEntry,
  DEFAULT_STEPS_PER_TURN,
  HEARTBEAT_MS,
  heartbeat,
  LoopFixture,
  N1,
  N2,
  write,
} from '../loop-fixture.ts';

const HELLO = { type: 'hello', minProtocol: 1, maxProtocol: 1, client: 'test', clusterId: null } as const;
const TTL_MS = 1_000;

/** A standalone leader that has just granted lease 1, which nobody renews. */
class Leader extends LoopFixture {
  #now = 0;
  #nextId = 100;

  constructor({ clients = 50, user = 'app', uptimeMs = 0 } = {}) {
    super(['n1'], { stepsPerTurn: DEFAULT_STEPS_PER_TURN });
    this.loop.step({ type: 'clientClosed', connection: 1 }, 0);
    this.settle(0);
    this.setRules('user app write *\nuser reader read *', 0);
    this.#now = uptimeMs;
    this.settle(uptimeMs);
    for (let count = 0; count < clients; count += 1) this.open(user);
    this.send({ type: 'leaseGrant', id: 1n, ttlMs: TTL_MS });
    this.settle(uptimeMs);
  }

  open(user: string, { isReconnecting = false } = {}): number {
    this.#nextId += 1;
    const connection = this.#nextId;
    // A local connection has no idle timeout.
    this.loop.step({ type: 'clientOpened', connection, principal: `user:${user}`, isLocal: true }, this.#now);
    this.receiveFromClient({ ...HELLO, isReconnecting }, this.#now, connection);
    return connection;
  }

  close(connection: number): void {
    this.loop.step({ type: 'clientClosed', connection }, this.#now);
  }

  send(operation: Operation): void {
    const connection = this.open('app');
    this.receiveFromClient(write(1, operation), this.#now, connection);
    this.loop.turn(this.#now);
    this.close(connection);
  }

  losePeer(): void {
    this.loop.step({ type: 'peerDown', peer: N2, closed: true }, this.#now);
  }

  hangDisk(forMs: number): void {
    this.send({ type: 'leaseRenew', ids: [] });
    for (const end = this.#now + forMs; this.#now < end; this.#now += HEARTBEAT_MS) this.loop.turn(this.#now);
  }

  /** Returns the time until `isDone`. Calls `disturb` twice per second. */
  runUntil(isDone: (elapsedMs: number) => boolean, disturb = (_elapsedMs: number): unknown => null): number {
    for (let elapsedMs = 0; elapsedMs < 3 * MAX_OVERDUE_MS; elapsedMs += HEARTBEAT_MS) {
      if (elapsedMs % 500 === 0) disturb(elapsedMs);
      this.settle(this.#now);
      if (isDone(elapsedMs)) return elapsedMs;
      this.#now += HEARTBEAT_MS;
    }
    return Infinity;
  }

  runFor(ms: number): void {
    this.runUntil((elapsedMs) => elapsedMs >= ms);
  }

  runUntilExpiry(disturb?: (elapsedMs: number) => unknown): number {
    return this.runUntil(() => this.machine.leaseCount === 0, disturb);
  }
}

describe('while a follower keeps crashing', () => {
  // Guarantees: LEASE-7
  test.each([
    [5, 'app', 300],
    [50, 'app', 1_150],
    [200, 'reader', 100],
    [2_000, 'app', 7_000],
    [5_000, 'app', 11_000],
  ])('with %i clients of the user %s, a lease expires %i ms late', (clients, user, lateMs) => {
    const leader = new Leader({ clients, user });
    expect(leader.runUntilExpiry(() => leader.losePeer())).toBe(TTL_MS + lateMs);
  });

  // Guarantees: LEASE-7, TTL-3
  test('a key expires on time, and a session as late as a lease', () => {
    const leader = new Leader();
    const { machine } = leader;
    const key = Buffer.from('k');
    leader.send({ type: 'put', key, value: key, conditions: [], returnPrevious: false, ttlMs: TTL_MS });
    leader.send({ type: 'sessionOpen', ttlMs: TTL_MS });
    const crash = (): void => leader.losePeer();
    expect(leader.runUntil(() => machine.expiringKeyCount === 0, crash)).toBe(TTL_MS);
    expect(leader.runUntil(() => machine.sessionCount === 0, crash)).toBe(1_150);
  });

  // Guarantees: LEASE-7
  test('one client that reconnects after each crash adds no delay to 2,000 leases', () => {
    const leader = new Leader({ clients: 17 });
    for (let id = 2n; id <= 2_000n; id += 1n) leader.send({ type: 'leaseGrant', id, ttlMs: 600_000 });
    const grantedMs = leader.runUntil(() => leader.machine.leaseCount === 2_000);
    const crashAndReconnect = (): void => {
      leader.losePeer();
      leader.close(leader.open('app', { isReconnecting: true }));
    };
    const expiredMs = grantedMs + leader.runUntil(() => leader.machine.leaseCount < 2_000, crashAndReconnect);
    expect(expiredMs).toBe(TTL_MS + 7_000);
  });
});

function leaderWithReturnedFleet(): Leader {
  const leader = new Leader({ clients: 0 });
  for (let count = 0; count < 200; count += 1) leader.open('app', { isReconnecting: true });
  return leader;
}

describe('after 200 clients have reconnected', () => {
  // Guarantees: LEASE-4
  test('an overdue lease is reported, and can be renewed', () => {
    const leader = leaderWithReturnedFleet();
    leader.runFor(7_000);
    expect(leader.meters.overdueLease).toEqual({ overdueMs: 6_000, isInGrace: true });
    leader.send({ type: 'leaseRenew', ids: [1n] });
    expect(leader.runUntilExpiry()).toBe(TTL_MS);
    leader.runFor(HEARTBEAT_MS);
    expect(leader.meters.overdueLease).toBeNull();
  });

  // Guarantees: LEASE-2
  test('a hung disk uses up only one election timeout of the grace period', () => {
    const leader = leaderWithReturnedFleet();
    leader.runFor(3_000);
    leader.hangDisk(100_000);
    expect(leader.runUntilExpiry()).toBe(7_600 - 3_000 - 600);
    expect(leader.meters.clusterTimePausedMs).toBe(100_000 - 600);
  });

  // Guarantees: LEASE-7
  test('a follower that keeps crashing does not extend the grace period', () => {
    const leader = leaderWithReturnedFleet();
    expect(leader.runUntilExpiry(() => leader.losePeer())).toBe(7_600);
  });
});

function takeOver(grace: FleetGrace, timeMs: number): void {
  grace.onElected(timeMs);
  grace.completeTakeover(timeMs);
}

describe('a new leader', () => {
  // Guarantees: LEASE-4
  test.each([
    [5, 300, 7_015],
    [50, 3_000, 7_150],
    [5_000, 120_000, 17_000],
  ])('of %i clients allows a delay of %i ms for %i ms', (clientCount, overdueMs, periodMs) => {
    const grace = new FleetGrace(() => clientCount, 0);
    takeOver(grace, 0);
    expect(grace.allowedOverdueMs(periodMs - 1)).toBe(overdueMs);
    expect(grace.allowedOverdueMs(periodMs)).toBe(0);
  });

  test('does not lower the delay as leases expire, until the period has ended', () => {
    let clientCount = 500;
    const grace = new FleetGrace(() => clientCount, 0);
    takeOver(grace, 0);
    clientCount = 50;
    takeOver(grace, 5_000);
    expect(grace.allowedOverdueMs(10_000)).toBe(30_000);
    takeOver(grace, 20_000);
    expect(grace.allowedOverdueMs(20_000)).toBe(3_000);
  });

  // Guarantees: LEASE-7
  test('ends its grace period although each crash of a follower brings one more client', () => {
    const grace = new FleetGrace(() => 2_000, 0);
    takeOver(grace, 0);
    for (let crashCount = 1; crashCount <= 100; crashCount += 1) {
      const timeMs = crashCount * 5_000;
      grace.onPeerLost(timeMs, timeMs);
      grace.onClientReconnected(crashCount, timeMs, timeMs);
      if (timeMs >= 20_000) expect(grace.allowedOverdueMs(timeMs)).toBeLessThan(7_500);
    }
  });

  // Guarantees: LEASE-4
  test('counts clients only once if they reconnect after each of 20 takeovers', () => {
    const grace = new FleetGrace(() => 50, 0);
    for (let timeMs = 0; timeMs < 100_000; timeMs += 5_000) {
      takeOver(grace, timeMs);
      for (let count = 1; count <= 50; count += 1) grace.onClientReconnected(count, timeMs, timeMs);
    }
    expect(grace.allowedOverdueMs(100_000)).toBe(10_000);
  });

  test('waits for hung dials if clients have reconnected while it was a follower', () => {
    const grace = new FleetGrace(() => 50, 0);
    for (let count = 1; count <= 10; count += 1) grace.onClientReconnected(count, 0, 0);
    takeOver(grace, 5_000);
    expect(grace.allowedOverdueMs(10_000)).toBe(10_000);
  });
});

// Guarantees: LEASE-4
test('a new leader proposes no expiry while its state may lack renewals', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  const entries = [
    commandEntry(1, { type: 'leaseGrant', id: 1n, ttlMs: TTL_MS }),
    commandEntry(2, { type: 'leaseRenew', ids: [1n] }),
  ];
  fixture.receiveRaft({ ...heartbeat(0, 1), entries, leaderCommit: 1, clusterTimeMs: 2 * MAX_OVERDUE_MS }, 0);
  const vote = { from: N2, to: N1, term: 2, granted: true };
  fixture.settle(2_000);
  fixture.receiveRaft({ type: 'preVoteResponse', ...vote, ahead: null }, 2_000);
  const persisted = vi.spyOn(fixture.writes, 'push');
  fixture.receiveRaft({ type: 'voteResponse', ...vote, clusterTime: null }, 2_000);
  fixture.settle(2_100);
  const operations = persisted.mock.calls
    .flatMap(([batch]) => batch?.append ?? [])
    .flatMap((entry) => (entry.kind === 'command' ? decodeEnvelope(entry.data).requests : []))
    .map(({ operation }) => operation);
  // The only proposal writes the cluster time to the log.
  expect(operations).toEqual([{ type: 'leaseRenew', ids: [] }]);
});

/** Returns when the lease expires, while 20 clients per second connect for 30 s. */
function expiresAfterMs(leader: Leader, { user = 'app', isReconnecting = true } = {}): number {
  return leader.runUntilExpiry((elapsedMs) => {
    if (elapsedMs > 30_000) return;
    for (let count = 0; count < 10; count += 1) leader.open(user, { isReconnecting });
  });
}

describe('while clients connect for 30 s, a lease of 1 s', () => {
  // Guarantees: LEASE-4
  test('lasts for a grace period after the last client has returned to a restarted leader', () => {
    expect(expiresAfterMs(new Leader())).toBe(38_950);
  });

  test('lasts as long if the fleet has lost its connections to another node', () => {
    const leader = new Leader({ uptimeMs: RECONNECT_WINDOW_MS + 1 });
    leader.losePeer();
    expect(expiresAfterMs(leader)).toBe(38_950);
  });

  // Guarantees: LEASE-3
  test.each([
    ['the clients have other connections', {}, { isReconnecting: false }],
    ['the clients may only read', {}, { user: 'reader' }],
    ['the clients have no permission', {}, { user: 'unknown' }],
    ['no node has restarted recently', { uptimeMs: RECONNECT_WINDOW_MS + 1 }, {}],
  ])('expires on time if %s', (_, node, clients) => {
    expect(expiresAfterMs(new Leader(node), clients)).toBe(TTL_MS);
  });

  test('expires only 2 s late because of a client that keeps losing its connection', () => {
    const leader = new Leader();
    expect(leader.runUntilExpiry(() => leader.close(leader.open('app', { isReconnecting: true })))).toBe(
      3_100,
    );
  });
});
