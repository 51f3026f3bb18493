import { expect, test, vi } from 'vitest';

import { EVENTS_PER_PAGE } from '../../../src/kv/history/event-page.ts';
import { unwrapEventNumber } from '../../../src/kv/history/history.ts';
import { ALL, between, bytes, compact, increment, one, put, remove, SCAN, Store, text } from './store.ts';

/** Revisions 2 to 6: a = 1, b = 1, a = 2, b deleted, c = 1. */
function history(): Store {
  const store = new Store();
  store.run(put('a', '1'), put('b', '1'), put('a', '2'), remove(one('b')), put('c', '1'));
  return store;
}

/** Returns the state like `a=2 c=1`, or the reason why it cannot be read. */
function stateAt(store: Store, revision: number): string {
  const response = store.historical(revision, { ...SCAN, range: ALL });
  if (response.type === 'failure') return response.failure.code;
  if (response.type !== 'historical' || response.result.type !== 'scan') {
    throw new Error('not the response to a scan');
  }
  return response.result.records.map(({ key, value }) => `${text(key)}=${text(value)}`).join(' ');
}

// Guarantees: DATA-4, READ-4
test('a read at an earlier revision returns the state at that revision, and the empty store at revision 1', () => {
  const store = history();
  const states = [1, 2, 3, 4, 5, 6, 7].map((revision) => stateAt(store, revision));
  expect(states).toEqual(['', 'a=1', 'a=1 b=1', 'a=2 b=1', 'a=2', 'a=2 c=1', 'FUTURE_REVISION']);
});

test('reading the first value of a key that was changed 100,000 times takes fewer than 1,000 steps', () => {
  const store = new Store();
  const increments = Array.from({ length: 1_000 }, () => increment('hits', 1n));
  for (let entry = 0; entry < 100; entry += 1) store.run(...increments);
  const looks = vi.spyOn(DataView.prototype, 'getFloat64');
  expect(stateAt(store, 2)).toBe('hits=1');
  const count = looks.mock.calls.length;
  looks.mockRestore();
  expect(count).toBeLessThan(1_000);
});

test.each([
  ['a put', 3, 'COMPACTED', 'a=1 b=1', 'a=2 b=1'],
  ['a deletion', 5, 'COMPACTED', 'a=2', 'a=2 c=1'],
  ['the present', 6, 'COMPACTED', 'a=2 c=1', 'FUTURE_REVISION'],
])(
  'after a compaction to the revision of %s, that revision can be read and the one before it cannot',
  (_what, compactRevision, below, at, above) => {
    const store = history();
    expect(store.response(compact(compactRevision))).toEqual({
      type: 'compact',
      revision: 6,
      compactRevision,
    });
    const read = (): string[] =>
      [compactRevision - 1, compactRevision, compactRevision + 1].map((revision) => stateAt(store, revision));
    expect(read()).toEqual([below, at, above]);
    store.machine.cleanUp(Number.POSITIVE_INFINITY);
    expect(read()).toEqual([below, at, above]);
  },
);

test('a compaction to an already compacted or a future revision is rejected, and no compaction creates a revision', () => {
  const store = history();
  const [first, again, lower, future] = store.run(compact(4), compact(4), compact(2), compact(8));
  expect(first).toEqual({ type: 'compact', revision: 6, compactRevision: 4 });
  const rejected = { type: 'failure', revision: 6, failure: { code: 'COMPACTED', compactRevision: 4 } };
  expect([again, lower]).toEqual([rejected, rejected]);
  expect(future).toMatchObject({ failure: { code: 'FUTURE_REVISION', revision: 6 } });
  expect(store.machine.history).toMatchObject({ compactRevision: 4, revision: 6 });
});

test('when the whole history is removed, the current state can still be read, and nothing else is kept', () => {
  const store = history();
  const present = stateAt(store, 6);
  expect(store.response(compact(7))).toEqual({ type: 'compact', revision: 6, compactRevision: 7 });
  store.machine.cleanUp(Number.POSITIVE_INFINITY);
  expect(store.machine.history.eventCount).toBe(0);
  expect([5, 6, 7].map((revision) => stateAt(store, revision))).toEqual([
    'COMPACTED',
    present,
    'FUTURE_REVISION',
  ]);
  store.run(put('new', 'x'));
  expect(stateAt(store, 6)).toBe('COMPACTED');
});

test('a cleanup removes at most the requested number of events, and keeps those from the compaction revision on', () => {
  const store = history();
  store.run(compact(5));
  const counts = [2, 2, 2].map((maxEvents) => store.machine.cleanUp(maxEvents));
  // Revisions 2, 3 and 4 are removed. Revision 5, the deletion at the compact revision, and 6 stay.
  expect(counts).toEqual([2, 1, 0]);
  expect(store.machine.history.eventCount).toBe(2);
});

test('a key that is repeatedly created and deleted is found at each revision', () => {
  const store = new Store();
  for (let life = 0; life < 200; life++) store.run(put('k', String(life)), remove(one('k')));
  for (let life = 0; life < 200; life++) {
    expect(stateAt(store, 2 + 2 * life)).toBe(`k=${life}`);
    expect(stateAt(store, 3 + 2 * life)).toBe('');
  }
  store.run(compact(300));
  store.machine.cleanUp(Number.POSITIVE_INFINITY);
  expect([299, 300, 301, 400].map((revision) => stateAt(store, revision))).toEqual([
    'COMPACTED',
    'k=149',
    '',
    'k=199',
  ]);
});

/** The state after alternating 100 increments with another put. */
function expected(revision: number): string {
  return `n=${revision - 1 - Math.floor((revision - 1) / 101)}`;
}

