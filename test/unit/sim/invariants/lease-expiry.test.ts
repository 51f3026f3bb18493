import { expect, test } from 'vitest';

import type { Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { ProposedEntry } from '../../../simulator/invariants/service/lease-expiry.ts';
import { checkLeaseExpiry } from '../../../simulator/invariants/service/lease-expiry.ts';
import { request } from '../../kv/store.ts';

const TTL_MS = 1_000;
const LEASE = 7n;
const GRANT: Operation = { type: 'leaseGrant', id: LEASE, ttlMs: TTL_MS };
const RENEW: Operation = { type: 'leaseRenew', ids: [LEASE] };
const MARK: Operation = { type: 'leaseRenew', ids: [] };
const soundClocks = (): number => 0;
const halfCalm = (fromMs: number, toMs: number): number => (toMs - fromMs) / 2;
const allCalm = (fromMs: number, toMs: number): number => toMs - fromMs;

function expiry(term: number): Operation {
  return { type: 'leaseExpire', ids: [LEASE], term };
}

/** A log with one operation per entry, given with its commit time, which is also its stamp, and its term. */
function logOf(
  ...entries: readonly (readonly [atMs: number, term: number, operation: Operation])[]
): ProposedEntry[] {
  return entries.map(([atMs, term, operation], at) => ({
    index: at + 1,
    term,
    proposedAtMs: atMs,
    atMs,
    rules: '0.4',
    clusterTimeMs: atMs,
    requests: [request(operation)],
  }));
}

/** Stamps of one term every 250 ms. */
function marks(fromMs: number, toMs: number, term = 1): (readonly [number, number, Operation])[] {
  const count = Math.floor((toMs - fromMs) / 250);
  return Array.from({ length: count }, (_, at) => [fromMs + 250 * (at + 1), term, MARK] as const);
}

test('a lease that expires after its TTL is valid, and its delay is measured', () => {
  const log = logOf([0, 1, GRANT], ...marks(0, 1_000), [1_050, 1, expiry(1)]);
  expect(checkLeaseExpiry(log, allCalm, soundClocks)).toEqual({ ended: 1, maxLateMs: 50 });
});

test('a lease that still exists more than a second after its end is a violation', () => {
  const log = logOf([0, 1, GRANT], ...marks(0, 2_000), [2_050, 1, expiry(1)]);
  expect(() => checkLeaseExpiry(log, allCalm, soundClocks)).toThrow(
    'a lease expires on time is broken at 2050.0 ms: lease 7 of 1000 ms ended 1050.0 ms late, while there was a leader',
  );
});

test('after a renewal, the delay of an expiry is measured from the new end of the lease', () => {
  const log = logOf([0, 1, GRANT], ...marks(0, 750), [900, 1, RENEW], ...marks(900, 1_900), [
    1_950,
    1,
    expiry(1),
  ]);
  expect(checkLeaseExpiry(log, allCalm, soundClocks)).toEqual({ ended: 1, maxLateMs: 50 });
});

test('time in which nothing can be committed, or a failover runs, does not count toward the delay of an expiry', () => {
  const stuck = logOf([0, 1, GRANT], [5_000, 1, MARK], ...marks(5_000, 6_000), [6_050, 1, expiry(1)]);
  const slow = stuck.map((entry) => (entry.index === 2 ? { ...entry, proposedAtMs: 0 } : entry));
  expect(checkLeaseExpiry(slow, allCalm, soundClocks).maxLateMs).toBe(50);
  const failover = logOf([0, 1, GRANT], [300, 2, MARK], ...marks(300, 1_300, 2), [1_400, 2, expiry(2)]);
  expect(checkLeaseExpiry(failover, allCalm, soundClocks).maxLateMs).toBe(100);
});

test('time in which a leader has nothing to write counts toward the delay of an expiry', () => {
  const log = logOf([0, 1, GRANT], [2_050, 1, expiry(1)]);
  expect(() => checkLeaseExpiry(log, allCalm, soundClocks)).toThrow('ended 1050.0 ms late');
});

test('time during injected faults does not count toward the delay of an expiry', () => {
  const log = logOf([0, 1, GRANT], ...marks(0, 2_000), [2_050, 1, expiry(1)]);
  expect(checkLeaseExpiry(log, halfCalm, soundClocks)).toEqual({ ended: 1, maxLateMs: 25 });
});

test('a lease may expire later without a violation if a clock may be slow', () => {
  const log = logOf([0, 1, GRANT], ...marks(0, 2_000), [2_050, 1, expiry(1)]);
  expect(checkLeaseExpiry(log, allCalm, () => 500)).toEqual({ ended: 1, maxLateMs: 550 });
});

test('an expiry proposed in an earlier term is ignored, and a revoked lease does not count as expiring late', () => {
  const foreign = logOf([0, 1, GRANT], ...marks(0, 2_000), [2_050, 2, expiry(1)]);
  expect(checkLeaseExpiry(foreign, allCalm, soundClocks).ended).toBe(0);
  const revoked = logOf([0, 1, GRANT], ...marks(0, 3_000), [3_050, 1, { type: 'leaseRevoke', id: LEASE }]);
  expect(checkLeaseExpiry(revoked, allCalm, soundClocks).ended).toBe(0);
});

test.each([
  ['an election', 0, [], 2_200],
  ['an election whose grace period has ended', 10_000, [], 1_000],
  ['a reconnect', 10_000, [10_000], 7_060],
  ['repeated reconnects', 10_000, [10_000, 15_000], 9_200],
  ['a reconnect whose grace period has ended', 10_000, [1_000], 1_000],
])(
  'the lateness of a lease is bounded with 20 clients after %s',
  (_, grantMs, reconnectTimesMs, maxLateMs) => {
    const check = (lateMs: number) => () => {
      const endMs = grantMs + TTL_MS + lateMs;
      const log = logOf([0, 1, MARK], ...marks(0, grantMs), [grantMs, 1, GRANT], ...marks(grantMs, endMs), [
        endMs,
        1,
        expiry(1),
      ]);
      checkLeaseExpiry(log, allCalm, soundClocks, { peakCount: 20, reconnectTimesMs });
    };
    expect(check(maxLateMs)).not.toThrow();
    expect(check(maxLateMs + 1)).toThrow('a lease expires on time');
  },
);
