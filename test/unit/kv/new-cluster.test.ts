import { expect, test } from 'vitest';

import { type StateMachine, StateRestorer } from '../../../src/kv/index.ts';
import { ENTRIES_SKIPPED, REVISIONS_SKIPPED } from '../../../src/kv/state/new-cluster.ts';
import { codeOf, Sessions } from './session-store.ts';
import { ALL, bytes, one, put, remove, Store } from './store.ts';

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

test('a cluster restored from a backup has the same records, and skips ahead in revisions and log indexes', () => {
  const old = store();
  const before = old.scan(ALL);
  const { revision, appliedIndex } = old.machine;
  old.machine.beginNewCluster();
  const begun = new Store(copyOf(old.machine));
  expect(begun.scan(ALL)).toEqual(before);
  expect(begun.machine.revision).toBe(revision + REVISIONS_SKIPPED);
  expect(begun.machine.appliedIndex).toBe(appliedIndex + ENTRIES_SKIPPED);
  expect(begun.reply(put('new', '1'))).toMatchObject({ revision: revision + REVISIONS_SKIPPED + 1 });
  expect(copyOf(begun.machine).digest(), 'once it has a history again').toBe(begun.machine.digest());
});

test('a cluster restored from a backup can be read from its first revision on, and older ones are compacted', () => {
  const { machine } = store();
  machine.beginNewCluster();
  const begun = new Store(copyOf(machine));
  const { revision } = begun.machine;
  const read = { type: 'get', keys: [bytes('a')] } as const;
  for (const past of [4, revision - 1]) {
    expect(begun.past(past, read)).toEqual({
      type: 'failure',
      failure: { code: 'COMPACTED', floor: revision },
    });
  }
  begun.run(put('a', '3'));
  expect(begun.past(revision, read)).toMatchObject({ result: { records: [{ modRevision: 4 }] } });
});

test('in a cluster restored from a backup, a lease gets its whole TTL again, and revoking it deletes its keys', () => {
  const { machine } = store();
  expect(machine.leasesDue(6_000, 10)).toEqual([7n]);
  machine.beginNewCluster();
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
  machine.beginNewCluster();
  expect(machine.sessionCount).toBe(0);
  expect(codeOf(sessions.write(1, put('a', '1')))).toBe('SESSION_EXPIRED');
});

test('a cluster restored from a backup keeps its fences and the current token, and issues higher tokens later', () => {
  const line = bytes('~lock/a#');
  const plain = { value: bytes(''), conditions: [], returnPrevious: false } as const;
  const ticket = { type: 'put', key: line, ...plain, ticket: true } as const;
  const old = new Store();
  old.run(ticket, { type: 'fenceSet', prefix: bytes('jobs/'), line });
  old.machine.beginNewCluster();
  const begun = new Store(copyOf(old.machine));
  const write = (token: number) =>
    begun.reply({ type: 'put', key: bytes('jobs/1'), ...plain, fence: { line, token } });
  expect(begun.reply(put('jobs/1', ''))).toMatchObject({ failure: { code: 'FENCED', current: 2 } });
  expect(write(2)).toMatchObject({ type: 'put' });
  const { revision } = begun.reply(ticket);
  expect(revision).toBeGreaterThan(REVISIONS_SKIPPED);
  begun.run(remove(one('~lock/a#0000000000000002')));
  expect(write(2)).toMatchObject({ failure: { code: 'FENCED', current: revision } });
  expect(write(revision)).toMatchObject({ type: 'put' });
});
