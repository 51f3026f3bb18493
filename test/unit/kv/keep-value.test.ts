import { expect, test } from 'vitest';

import { type Operation, StateRestorer } from '../../../src/kv/index.ts';
import { stateStream } from '../../support/state-stream.ts';
import { ALL, bytes, compact, put, remove, Store } from './store.ts';

const VALUE = 'v'.repeat(100_000);
const TOUCH = {
  type: 'put',
  key: bytes('a'),
  value: 'keep',
  conditions: [],
  returnPrevious: false,
  ttlMs: 1_000,
} as const satisfies Operation;

function touched(): Store {
  const store = new Store();
  store.run(put('a', VALUE), ...Array.from({ length: 100 }, () => TOUCH));
  return store;
}

test('a put that keeps its value gives the same state as a put of that value', () => {
  const store = new Store();
  store.run(put('a', VALUE), ...Array.from({ length: 100 }, () => ({ ...TOUCH, value: bytes(VALUE) })));
  expect(touched().machine.digest()).toBe(store.machine.digest());
});

test.each([0, 50])(
  'a kept value is stored once in memory, in a snapshot and after loading it (compacted to %i)',
  (revision) => {
    const store = touched();
    store.run(compact(revision));
    const rows = [...store.machine.capture().pages()].flat();
    expect(stateStream(rows).length).toBeLessThan(1.1 * VALUE.length);
    const restorer = new StateRestorer();
    for (const row of rows) restorer.add(row);
    for (const each of [store, new Store(restorer.finish())]) {
      expect(each.machine.values.memoryBytes).toBe(VALUE.length);
      expect(each.historical(60, { type: 'get', keys: [bytes('a')] })).toMatchObject({
        result: { records: [{ version: 59, value: { length: VALUE.length } }] },
      });
    }
  },
);

test('a kept value is freed with its last revision, also after a failed transaction', () => {
  const store = touched();
  expect(
    store.response({ type: 'txn', when: [], do: [TOUCH, { ...TOUCH, key: bytes('absent') }], otherwise: [] })
      .type,
  ).toBe('failure');
  const freeHistory = (): number => {
    store.run(compact(store.machine.revision + 1));
    store.machine.cleanUp(1_000);
    return store.machine.values.memoryBytes;
  };
  expect(freeHistory()).toBe(VALUE.length);
  store.run(remove(ALL));
  expect(freeHistory()).toBe(0);
});

test('history counts a value when it is deleted, and keeps that deletion readable until later changes fill it', () => {
  const store = touched();
  const due = (): number => store.machine.history.revisionKeeping(VALUE.length);
  expect(due()).toBe(0);
  const { revision } = store.response(remove(ALL));
  expect(due()).toBe(revision - 1);
  store.run(put('b', VALUE), put('b', ''));
  expect(due()).toBe(revision + 1);
});
