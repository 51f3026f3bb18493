import { expect, test } from 'vitest';

import { Lease } from '../../../src/client/leases/lease.ts';
import { nodejsPlatform } from '../../../src/client/nodejs/platform.ts';
import { Call } from '../../../src/client/requests/call.ts';
import { EngineDriver } from '../../../src/client/requests/driver.ts';
import { QuorateError } from '../../../src/wire/errors.ts';

type Renewal = 'renewed' | QuorateError;

const NO_QUORUM = new QuorateError('NO_QUORUM', 'nobody leads');
const GONE = new QuorateError('LEASE_NOT_FOUND', 'it is gone');
const ENGINE = {
  seeds: ['a:1'],
  discover: false,
  clusterId: null,
  clientName: '',
  retry: true,
  sessions: true,
};
/** It sends no request. */
const BASE = Call.root(new EngineDriver(nodejsPlatform, ENGINE), 5_000);

/** A manual clock, and a cluster whose responses come from the test. */
class Cluster {
  time = 0;
  /** How far the time of day is ahead of the monotonic clock. */
  wallAheadMs = 0;
  renewals: number[] = [];
  revoked = 0;
  ended = 0;
  word: Renewal = 'renewed';
  /** The delay of the responses. */
  responseMs = 0;
  #timer: { readonly at: number; readonly run: () => void } | null = null;

