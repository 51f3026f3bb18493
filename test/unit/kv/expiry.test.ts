import { describe, expect, test } from 'vitest';

import { type Operation, type StateMachine, StateRestorer } from '../../../src/kv/index.ts';
import type { PutOperation } from '../../../src/ops/index.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { StateRowReader } from '../../../src/wire/snapshots/state-codec.ts';
import { stateStream } from '../../support/state-stream.ts';
import { ALL, bytes, compact, increment, PAGE, put, Store } from './store.ts';

function expiring(key: string, ttlMs: number | 'keep', more: Partial<PutOperation> = {}): PutOperation {
  return {
    type: 'put',
    key: bytes(key),
    value: bytes('1'),
    conditions: [],
    returnPrevious: false,
    ttlMs,
    ...more,
  };
}

const count = (key: string, ttlMs: number): Operation => ({
  type: 'increment',
  key: bytes(key),
  by: 1n,
  ttlMs,
});
const expire = (limit = 100): Operation => ({ type: 'keyExpire', limit });
const grant = (id: bigint): Operation => ({ type: 'leaseGrant', id, ttlMs: 5_000 });

/** Copies the state through the bytes of a snapshot. */
function copyOf(machine: StateMachine): Store {
  const capture = machine.capture();
  const restorer = new StateRestorer();
  for (const row of new StateRowReader().push(stateStream([...capture.pages()].flat()))) restorer.add(row);
  capture.release();
  const copy = restorer.finish();
  expect(copy.digest()).toBe(capture.digest);
  return new Store(copy);
}

function jobAt(startMs: number): string {
  return `~queue/q#delayed/${String(startMs).padStart(16, '0')}-00000`;
}

