import { describe, expect, test } from 'vitest';

import { autoCompactionRevision } from '../../../src/kv/history/compaction.ts';
import {
  type Operation,
  type StateCapture,
  type StateMachine,
  StateRestorer,
  type StateRow,
} from '../../../src/kv/index.ts';
import { Sessions } from './session-store.ts';
import { ALL, bytes, compact, increment, one, put, remove, request, Store, text } from './store.ts';

function rowsOf(capture: StateCapture): StateRow[] {
  const rows = [...capture.pages()].flat();
  capture.release();
  return rows;
}

function restored(rows: Iterable<StateRow>): StateMachine {
  const restorer = new StateRestorer();
  for (const row of rows) restorer.add(row);
  return restorer.finish();
}

/** Revisions 2 to 6: a = 1, b = 1, a = 2, b deleted, c = 1. */
function history(): Store {
  const store = new Store();
  store.run(put('a', '1'), put('b', '1'), put('a', '2'), remove(one('b')), put('c', '1'));
  return store;
}

/** Formats a row like `4 a=2`, with the revision for a change. */
function line(row: StateRow): string {
  switch (row.type) {
    case 'record':
      return `${text(row.record.key)}=${text(row.record.value)}`;
    case 'put':
      return `${row.revision} ${text(row.key)}=${row.value === 'keep' ? 'keep' : text(row.value)}`;
    case 'delete':
      return `${row.revision} ${text(row.key)} gone`;
    case 'scalars':
    case 'lease':
    case 'leaseLimit':
    case 'clocks':
    case 'session':
    case 'storedResponse':
    case 'fence':
    case 'eventLog':
    case 'login':
    case 'access':
    case 'import':
    case 'newCluster':
      return row.type;
  }
}

const keyOf = (place: number): string => String(place).padStart(5, '0');

const isThird = (id: bigint): boolean => id % 3n === 0n;

const hanging = (key: string, lease: bigint): Operation => {
  return { type: 'put', key: bytes(key), value: bytes(''), conditions: [], returnPrevious: false, lease };
};

const written = (revision: number, key: string): StateRow => {
  return { type: 'put', revision, key: bytes(key), value: bytes(''), lease: 0n };
};

const gone = (revision: number, key: string): StateRow => ({ type: 'delete', revision, key: bytes(key) });

describe('a capture of the state for a snapshot', () => {
  test('returns the records as they were before the compaction revision, and then all later events', () => {
    const store = history();
    expect(rowsOf(store.machine.capture()).map(line)).toEqual([
      'scalars',
      '2 a=1',
      '3 b=1',
      '4 a=2',
      '5 b gone',
      '6 c=1',
    ]);
    store.run(compact(5));
    expect(rowsOf(store.machine.capture()).map(line)).toEqual(['scalars', 'a=2', 'b=1', '5 b gone', '6 c=1']);
    store.run(compact(6));
    expect(rowsOf(store.machine.capture()).map(line)).toEqual(['scalars', 'a=2', '6 c=1']);
  });

  test('keeps the history that it still has to return, even if that history is compacted in the meantime', () => {
    const store = history();
    const capture = store.machine.capture();
    store.run(compact(6));
    expect(store.machine.cleanUp(99)).toBe(0);
    expect(rowsOf(capture).map(line)).toContain('2 a=1');
    expect(store.machine.cleanUp(99)).toBe(4);
  });

  test('lets the cleanup remove history as soon as that history has been returned', () => {
    const store = history();
    store.run(compact(6));
    const capture = store.machine.capture();
    store.run(put('a', '3'), put('c', '2'), compact(8));
    const pages = capture.pages(1);
    const given: string[] = [];
    const freed: number[] = [];
    for (const page of pages) {
      given.push(...page.map(line));
      freed.push(store.machine.cleanUp(99));
    }
    // Of the events at the time of the capture, 4 are below its compact revision and not needed.
    expect(freed.filter((count) => count > 0)).toEqual([4, 1]);
    expect(given).toEqual(['scalars', 'a=2', '6 c=1']);
    capture.release();
    expect(store.machine.cleanUp(99)).toBe(1);
    expect(store.machine.history.eventCount).toBe(1);
  });

  test('restores to the same digest even if a compaction and cleanups run while it is being read', () => {
    const store = new Store();
    // Each value has its own memory, which is freed with it.
    for (const letter of 'abcd') store.run(put('k', letter.repeat(20_000)));
    const capture = store.machine.capture();
    store.run(put('k', 'e'.repeat(20_000)));
    store.run(compact(store.machine.revision));
    const rows: StateRow[] = [];
    for (const page of capture.pages(1)) {
      rows.push(...page);
      store.machine.cleanUp(99);
    }
    capture.release();
    expect(restored(rows).digest()).toBe(capture.digest);
  });

  test('throws if another capture is open, if it is read twice, or if it is read after its release', () => {
    const { machine } = history();
    const capture = machine.capture();
    expect(() => machine.capture()).toThrow('only one snapshot may pin the history at a time');
    const pages = capture.pages();
    pages.next();
    expect(() => [...capture.pages()]).toThrow('can be read only once');
    capture.release();
    expect(() => pages.next()).toThrow('was read after its release');
    const next = machine.capture();
    // Releasing the first capture again does not affect the second one.
    capture.release();
    expect(() => machine.capture()).toThrow('only one snapshot may pin the history at a time');
    next.release();
  });

  test.each([
    ['a history of one key', 20_000, () => increment('n', 1n), 4],
    ['keys that were not there', 4_000, (i: number) => put(`k${i}`, ''), 4_000 / 128],
  ])('advances in small steps through %s', (_, count, operationOf, minSteps) => {
    const store = new Store();
    store.run(...Array.from({ length: count }, (_each, i) => operationOf(i)), compact(2));
    const [, ...steps] = store.machine.capture().pages();
    const firstRow = steps.findIndex((page) => page.length > 0);
    expect(steps[firstRow]?.[0]).toMatchObject({ type: 'put', revision: 2 });
    expect(firstRow).toBeGreaterThanOrEqual(minSteps);
    expect(Math.max(...steps.map((page) => page.length))).toBe(128);
  });
});

