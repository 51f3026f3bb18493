import { describe, expect, test, vi } from 'vitest';

import {
  MAX_GRACE_MS,
  MAX_OVERDUE_MS,
  MIN_FLEET_SIZE,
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

  constructor({ clients = MIN_FLEET_SIZE, user = 'app', uptimeMs = 0 } = {}) {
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

describe('after the loss of a node', () => {
  // Guarantees: LEASE-4
  test.each([
    [MIN_FLEET_SIZE - 1, 'app', TTL_MS],
    [200, 'reader', TTL_MS],
    [200, 'app', 7_600],
    [5_000, 'app', MAX_GRACE_MS],
  ])('with %i clients of the user %s, a lease of 1 s expires after %i ms', (clients, user, expectedMs) => {
    const leader = new Leader({ clients, user });
    leader.losePeer();
    expect(leader.runUntilExpiry()).toBe(expectedMs);
  });

  // Guarantees: LEASE-4
  test('an overdue lease is reported, and can be renewed', () => {
    const leader = new Leader();
    leader.losePeer();
    leader.runFor(7_000);
    expect(leader.meters.overdueLease).toEqual({ overdueMs: 6_000, isInGrace: true });
    leader.send({ type: 'leaseRenew', ids: [1n] });
    expect(leader.runUntilExpiry()).toBe(TTL_MS);
    leader.runFor(HEARTBEAT_MS);
    expect(leader.meters.overdueLease).toBeNull();
  });

  // Guarantees: LEASE-2
  test('a hung disk uses up only one election timeout of the grace period', () => {
    const leader = new Leader({ clients: 200 });
    leader.losePeer();
    leader.runFor(3_000);
    leader.hangDisk(100_000);
    expect(leader.runUntilExpiry()).toBe(7_600 - 3_000 - 600);
    expect(leader.meters.clusterTimePausedMs).toBe(100_000 - 600);
  });

  test('a second loss starts a full grace period, even if the fleet is disconnected and one lease is overdue', () => {
    const leader = new Leader();
    for (let id = 2n; id <= 50n; id += 1n) leader.send({ type: 'leaseGrant', id, ttlMs: 60_000 });
    leader.losePeer();
    leader.runFor(7_000);
    leader.loop.clients.onAllClosed();
    leader.losePeer();
    expect(leader.runUntil(() => leader.machine.leaseCount < 50)).toBe(7_150);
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

// Guarantees: LEASE-3, TTL-3
test('while a node keeps crashing, a key expires on time, and leases and sessions at the maximum', () => {
  const leader = new Leader();
  const { machine } = leader;
  const key = Buffer.from('k');
  leader.send({ type: 'put', key, value: key, conditions: [], returnPrevious: false, ttlMs: TTL_MS });
  leader.send({ type: 'sessionOpen', ttlMs: 2 * TTL_MS });
  const crash = (): void => leader.losePeer();
  expect(leader.runUntil(() => machine.expiringKeyCount === 0, crash)).toBe(TTL_MS);
  expect(leader.runUntilExpiry(crash)).toBe(MAX_OVERDUE_MS);
  expect(leader.runUntil(() => machine.sessionCount === 0, crash)).toBe(TTL_MS);
});

/** Returns when the lease expires, while two clients per second connect for 30 s. */
function expiresAfterMs(leader: Leader, { user = 'app', isReconnecting = true } = {}): number {
  return leader.runUntilExpiry((elapsedMs) => elapsedMs <= 30_000 && leader.open(user, { isReconnecting }));
}

describe('while clients connect for 30 s, a lease of 1 s', () => {
  // Guarantees: LEASE-4
  test('lasts for a grace period after the last client has returned to a restarted leader', () => {
    expect(expiresAfterMs(new Leader())).toBe(37_300);
  });

  test('lasts as long if the fleet has lost its connections to another node', () => {
    const leader = new Leader({ uptimeMs: RECONNECT_WINDOW_MS + 1 });
    leader.losePeer();
    expect(expiresAfterMs(leader)).toBe(37_300);
  });

  // Guarantees: LEASE-3
  test.each([
    ['the clients have other connections', {}, { isReconnecting: false }],
    ['the clients may only read', {}, { user: 'reader' }],
    ['the clients have no permission', {}, { user: 'unknown' }],
    ['the node has few clients', { clients: 0 }, {}],
    ['no node has restarted recently', { uptimeMs: RECONNECT_WINDOW_MS + 1 }, {}],
  ])('expires on time if %s', (_, node, clients) => {
    expect(expiresAfterMs(new Leader(node), clients)).toBe(TTL_MS);
  });

  test('gets only one grace period from a client that keeps losing its connection', () => {
    const leader = new Leader();
    expect(leader.runUntilExpiry(() => leader.close(leader.open('app', { isReconnecting: true })))).toBe(
      7_100,
    );
  });
});
