import { expect, test } from 'vitest';

import { type StateMachine, StateRestorer } from '../../../src/kv/index.ts';
import { codeOf, Sessions } from './session-store.ts';
import { ALL, bytes, one, put, remove, Store } from './store.ts';

const BEGINNING = { revision: 31e12, clusterId: '0123456789abcdef'.repeat(2) };
const PAGE = { maxPageRecords: 10, maxPageBytes: 1_000 };

/** Revisions 2 to 6: a = 1, b = 1, a = 2, b deleted, c with lease 7. */
function store(): Store {
  const old = new Store();
  old.runAt(1_000, { type: 'leaseGrant', id: 7n, ttlMs: 5_000 });
  old.run(put('a', '1'), put('b', '1'), put('a', '2'), remove(one('b')));
  const leased = { ...put('c', '1'), lease: 7n };
  old.runAt(4_000, leased);
  return old;
}

/** Copies the state through a snapshot, as each node of the new cluster gets it. */
function copyOf(machine: StateMachine): StateMachine {
  const capture = machine.capture();
  const restorer = new StateRestorer();
  for (const row of [...capture.pages()].flat()) restorer.add(row);
  capture.release();
  const copy = restorer.finish();
  expect(copy.digest()).toBe(capture.digest);
  return copy;
}

// Guarantees: DATA-2, RESTORE-1
test('a cluster restored from a backup has the same records, and begins at the given revision', () => {
  const old = store();
  const before = old.scan(ALL);
  old.machine.beginNewCluster(BEGINNING);
  const begun = new Store(copyOf(old.machine));
  expect(begun.scan(ALL)).toEqual(before);
  expect(begun.machine.revision).toBe(BEGINNING.revision);
  expect(begun.response(put('new', '1'))).toMatchObject({ revision: BEGINNING.revision + 1 });
  expect(copyOf(begun.machine).digest(), 'once it has a history again').toBe(begun.machine.digest());
});

test('a cluster restored from a backup can be read from its first revision on, and older ones are compacted', () => {
  const { machine } = store();
  machine.beginNewCluster(BEGINNING);
  const begun = new Store(copyOf(machine));
  const { revision } = begun.machine;
  const read = { type: 'get', keys: [bytes('a')] } as const;
  for (const historical of [4, revision - 1]) {
    expect(begun.historical(historical, read)).toEqual({
      type: 'failure',
      failure: { code: 'COMPACTED', compactRevision: revision },
    });
  }
  begun.run(put('a', '3'));
  expect(begun.historical(revision, read)).toMatchObject({ result: { records: [{ modRevision: 4 }] } });
});

// Guarantees: RESTORE-2
test('in a cluster restored from a backup, a lease gets its whole TTL again, and revoking it deletes its keys', () => {
  const { machine } = store();
  expect(machine.leasesDue(6_000, 10)).toEqual([7n]);
  machine.beginNewCluster(BEGINNING);
  const begun = new Store(copyOf(machine));
  const { clusterTimeMs } = begun.machine;
  expect(begun.machine.leasesDue(clusterTimeMs + 4_999, 10)).toEqual([]);
  expect(begun.machine.leasesDue(clusterTimeMs + 5_000, 10)).toEqual([7n]);
  begun.run({ type: 'leaseRevoke', id: 7n });
  expect(begun.machine.keyCount).toBe(1);
});

test('a cluster restored from a backup has no sessions, so a retried write fails with SESSION_EXPIRED', () => {
  const sessions = new Sessions();
  sessions.write(1, put('a', '1'));
  const { machine } = sessions.store;
  machine.beginNewCluster(BEGINNING);
  expect(machine.sessionCount).toBe(0);
  expect(codeOf(sessions.write(1, put('a', '1')))).toBe('SESSION_EXPIRED');
});

function putWith(lease: bigint, key: string) {
  return { ...put(key, '1'), lease };
}

/** Restores a copy of the state, and returns a node of the new cluster. */
function restored({ machine }: Store, beginning = BEGINNING): Store {
  const loaded = copyOf(machine);
  loaded.beginNewCluster(beginning);
  return new Store(copyOf(loaded));
}

