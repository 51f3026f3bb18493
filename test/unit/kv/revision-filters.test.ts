import { expect, test } from 'vitest';

import type {
  RevisionFilter,
  ScanQuery,
  TxnOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import { ALL, bytes, one, PAGE, put, remove, SCAN, Store, text } from './store.ts';

const NO_BOUND: RevisionFilter = {
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

/** a: created at 2, changed at 5. b: 3. c: created at 4, deleted at 6. */
function filled(): Store {
  const store = new Store();
  store.run(put('a', '1'), put('b', '1'), put('c', '1'), put('a', '2'), remove(one('c')));
  return store;
}

function found(
  store: Store,
  bounds: Partial<RevisionFilter>,
  scan: Partial<ScanQuery> = {},
  revision = 0,
): string {
  const read = { ...SCAN, range: ALL, ...scan };
  const response = store.machine.query(
    { type: 'historical', revision, read, filter: { ...NO_BOUND, ...bounds } },
    PAGE,
  );
  if (response.type !== 'historical' || response.result.type !== 'scan') {
    throw new Error('not the response to a scan');
  }
  const { records, count } = response.result;
  return read.countOnly ? String(count) : records.map((record) => text(record.key)).join('');
}

test.each([
  ['no bound', {}, 'ab'],
  ['the least last change', { minModRevision: 4 }, 'a'],
  ['the least last change, which belongs to it', { minModRevision: 3 }, 'ab'],
  ['the greatest last change', { maxModRevision: 3 }, 'b'],
  ['the least creation', { minCreateRevision: 3 }, 'b'],
  ['the greatest creation', { maxCreateRevision: 2 }, 'a'],
  ['bounds that exclude each other', { minModRevision: 5, maxCreateRevision: 1 }, ''],
])('a scan returns only the records that pass its revision filter: %s', (_what, bounds, keys) => {
  expect(found(filled(), bounds)).toBe(keys);
  expect(found(filled(), bounds, { countOnly: true })).toBe(String(keys.length));
});

test('a scan at an earlier revision filters by the revisions that the records had at that time', () => {
  expect(found(filled(), { minModRevision: 3 }, {}, 4)).toBe('bc');
  expect(found(filled(), { maxModRevision: 2 }, { reverse: true }, 4)).toBe('a');
});

test('a get returns null for a record that does not pass its revision filter', () => {
  const read = { type: 'get', keys: [bytes('a'), bytes('b'), bytes('c')] } as const;
  const filter = { ...NO_BOUND, minModRevision: 4 };
  const response = filled().machine.query({ type: 'historical', revision: 0, read, filter }, PAGE);
  expect(response).toMatchObject({ result: { records: [{ version: 2 }, null, null] } });
});

test('a filtered scan examines a limited number of keys per page, and returns where to continue', () => {
  const store = new Store();
  for (let at = 10; at < 40; at += 1) store.run(put(`k${at}`, ''));
  const limits = { ...PAGE, maxPageRecords: 3 };
  const filter = { ...NO_BOUND, minModRevision: 31 };
  const first = store.machine.query(
    { type: 'historical', revision: 0, read: { ...SCAN, range: ALL }, filter },
    limits,
  );
  expect(first).toMatchObject({ result: { records: [], count: 0, more: true }, resume: bytes('k21') });
});

test('a filtered scan in a transaction sees the writes of the earlier steps', () => {
  const store = filled();
  const read = { ...SCAN, range: ALL };
  const filter = { ...NO_BOUND, minModRevision: 7 };
  const write = {
    type: 'put',
    key: bytes('d'),
    value: bytes('1'),
    conditions: [],
    returnPrevious: false,
  } as const;
  const txn: TxnOperation = {
    type: 'txn',
    when: [],
    do: [
      { type: 'historical', revision: 0, read, filter },
      write,
      { type: 'historical', revision: 0, read, filter },
    ],
    otherwise: [],
  };
  expect(store.response(txn)).toMatchObject({
    results: [
      { result: { count: 0 } },
      { type: 'put' },
      { result: { count: 1, records: [{ modRevision: 7 }] } },
    ],
  });
});