describe('a key with a time to live', () => {
  // Guarantees: TTL-4
  test('is deleted at its deadline, not a millisecond before, and stays readable until then', () => {
    const store = new Store();
    store.runAt(1_000, expiring('a', 500));
    expect(store.runAt(1_499, expire())).toEqual([{ type: 'keyExpire', revision: 2, deleted: 0 }]);
    expect(store.get('a')?.remainingMs).toBe(1);
    store.runAt(1_500);
    expect(store.get('a')?.remainingMs).toBe(0);
    expect(store.run(expire())).toEqual([{ type: 'keyExpire', revision: 3, deleted: 1 }]);
    expect([store.get('a'), store.machine.earliestDeadlineMs]).toEqual([null, Infinity]);
  });

  // Guarantees: TTL-1, TTL-2
  test('survives an expiry that was proposed before the key was put again', () => {
    const store = new Store();
    store.run(grant(7n), ...['longer', 'for ever', 'leased', 'kept'].map((key) => expiring(key, 500)));
    const leased = { ...put('leased', '2'), lease: 7n };
    store.runAt(600, expiring('longer', 1), put('for ever', '2'), leased, expiring('kept', 'keep'), expire());
    expect(store.keys(ALL)).toEqual(['for ever', 'leased', 'longer']);
    expect(store.machine.expiringKeyCount).toBe(1);
  });

  test('expires with others in one revision, the earliest first if there are more than the limit', () => {
    const store = new Store();
    store.run(
      expiring('a', 2 ** 33),
      expiring('d', 20),
      expiring('c', 20),
      expiring('e', 10),
      expiring('b', 256),
    );
    expect(store.runAt(2 ** 33, expire(2))).toEqual([{ type: 'keyExpire', revision: 7, deleted: 2 }]);
    expect(store.keys(ALL)).toEqual(['a', 'b', 'd']);
  });

  test('gets its time from the increment that creates it, and from no later one', () => {
    const store = new Store();
    expect(store.runAt(100, count('a', 500))).toMatchObject([{ value: 1n, remainingMs: 500 }]);
    expect(store.runAt(300, count('a', 9_000), increment('a', 1n))).toMatchObject([
      { remainingMs: 300 },
      { remainingMs: 300 },
    ]);
    expect(store.run(increment('b', 1n), count('b', 500))[1]).toEqual({
      type: 'increment',
      revision: 6,
      value: 2n,
    });
  });

  test('keeps its deadline if a transaction that changed it fails', () => {
    const store = new Store();
    store.run(expiring('a', 500), expiring('b', 600));
    const digest = store.machine.digest();
    const remove = {
      type: 'delete',
      target: { start: bytes('b'), end: null },
      conditions: [],
      returnPrevious: false,
    } as const;
    const failing = expiring('z', 1, { conditions: [{ type: 'present' }] });
    store.run({
      type: 'txn',
      when: [],
      do: [expiring('a', 9), remove, expiring('c', 9), failing],
      otherwise: [],
    });
    expect(store.machine).toMatchObject({ expiringKeyCount: 2, earliestKeyDeadlineMs: 500 });
    expect(store.machine.digest()).toBe(digest);
  });

  // Guarantees: TTL-4
  test('expires under a fenced prefix', () => {
    const store = new Store();
    store.run(expiring('jobs/a', 500), {
      type: 'fenceSet',
      prefix: bytes('jobs/'),
      waitQueue: bytes('~lock/x#'),
    });
    expect(store.runAt(500, expire())).toMatchObject([{ deleted: 1 }]);
  });

  test('has its deadline in the digest, in history and in snapshots', () => {
    const store = new Store();
    const other = new Store();
    store.run(expiring('a', 500));
    other.run(expiring('a', 501));
    expect(store.machine.digest()).not.toBe(other.machine.digest());
    store.runAt(100, expiring('b', 700), expiring('b', 900), compact(3));
    const copy = copyOf(store.machine);
    const earlier = copy.historical(3, { type: 'get', keys: [bytes('a'), bytes('b')] });
    expect(earlier).toMatchObject({ result: { records: [{ remainingMs: 400 }, { remainingMs: 700 }] } });
    copy.runAt(999, expire());
    expect(copy.keys(ALL)).toEqual(['b']);
  });

  // Guarantees: RESTORE-4
  test('loses the age of the backup in a restore, unlike a lease', () => {
    const store = new Store();
    store.runAt(1_000, expiring('a', 5_000), expiring('b', 5_001), {
      type: 'leaseGrant',
      id: 7n,
      ttlMs: 1_000,
    });
    store.runAt(1_000, expiring(jobAt(6_000), 5_000), expiring(jobAt(6_001), 5_001));
    expect(store.machine.beginNewCluster({ revision: 100, clusterId: 'ab', ageMs: 5_000 })).toEqual({
      keys: 1,
      jobs: 1,
    });
    const restored = copyOf(store.machine);
    expect(restored.machine.digest()).toBe(store.machine.digest());
    expect(restored.keys(ALL)).toEqual(['b', jobAt(6_000), jobAt(6_001)]);
    expect(restored.get('b')?.remainingMs).toBe(1);
    expect([6_999, 7_000].map((ms) => restored.machine.leasesDue(ms, 1))).toEqual([[], [7n]]);
  });

  test('has the time that it had left in a new cluster that counts no age', () => {
    const store = new Store();
    store.runAt(1_000, expiring('a', 5_000));
    store.runAt(4_000);
    store.machine.beginNewCluster({ revision: 100, clusterId: 'ab' });
    const restored = copyOf(store.machine);
    expect(restored.get('a')?.remainingMs).toBe(2_000);
    expect(restored.runAt(6_000, expire())).toMatchObject([{ revision: 101, deleted: 1 }]);
  });

  test.each([
    ['a lease', expiring('a', 500, { lease: 7n })],
    ['the lease that it may have', expiring('a', 500, { lease: 'keep' })],
    ['a new lease and its old time', expiring('a', 'keep', { lease: 7n })],
    ['a time beyond 34 years', expiring('a', 2 ** 40 + 1)],
    ['no time at all in an increment', count('a', 0)],
  ])('is rejected with %s', (_, operation) => {
    const decoded = decodeOperation(encodeOperation(operation), { maxKeyBytes: 9, maxValueBytes: 9 });
    expect(decoded).toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

test('the limit on leases is part of the state, and a lower one revokes no lease', () => {
  const store = new Store();
  store.run(grant(1n), grant(2n));
  const digest = store.machine.digest();
  store.run({ type: 'leaseLimitSet', maxLeases: 1 });
  expect(store.machine.digest()).not.toBe(digest);
  const copy = copyOf(store.machine);
  expect(copy.machine.query({ type: 'leaseLimit' }, PAGE)).toEqual({
    type: 'leaseLimit',
    maxLeases: 1,
    leaseCount: 2,
  });
  expect(copy.response(grant(3n))).toMatchObject({ failure: { code: 'TOO_MANY_LEASES', limit: 1 } });
  expect(copy.run({ type: 'leaseLimitSet', maxLeases: 5 }, grant(3n))[1]).toMatchObject({ lease: 3n });
});