  hold(ttlMs: number, askedAt = 0): Lease {
    return new Lease(
      { id: 5n, ttlMs, sentAt: [askedAt, askedAt] },
      {
        base: BASE,
        now: () => [this.time, this.time + this.wallAheadMs],
        schedule: (delayMs, run) => {
          const timer = { at: this.time + delayMs, run };
          this.#timer = timer;
          return () => {
            if (this.#timer === timer) this.#timer = null;
          };
        },
        renew: async (_, { timeoutMs }) => {
          expect(timeoutMs).toBeLessThanOrEqual(2 ** 31 - 1);
          this.renewals.push(this.time);
          this.time += this.responseMs;
          if (this.word !== 'renewed') throw this.word;
        },
        revoke: async () => {
          this.revoked += 1;
          return 2;
        },
        revokeLater: () => {},
        notify: (run) => run(),
        ended: () => {
          this.ended += 1;
        },
      },
    );
  }

  async pass(ms: number): Promise<void> {
    const until = this.time + ms;
    while (this.#timer !== null && this.#timer.at <= until) {
      const { at, run } = this.#timer;
      this.#timer = null;
      this.time = Math.max(this.time, at);
      run();
      for (let turn = 0; turn < 5; turn += 1) await Promise.resolve();
    }
    this.time = Math.max(this.time, until);
  }
}

test('a lease is renewed three times within its TTL until it is revoked', async () => {
  const cluster = new Cluster();
  const lease = cluster.hold(3_000);
  await cluster.pass(3_500);
  expect(cluster.renewals).toEqual([1_000, 2_000, 3_000]);
  expect(await lease.revoke()).toBe(2);
  await cluster.pass(10_000);
  expect(cluster.renewals).toHaveLength(3);
  expect(lease.lost.aborted).toBe(false);
  expect(cluster.ended).toBe(1);
});

test('a failed renewal is retried, and if none succeeds within the TTL the lease is reported as lost', async () => {
  const cluster = new Cluster();
  const lease = cluster.hold(3_000);
  await cluster.pass(1_500);
  cluster.word = NO_QUORUM;
  await cluster.pass(2_400);
  expect(lease.lost.aborted).toBe(false);
  expect(cluster.renewals.length).toBeGreaterThan(5);
  // The last renewal was at 1,000, so the lease exists at least until 4,000.
  await cluster.pass(110);
  expect(lease.lost.aborted).toBe(true);
  expect(lease.lost.reason).toMatchObject({ code: 'NO_QUORUM' });
  expect(cluster.time).toBeLessThanOrEqual(4_010);
});

// Guarantees: LEASE-5
test('the TTL begins when a renewal is sent, not when the response arrives', async () => {
  const cluster = new Cluster();
  cluster.responseMs = 700;
  const lease = cluster.hold(3_000);
  await cluster.pass(1_000);
  cluster.word = NO_QUORUM;
  cluster.responseMs = 0;
  await cluster.pass(2_290);
  expect(lease.lost.aborted).toBe(false);
  await cluster.pass(50);
  expect(lease.lost.aborted).toBe(true);
});

test('if a renewal is acknowledged late but within the TTL, the lease is kept and the next renewal is sent immediately', async () => {
  const cluster = new Cluster();
  // The possible duration of a failover.
  cluster.responseMs = 2_200;
  const lease = cluster.hold(3_000);
  await cluster.pass(3_200);
  cluster.responseMs = 0;
  await cluster.pass(1_000);
  expect([cluster.renewals.slice(0, 2), lease.lost.aborted]).toEqual([[1_000, 3_201], false]);
});

test('if a grant is acknowledged late but within the TTL, the lease is kept and the first renewal is sent immediately', async () => {
  const cluster = new Cluster();
  cluster.time = 2_200;
  const lease = cluster.hold(3_000, 0);
  await cluster.pass(1_000);
  expect([cluster.renewals, lease.lost.aborted]).toEqual([[2_201], false]);
});

test('a lease that the cluster has revoked is lost immediately', async () => {
  const cluster = new Cluster();
  const lease = cluster.hold(3_000);
  cluster.word = GONE;
  await cluster.pass(1_000);
  expect(lease.lost.reason).toBe(GONE);
  await lease[Symbol.asyncDispose]();
  expect(cluster.revoked).toBe(0);
});

test('after a pause that is longer than the TTL, the lease is reported as lost and no renewal is sent', async () => {
  const cluster = new Cluster();
  const lease = cluster.hold(3_000);
  cluster.time = 60_000;
  await cluster.pass(1);
  expect(cluster.renewals).toEqual([]);
  expect(lease.lost.reason).toMatchObject({ code: 'TIMEOUT' });
});

test('a lease that is checked right after a pause as long as its TTL is reported as lost before its timer runs', () => {
  const cluster = new Cluster();
  const lease = cluster.hold(3_000);
  cluster.time = 2_999;
  expect(lease.lost.aborted).toBe(false);
  cluster.time = 3_000;
  expect(lease.lost.aborted).toBe(true);
  expect(cluster.ended).toBe(1);
});

test('the TTL of a lease can be longer than the maximum timeout of a request', async () => {
  const cluster = new Cluster();
  const lease = cluster.hold(3 * 2 ** 31);
  await cluster.pass(2 ** 31);
  expect([cluster.renewals, lease.lost.aborted]).toEqual([[2 ** 31], false]);
});

// Guarantees: LEASE-5
test('the time that the host sleeps counts, although its monotonic clock stands still', async () => {
  const cluster = new Cluster();
  const lease = cluster.hold(3_000);
  await cluster.pass(1_500);
  cluster.wallAheadMs += 2_000;
  expect([lease.remainingMs, lease.lost.aborted]).toEqual([500, false]);
  cluster.wallAheadMs += 500;
  expect([lease.remainingMs, lease.lost.aborted]).toEqual([0, true]);
});

// Guarantees: LEASE-5
test('a time of day that is set back does not prolong a lease', async () => {
  const cluster = new Cluster();
  cluster.word = NO_QUORUM;
  const lease = cluster.hold(3_000);
  cluster.wallAheadMs = -60_000;
  await cluster.pass(3_000);
  expect(lease.lost.aborted).toBe(true);
});

test('after a short sleep, a lease that is due is renewed immediately, and only once', async () => {
  const cluster = new Cluster();
  const lease = cluster.hold(3_000);
  lease.catchUp();
  expect(cluster.renewals).toEqual([]);
  cluster.wallAheadMs = 2_500;
  lease.catchUp();
  lease.catchUp();
  expect(cluster.renewals).toEqual([0]);
  await Promise.resolve();
  await cluster.pass(1_500);
  expect([cluster.renewals, lease.lost.aborted]).toEqual([[0, 1_000], false]);
});