// Guarantees: RESTORE-2
test('a lease from a backup cannot be renewed and takes no keys, also after a snapshot or another restore', () => {
  const once = restored(store());
  once.run({ type: 'leaseGrant', id: 8n, ttlMs: 3_000 });
  const twice = restored(once, { ...BEGINNING, revision: 32e12 });
  for (const [begun, ttlMs] of [
    [once, 3_000],
    [new Store(copyOf(once.machine)), 3_000],
    [twice, 0],
  ] as const) {
    expect(begun.response({ type: 'leaseRenew', ids: [7n, 8n] })).toMatchObject({ ttlsMs: [0, ttlMs] });
    expect(codeOf(begun.response(putWith(7n, 'd')))).toBe('LEASE_NOT_FOUND');
    expect(codeOf(begun.response({ type: 'leaseGrant', id: 7n, ttlMs: 1_000 }))).toBe('LEASE_EXISTS');
    expect(begun.machine.keyCount).toBe(2);
  }
});

test('a key survives its lease from a backup if it is put again with a new lease', () => {
  const begun = restored(store());
  begun.run({ type: 'leaseGrant', id: 8n, ttlMs: 60_000 }, putWith(8n, 'c'));
  expect(begun.response({ type: 'leaseRevoke', id: 7n })).toMatchObject({ deleted: 0 });
  begun.run({ type: 'leaseGrant', id: 7n, ttlMs: 1_000 });
  expect(begun.response({ type: 'leaseRenew', ids: [7n] }), 'a new lease with that id').toMatchObject({
    ttlsMs: [1_000],
  });
});

test('the old cluster and each restore of one backup generate different ids, all positive 64-bit integers', () => {
  const old = store();
  const clusterIds = ['f'.repeat(32), BEGINNING.clusterId, 'fedcba9876543210'.repeat(2)];
  const clusters = [old, ...clusterIds.map((clusterId) => restored(old, { ...BEGINNING, clusterId }))];
  const ids = clusters.flatMap((cluster) => {
    const lease = cluster.response({ type: 'leaseGrant', id: 0n, ttlMs: 1_000 });
    const session = cluster.response({ type: 'sessionOpen', ttlMs: 1_000, secret: 0n });
    return [
      lease.type === 'leaseGrant' ? lease.lease : 0n,
      session.type === 'sessionOpen' ? session.session : 0n,
    ];
  });
  expect(new Set(ids).size).toBe(8);
  expect(ids.filter((id) => id <= 0n || id >= 2n ** 63n)).toEqual([]);
});

// Guarantees: RESTORE-2
test('a cluster restored from a backup keeps its fences, and accepts only the tokens that it has issued', () => {
  const waitQueue = bytes('~lock/a#');
  const plain = { value: bytes(''), conditions: [], returnPrevious: false } as const;
  const sequentialPut = { type: 'put', key: waitQueue, ...plain, sequential: true } as const;
  const old = new Store();
  old.run(sequentialPut, sequentialPut, { type: 'fenceSet', prefix: bytes('jobs/'), waitQueue });
  const begun = restored(old);
  const fenced = (token: number) =>
    ({ type: 'put', key: bytes('jobs/1'), ...plain, fence: { waitQueue, token } }) as const;
  const verify = ({ machine }: Store, token: number) =>
    machine.query({ type: 'fenceVerify', waitQueue, token }, PAGE);
  const rejected = { failure: { code: 'FENCED', current: null } };
  expect(begun.response(put('jobs/1', ''))).toMatchObject(rejected);
  const { revision } = begun.response(sequentialPut);
  expect(revision).toBe(BEGINNING.revision + 1);
  // The holder of the backup, and then its successor, who was waiting when the backup was taken.
  for (const token of [2, 3]) {
    expect(begun.response(fenced(token))).toMatchObject(rejected);
    expect(begun.response({ type: 'txn', when: [], do: [fenced(token)], otherwise: [] })).toMatchObject({
      type: 'failure',
    });
    expect(verify(begun, token)).toMatchObject({ holds: false, current: null });
    expect(begun.response(fenced(revision)), 'the new sequential key waits').toMatchObject(rejected);
    begun.run(remove(one(`~lock/a#000000000000000${token}`)));
  }
  expect(begun.response(fenced(2))).toMatchObject({ failure: { code: 'FENCED', current: revision } });
  expect(begun.response(fenced(revision))).toMatchObject({ type: 'put' });
  expect(verify(new Store(copyOf(begun.machine)), revision)).toMatchObject({ holds: true });
  expect(verify(restored(begun, { ...BEGINNING, revision: 32e12 }), revision)).toMatchObject({
    holds: false,
  });
});
