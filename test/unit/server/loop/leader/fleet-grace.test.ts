import { describe, expect, test } from 'vitest';

import {
  FleetGrace,
  MIN_FLEET_SIZE,
  RECONNECT_WINDOW_MS,
} from '../../../../../src/server/loop/leader/fleet-grace.ts';
import { HEARTBEAT_MS, LoopFixture, N2, write } from '../loop-fixture.ts';
import { originOf } from '../sender.ts';

describe('while clients connect for 30 s, a lease of 10 s that is not renewed', () => {
  const HELLO = { type: 'hello', minProtocol: 1, maxProtocol: 1, client: 'test', clusterId: null } as const;
  const FLEET = {
    startMs: 0,
    connections: MIN_FLEET_SIZE,
    isReconnecting: true,
    gapMs: 100,
    losesPeer: false,
    isFlapping: false,
  };

  function expiresAfterMs({
    startMs,
    connections,
    isReconnecting,
    gapMs,
    losesPeer,
    isFlapping,
  }: typeof FLEET): number {
    const fixture = new LoopFixture(['n1']);
    const open = (connection: number, now: number): void =>
      fixture.loop.step({ type: 'clientOpened', ...originOf(connection) }, now);
    fixture.settle(0);
    for (let at = 0; at <= connections; at += 1) open(100 + at, startMs);
    fixture.receiveFromClient(HELLO, startMs, 100);
    fixture.receiveFromClient(write(1, { type: 'leaseGrant', id: 1n, ttlMs: 10_000 }), startMs, 100);
    fixture.settle(startMs);
    if (losesPeer) fixture.loop.step({ type: 'peerDown', peer: N2, closed: true }, startMs);
    for (let elapsedMs = 0; elapsedMs < 100_000; elapsedMs += HEARTBEAT_MS) {
      const now = startMs + elapsedMs;
      if (elapsedMs < 30_000 && elapsedMs % gapMs === 0) {
        const connection = 1_000 + elapsedMs;
        open(connection, now);
        fixture.receiveFromClient({ ...HELLO, isReconnecting }, now, connection);
        if (isFlapping) fixture.loop.step({ type: 'clientClosed', connection }, now);
      }
      fixture.settle(now);
      if (fixture.machine.leaseCount === 0) return elapsedMs;
    }
    return Infinity;
  }

  // Guarantees: LEASE-2, LEASE-4
  test('does not age if a fleet is reconnecting to a restarted leader, and for 3 s afterwards', () => {
    expect(expiresAfterMs(FLEET)).toBeGreaterThanOrEqual(42_500);
    expect(expiresAfterMs(FLEET)).toBeLessThanOrEqual(43_000);
  });

  test('does not age either if the fleet has lost its connections to another node', () => {
    const startMs = RECONNECT_WINDOW_MS + 1;
    expect(expiresAfterMs({ ...FLEET, startMs, losesPeer: true })).toBeGreaterThanOrEqual(42_500);
  });

  // Guarantees: LEASE-3
  test.each([
    ['the clients have other connections', { isReconnecting: false }],
    ['the node has few clients', { connections: 0, gapMs: 1_000 }],
    ['no node has restarted recently', { startMs: RECONNECT_WINDOW_MS + 1 }],
  ])('expires on time if %s', (_, change) => {
    expect(expiresAfterMs({ ...FLEET, ...change })).toBe(10_000);
  });

  // Guarantees: LEASE-4
  test('is extended by 6 s if 2,000 clients lose a node, although they have other connections', () => {
    const fleet = { ...FLEET, connections: 2_000, isReconnecting: false, losesPeer: true };
    expect(expiresAfterMs(fleet)).toBe(16_050);
  });

  test('is extended only once by a client that keeps losing its connection', () => {
    expect(expiresAfterMs({ ...FLEET, isFlapping: true })).toBe(11_000);
  });

  test('is extended by only a second for each of a few reconnecting clients', () => {
    expect(expiresAfterMs({ ...FLEET, gapMs: 8_000 })).toBeLessThanOrEqual(12_100);
  });
});

test.each([
  [MIN_FLEET_SIZE - 1, 0],
  [200, 600],
  [50_000, 10_000],
])('when %i clients lose a node, the grace period is %i ms', (clientCount, graceMs) => {
  const grace = new FleetGrace(() => clientCount, 0);
  grace.onNodeLost(0);
  expect(grace.until).toBe(graceMs);
});

// Guarantees: LEASE-3
test('while a node crashes every second, about half of the time is outside a grace period', () => {
  const grace = new FleetGrace(() => 5_000, 0);
  let countedMs = 0;
  for (let now = 0; now < 110_000; now += 100) {
    if (now % 1_000 === 0) grace.onNodeLost(now);
    if (grace.until <= now) countedMs += 100;
  }
  expect(countedMs).toBeGreaterThanOrEqual(49_000);
});

// Guarantees: LEASE-3
test('while a peer link and a client both flap, half of the time after five minutes is outside a grace period', () => {
  const grace = new FleetGrace(() => 100, 0);
  let countedMs = 0;
  for (let now = 0; now < 900_000; now += 100) {
    if (now % 1_000 === 0) {
      grace.onNodeLost(now);
      grace.onClientReconnected(100, now);
    }
    if (grace.until <= now) countedMs += 100;
  }
  expect(countedMs).toBeGreaterThanOrEqual(295_000);
});

test('the grace period lasts until the node has replayed its log, however few clients there are', () => {
  const grace = new FleetGrace(() => 1, 0);
  grace.onReplaying(4_000);
  expect(grace.until).toBe(4_000);
});