describe('a state that was captured while thousands of rows changed', () => {
  test('is restored with every key, although keys were added and deleted while the capture was read', () => {
    const store = new Store();
    const count = 2_000;
    store.run(...Array.from({ length: count }, (_, i) => put(keyOf(i), 'before')));
    // There is no other possible key between each of these and the next one.
    store.run(...Array.from({ length: 600 }, (_, i) => put(`x${'\0'.repeat(i)}`, 'before')));
    store.run(compact(store.machine.revision));
    store.run(remove(one(keyOf(7))), put('00008 and a half', 'new'), increment('n', 5n));
    const capture = store.machine.capture();
    const rows: StateRow[] = [];
    for (const page of capture.pages(1)) {
      rows.push(...page);
      const key = keyOf((rows.length * 7_919) % count);
      store.run(store.get(key) === null ? put(key, 'after') : remove(one(key)), put(`${key}+`, 'after'));
      store.run(increment('n', 1n));
    }
    capture.release();
    const machine = restored(rows);
    expect(machine.digest()).toBe(capture.digest);
    expect(machine.keyCount).toBe(count + 601);
    expect(new Set(rows.map(line)).size).toBe(rows.length);
  });

  test('is restored with the deadlines of all leases and sessions, including those that expired in the meantime', () => {
    const { machine } = new Store();
    const count = 5_000;
    const ids = Array.from({ length: count }, (_, i) => BigInt(i + 1));
    const grants = ids.map((id) => request({ type: 'leaseGrant', id, ttlMs: 1_000 }));
    machine.apply(1, 0, grants);
    const opened = machine.apply(
      2,
      0,
      ids.map(() => request({ type: 'sessionOpen', ttlMs: 1_000 })),
    );
    const sessions = opened.map((response) => (response.type === 'sessionOpen' ? response.session : 0n));
    const capture = machine.capture();
    machine.apply(3, 500, [
      ...ids.filter(isThird).map((id) => request({ type: 'leaseRevoke', id })),
      ...sessions.filter(isThird).map((id) => request({ type: 'sessionClose', id })),
      request({ type: 'leaseRenew', ids }),
      request({ type: 'sessionRenew', ids: sessions }),
      ...grants.slice(0, 9),
    ]);
    const steps = [...capture.pages()];
    capture.release();
    // All records have changed since, so many of them must be checked before one can be written.
    expect(steps.slice(0, 2)).toMatchObject([[{ type: 'scalars' }], []]);
    const back = restored(steps.flat());
    expect(back.digest()).toBe(capture.digest);
    expect([back.leaseCount, back.sessionCount]).toEqual([count, count]);
    expect([back.leasesDue(999, 9), back.sessionsDue(999, 9)]).toEqual([[], []]);
    expect([back.leasesDue(1_000, 1), back.sessionsDue(1_000, 1)]).toEqual([[1n], sessions.slice(0, 1)]);
  });
});

