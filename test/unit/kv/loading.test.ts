import { expect, test } from 'vitest';

import { WorkMeter } from '../../../src/kv/cost/meter.ts';
import { type Operation, StateRestorer, type StateRow } from '../../../src/kv/index.ts';
import { sortKeys } from '../../../src/kv/tables/sort-keys.ts';
import { ALL, between, compact, one, put, remove, request, Store } from './store.ts';

const KEYS = Array.from({ length: 900 }, (_, n) => `key/${(n * 7_919) % 1_009}`);

function original(): Store {
  const store = new Store();
  store.run(...KEYS.map((key) => put(key, 'v')));
  store.run(compact(400), ...KEYS.slice(300, 500).map((key) => remove(one(key))));
  return store;
}

function rowsOf({ machine }: Store, order?: 'as stored'): StateRow[] {
  const capture = machine.capture(order);
  const rows = [...capture.pages()].flat();
  capture.release();
  return rows;
}

function load(rows: readonly StateRow[]): Store {
  const restorer = new StateRestorer();
  for (const row of rows) restorer.add(row);
  return new Store(restorer.finish());
}

/** Applies the next entry, and returns how often it has paused. */
function pausesOf({ machine }: Store, operation: Operation): number {
  machine.begin(
    { index: machine.appliedIndex + 1, term: 1 },
    { rules: '0.4', clusterTimeMs: 0, requests: [request(operation)] },
  );
  let pauses = 0;
  for (; machine.isUnfinished; pauses += 1) machine.advance(1);
  return pauses;
}

test.each([
  ['its last entry', 3, put('last', 'v')],
  ['the first entry that reads a range', 100, remove(between('x', 'y'))],
])('a replay sorts the keys once and in steps, in %s', (_, entries, sorting) => {
  const expected = original();
  const store = load(rowsOf(expected));
  store.machine.sortKeysAt(store.machine.appliedIndex + entries);
  const log = [put('a', 'v'), remove(one('key/0')), sorting, put('b', 'v')];
  expect(log.map((operation) => pausesOf(store, operation) > 5)).toEqual([false, false, true, false]);
  for (const operation of log) expected.run(operation);
  expect(store.keys(ALL)).toEqual(expected.keys(ALL));
  expect(store.machine.digest()).toBe(expected.machine.digest());
});

test('a snapshot with records in the order of their rows has the same state', () => {
  const expected = original();
  const store = load(rowsOf(expected, 'as stored'));
  expect(store.machine.keyCount).toBe(700);
  expect(store.machine.digest()).toBe(expected.machine.digest());
  expect(rowsOf(store)).toEqual(rowsOf(expected));
});

test('a snapshot with two records of one key is rejected', () => {
  const rows = rowsOf(original()).flatMap((row): StateRow[] => (row.type === 'record' ? [row, row] : [row]));
  expect(() => load(rows)).toThrow('at most one record for each key');
});

test('keys are sorted by their bytes, also if one is a prefix of others', () => {
  const keys = ['', '\0', 'a', '\x80', '\xff'].flatMap((head) =>
    KEYS.concat(Array.from({ length: 60 }, (_, n) => `z${'\0'.repeat(n)}`)).map((key) => head + key),
  );
  const sorted: string[] = [];
  Array.from(sortKeys([...keys], new WorkMeter(), (key) => sorted.push(key)));
  expect(sorted).toEqual(keys.toSorted());
});

test('keys are sorted if large groups of them share prefixes of many lengths', () => {
  const keys = Array.from({ length: 20_000 }, (_, n) => {
    const digits = ((n * 7_919) % 20_011).toString(3);
    return digits.replaceAll('0', '\0').replaceAll('2', '\xff'.repeat(4));
  });
  const sorted: string[] = [];
  Array.from(sortKeys(keys, new WorkMeter(), (key) => sorted.push(key)));
  expect(sorted).toEqual(keys.toSorted());
});