test('a key with very many changes can be read at any revision, also after some events are removed', () => {
  const store = new Store();
  for (let entry = 0; entry < 300; entry++) {
    store.run(...Array.from({ length: 100 }, () => increment('n', 1n)), put(`other ${entry % 7}`, ''));
  }
  const counterAt = (revision: number): string => stateAt(store, revision).split(' ')[0] ?? '';
  for (let revision = 2; revision <= 30_301; revision += 997) {
    expect(counterAt(revision)).toBe(expected(revision));
  }
  store.run(compact(12_345));
  while (store.machine.cleanUp(1_000) > 0);
  for (let revision = 12_345; revision <= 30_301; revision += 499) {
    expect(counterAt(revision)).toBe(expected(revision));
  }
});

test('a scan at an earlier revision examines a limited number of keys per page, and returns where to continue', () => {
  const store = new Store();
  store.run(put('z', 'then'));
  const { revision } = store.machine;
  store.run(...Array.from({ length: 20 }, (_, i) => put(`k${String(i).padStart(2, '0')}`, 'later')));
  const limits = { maxPageRecords: 2, maxPageBytes: 1 << 20 };
  const first = store.historical(revision, { ...SCAN, range: ALL }, limits);
  expect(first).toEqual({
    type: 'historical',
    result: { type: 'scan', records: [], count: 0, more: true },
    resume: bytes('k07'),
  });
  const last = store.historical(revision, { ...SCAN, range: between('k15\0', '') }, limits);
  expect(last).toMatchObject({ result: { count: 1, more: false }, resume: null });
  const counted = store.historical(
    revision,
    { ...SCAN, range: between('k15\0', ''), countOnly: true },
    limits,
  );
  expect(counted).toMatchObject({ result: { records: [], count: 1 }, resume: null });
});

test.each([false, true])(
  'a scan at an earlier revision returns the same page before and after history is cleaned up (reverse: %s)',
  (reverse) => {
    const swept = new Store();
    const dusty = new Store();
    for (const store of [swept, dusty]) {
      store.run(...['a', 'b', 'c', 'd', 'e'].map((key) => put(key, 'then')));
      store.run(remove(one('b')), remove(one('c')), remove(one('d')));
      store.run(put('z', 'now'), compact(store.machine.revision));
    }
    while (swept.machine.cleanUp(1_000) > 0);
    const { compactRevision } = dusty.machine.history;
    for (const maxPageRecords of [1, 2, 3]) {
      const limits = { maxPageRecords, maxPageBytes: 1 << 20 };
      const query = { ...SCAN, range: ALL, limit: 1, reverse };
      expect(dusty.historical(compactRevision, query, limits)).toEqual(
        swept.historical(compactRevision, query, limits),
      );
      const resume = reverse ? bytes('e') : bytes('a');
      expect(dusty.historical(compactRevision, query, limits)).toMatchObject({
        result: { count: 1, more: true },
        resume,
      });
    }
  },
);

test('a scan at a recent revision does not examine the keys that were deleted long before', () => {
  const store = new Store();
  store.run(...Array.from({ length: 5_000 }, (_, at) => put(`k${at}`, '')), remove(ALL));
  store.run(put('a', '1'), put('x', '1'), put('y', '1'), put('z', '1'));
  const { revision } = store.machine;
  store.run(remove(one('y')), put('y', '2'), remove(between('x', 'z')), put('x', '2'), put('b', '2'));
  expect(stateAt(store, revision)).toBe('a=1 x=1 y=1 z=1');
  expect(stateAt(store, 0)).toBe('a=1 b=2 x=2 z=1');
});

test('looking up the revision at a given time never returns a revision that was created after that time', () => {
  const store = new Store();
  for (let second = 0; second <= 100; second++) store.runAt(second * 1_000, put('k', String(second)));
  const { history: info } = store.machine;
  // Second s creates revision s + 2. One revision is sampled every ten seconds, and the last one is always
  // known.
  expect([-1, 0, 9_999, 10_000, 55_000, 100_000].map((timeMs) => info.revisionAt(timeMs))).toEqual([
    0, 1, 11, 11, 51, 102,
  ]);
});

test('after 3,000 hours without a compaction, the revision at a given time is still found to within ten hours', () => {
  const store = new Store();
  const hourMs = 3_600_000;
  for (let hour = 0; hour < 3_000; hour++) store.runAt(hour * hourMs, put('k', String(hour)));
  const revision = store.machine.history.revisionAt(1_500 * hourMs);
  expect(revision).toBeGreaterThan(1_490);
  expect(revision).toBeLessThanOrEqual(1_502);
});

test('the full number of a history event is recovered from its low 31 bits, even after they wrap around', () => {
  const ends = 2 ** 31;
  for (const front of [1, ends - 2, ends, 5 * ends - 1]) {
    for (const event of [front, front + 1, front + 3, front + ends - 1]) {
      expect(unwrapEventNumber(event % ends, front)).toBe(event);
    }
  }
});

test('revisions stay readable when their pages move to mapped memory and the buffers are reused', () => {
  const store = new Store();
  const count = 7 * EVENTS_PER_PAGE;
  // Each key is created and then replaced twice, so creations fall on other slots in each page.
  for (let event = 0; event < count; event += 1) store.run(put(`${Math.floor(event / 3)}`, `${event}`));
  for (let event = 0; event < count; event += 64) {
    const before = store.historical(event + 1, { ...SCAN, range: one(`${Math.floor(event / 3)}`) });
    const records = event % 3 === 0 ? [] : [{ value: bytes(`${event - 1}`) }];
    expect(before).toMatchObject({ result: { records } });
  }
});