describe('a state restored from a snapshot', () => {
  test('responds to a retried request with the original response, and rejects one that was already acknowledged', () => {
    const sessions = new Sessions();
    sessions.write(1, increment('n', 1n));
    sessions.write(2, increment('n', 1n), { acknowledgedThrough: 1 });
    sessions.resolve(3);
    const store = new Store(restored(rowsOf(sessions.store.machine.capture())));
    const again = [1, 2, 3].map((sequence) => ({
      ...request(increment('n', 1n)),
      session: sessions.id,
      sequence,
    }));
    expect(store.machine.apply(store.machine.appliedIndex + 1, 0, again)).toMatchObject([
      { type: 'failure', failure: { code: 'SEQUENCE_ACKNOWLEDGED', acknowledgedThrough: 1 } },
      { type: 'increment', value: 2n },
      { type: 'failure', failure: { code: 'WRITE_CANCELED' } },
    ]);
    expect(store.get('n')).toMatchObject({ value: bytes('2'), version: 2 });
  });

  test('does not bring back a revoked lease that its history still mentions', () => {
    const store = new Store();
    store.run({ type: 'leaseGrant', id: 5n, ttlMs: 100 }, { type: 'leaseGrant', id: 6n, ttlMs: 100 });
    store.run(put('a', ''), compact(2));
    store.machine.cleanUp(99);
    store.run(hanging('a', 5n), hanging('b', 5n), hanging('c', 6n), hanging('b', 6n));
    store.run({ type: 'leaseRevoke', id: 5n });
    const machine = restored(rowsOf(store.machine.capture()));
    expect(machine.leaseCount).toBe(1);
    expect(machine.digest()).toBe(store.machine.digest());
  });

  test('does not know the age of its history, so no compaction is due until the retention time has passed again', () => {
    const store = new Store();
    const kept = { retentionMs: 60_000, retainedRevisions: 1_000_000, retainedBytes: Infinity };
    for (let second = 0; second <= 100; second++) store.runAt(second * 1_000, put('k', String(second)));
    const back = new Store(restored(rowsOf(store.machine.capture())));
    expect(autoCompactionRevision(store.machine.history, kept)).toBe(41);
    expect(autoCompactionRevision(back.machine.history, kept)).toBeNull();
    for (let second = 101; second <= 160; second++) back.runAt(second * 1_000, put('k', String(second)));
    expect(autoCompactionRevision(back.machine.history, kept)).toBeNull();
    back.runAt(161_000);
    expect(autoCompactionRevision(back.machine.history, kept)).toBe(102);
  });
});

describe('restoring a snapshot fails on invalid rows:', () => {
  const scalars = {
    type: 'scalars',
    appliedIndex: 1,
    clusterTimeMs: 0,
    revision: 3,
    compactRevision: 0,
    origin: { revision: 1, idOffset: 0n },
  } as const;
  const sound: readonly StateRow[] = [scalars, written(2, 'a'), written(3, 'b')];

  test.each<[string, readonly StateRow[], string]>([
    ['none at all', [], 'snapshot metadata row is missing'],
    [
      'history that ends before the present',
      sound.slice(0, 2),
      'snapshot history must end at the snapshot revision',
    ],
    [
      'history out of order',
      [scalars, written(3, 'b'), written(2, 'a')],
      'snapshot history rows must be in revision order',
    ],
    [
      'a deletion of what is not there',
      [...sound, gone(4, 'c')],
      'every key in the ordered key set must have a record',
    ],
    [
      'a response without its session',
      [scalars, { type: 'storedResponse', session: 7n, sequence: 1, response: null }],
      'invalid snapshot: stored response must follow its session row',
    ],
  ])('%s', (_, rows, invariant) => {
    expect(restored(sound).revision).toBe(3);
    expect(() => restored(rows)).toThrow(invariant);
  });
});

test('reads at earlier revisions return the same results before and after a snapshot is restored', () => {
  const store = history();
  store.run(compact(4));
  const machine = restored(rowsOf(store.machine.capture()));
  const back = new Store(machine);
  const scan = {
    type: 'scan',
    range: ALL,
    limit: 0,
    reverse: false,
    keysOnly: false,
    countOnly: false,
  } as const;
  for (const revision of [3, 4, 5, 6, 7]) {
    expect(back.historical(revision, scan)).toEqual(store.historical(revision, scan));
  }
  expect(back.historical(4, scan)).toMatchObject({ result: { count: 2 } });
});
