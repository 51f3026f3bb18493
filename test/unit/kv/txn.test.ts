import { describe, expect, test } from 'vitest';

import type {
  Compare,
  KeyRange,
  Operand,
  OperationResponse,
  TxnOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import { ALL, between, bytes, compact, increment, one, put, remove, SCAN, Store, text } from './store.ts';

type Parts = Partial<Omit<TxnOperation, 'type'>>;

function txn({ when = [], do: steps = [], otherwise = [] }: Parts): TxnOperation {
  return { type: 'txn', when, do: steps, otherwise };
}

function write(operation: ReturnType<typeof put>): TxnOperation['do'][number] {
  const { type } = operation;
  if (type === 'put' || type === 'delete' || type === 'increment') return operation;
  throw new Error(`a ${type} stands alone`);
}

const set = (key: string, value: string): TxnOperation['do'][number] => write(put(key, value));
const add = (key: string, by: bigint): TxnOperation['do'][number] => write(increment(key, by));
const drop = (range: KeyRange): TxnOperation['do'][number] => write(remove(range));
const get = (key: string): TxnOperation['do'][number] => ({ type: 'get', keys: [bytes(key)] });

function compared(target: KeyRange, operator: Compare['operator'], operand: Operand): Compare {
  return { target, operator, operand };
}

const value = (expected: string): Operand => ({ type: 'value', value: bytes(expected) });
const version = (number: number): Operand => ({ type: 'version', number });

/** a = 1 at revision 2, b = 2 at 3 and 4. */
function filled(): Store {
  const store = new Store();
  store.run(put('a', '1'), put('b', '1'), put('b', '2'));
  return store;
}

function contents(store: Store): string {
  return store
    .scan(ALL)
    .records.map((record) => `${text(record.key)}=${text(record.value)}@${record.modRevision}`)
    .join(' ');
}

function failedAt(response: OperationResponse): string {
  if (response.type !== 'failure' || response.failure.code !== 'TXN_FAILED') {
    throw new Error('it did not fail');
  }
  return `${response.failure.at}: ${response.failure.cause.code}`;
}

describe('a comparison', () => {
  const cases: readonly (readonly [string, Compare, boolean])[] = [
    ['a value that is there', compared(one('a'), '=', value('1')), true],
    ['a value that is less', compared(one('a'), '<', value('2')), true],
    ['a value that is a prefix', compared(one('a'), '<', value('10')), true],
    ['a value that is not greater', compared(one('a'), '>', value('1')), false],
    ['another value', compared(one('a'), '!=', value('2')), true],
    ['any value where nothing is', compared(one('x'), '!=', value('2')), false],
    ['a version', compared(one('b'), '=', version(2)), true],
    ['version 0 where nothing is', compared(one('x'), '=', version(0)), true],
    ['a version above one where nothing is', compared(one('x'), '<', version(1)), true],
    ['createRevision', compared(one('b'), '=', { type: 'createRevision', number: 3 }), true],
    ['modRevision', compared(one('b'), '>', { type: 'modRevision', number: 3 }), true],
    ['no lease', compared(one('b'), '=', { type: 'lease', lease: 0n }), true],
    ['no lease where nothing is', compared(one('x'), '=', { type: 'lease', lease: 0n }), true],
    ['a negative lease', compared(one('b'), '>', { type: 'lease', lease: -1n }), true],
    ['every key of a range', compared(ALL, '>', version(0)), true],
    ['all but one key of a range', compared(ALL, '=', version(1)), false],
    ['numbers in an empty range', compared(between('x', 'z'), '=', version(0)), true],
    ['values in an empty range', compared(between('x', 'z'), '!=', value('1')), false],
  ];

  test.each(cases)('of %s determines the branch', (_what, compare, holds) => {
    const response = filled().response(
      txn({ when: [compare], do: [set('c', 'yes')], otherwise: [set('c', 'no')] }),
    );
    expect(response).toMatchObject({ type: 'txn', succeeded: holds, revision: 5 });
  });

  test('that fails makes the transaction take the other branch, and a transaction without comparisons succeeds', () => {
    const compares = [compared(one('a'), '=', value('1')), compared(one('b'), '=', value('1'))];
    expect(filled().response(txn({ when: compares }))).toMatchObject({ succeeded: false });
    expect(filled().response(txn({}))).toMatchObject({ succeeded: true });
  });
});

// Guarantees: READ-5
test('all changes of a transaction have the same revision, and each step sees the changes of the earlier steps', () => {
  const store = filled();
  const response = store.response(
    txn({ do: [get('c'), set('c', '41'), get('c'), add('n', 2n), drop(one('a')), { ...SCAN, range: ALL }] }),
  );
  if (response.type !== 'txn') throw new Error('it failed');
  const [before, , after, sum, gone, all] = response.results;
  expect(before).toEqual({ type: 'get', records: [null] });
  expect(after).toMatchObject({ records: [{ value: bytes('41'), modRevision: 5 }] });
  expect(sum).toEqual({ type: 'increment', revision: 5, value: 2n });
  expect(gone).toMatchObject({ deleted: 1 });
  expect(all).toMatchObject({ count: 3, more: false });
  expect(contents(store)).toBe('b=2@4 c=41@5 n=2@5');
  expect(store.machine.revision).toBe(5);
});

test('a transaction without writes creates no revision, whichever branch it takes', () => {
  const store = filled();
  store.run(
    txn({ do: [get('a')] }),
    txn({ when: [compared(one('a'), '=', version(9))], do: [set('a', 'x')] }),
    txn({ do: [drop(one('nothing'))] }),
  );
  expect(store.machine.revision).toBe(4);
});

test.each([
  ['a condition', { ...put('b', '3', { conditions: [{ type: 'absent' }] }) }, 'CONFLICT'],
  ['what is no counter', increment('word', 1n), 'NOT_A_COUNTER'],
  ['a sum beyond 64 bits', increment('big', 1n), 'COUNTER_OVERFLOW'],
] as const)(
  'a step that fails on %s undoes the whole transaction, and the error names that step',
  (_what, step, code) => {
    const store = filled();
    store.run(put('word', 'x'), put('big', '9223372036854775807'), compact(3), put('d', '4'));
    const before = { contents: contents(store), digest: store.machine.digest() };
    const steps = [set('a', 'again'), drop(one('d')), add('n', 1n), write(step)];
    const response = store.response(txn({ do: [set('c', '1'), txn({ do: steps })] }));
    expect(failedAt(response)).toBe(`do[1].do[3]: ${code}`);
    expect(response.type === 'failure' && response.revision).toBe(7);
    expect({ contents: contents(store), digest: store.machine.digest() }).toEqual(before);
    expect(store.response(put('z', ''))).toMatchObject({ revision: 8 });
  },
);

test('a read of a compacted revision undoes the whole transaction', () => {
  const store = filled();
  store.run(compact(3));
  const read = { type: 'historical', revision: 2, read: { type: 'get', keys: [bytes('a')] } } as const;
  expect(failedAt(store.response(txn({ do: [set('a', 'x'), read] })))).toBe('do[1]: COMPACTED');
  expect(contents(store)).toBe('a=1@2 b=2@4');
});

test('the comparisons of a nested transaction see the state from before the outer transaction', () => {
  const store = filled();
  const inner = txn({
    when: [compared(one('a'), '=', value('1'))],
    do: [set('c', 'old')],
    otherwise: [set('c', 'new')],
  });
  store.run(txn({ do: [set('a', '9'), inner] }));
  expect(contents(store)).toBe('a=9@5 b=2@4 c=old@5');
});

test.each([
  ['two puts', [set('k', '1'), set('k', '2')], 'do[1]: DUPLICATE_KEY'],
  ['a put and an increment', [set('k', '1'), add('k', 1n)], 'do[1]: DUPLICATE_KEY'],
  ['an increment by 0 and a put', [add('a', 0n), set('a', '2')], 'do[1]: DUPLICATE_KEY'],
  ['a put, then a deletion of its range', [set('k', '1'), drop(ALL)], 'do[1]: DUPLICATE_KEY'],
  ['a deletion, then a put of what it deleted', [drop(ALL), set('a', '1')], 'do[1]: DUPLICATE_KEY'],
  ['a put in a nested one', [set('k', '1'), txn({ do: [set('k', '2')] })], 'do[1].do[0]: DUPLICATE_KEY'],
] as const)(
  'a transaction that writes one key twice fails with DUPLICATE_KEY when it is applied: %s',
  (_what, steps, verdict) => {
    const store = filled();
    expect(failedAt(store.response(txn({ do: [...steps] })))).toBe(verdict);
    expect(store.machine.revision).toBe(4);
  },
);

test('deleting a key twice is the same as deleting it once', () => {
  const store = filled();
  const response = store.response(txn({ do: [drop(one('a')), drop(ALL), drop(ALL)] }));
  expect(response).toMatchObject({ results: [{ deleted: 1 }, { deleted: 1 }, { deleted: 0 }] });
});

test('a read at an earlier revision sees either all changes of a transaction or none', () => {
  const store = filled();
  store.run(txn({ do: [set('a', '9'), drop(one('b'))] }), put('b', 'later'));
  const read = { type: 'get', keys: [bytes('a'), bytes('b')] } as const;
  expect(store.historical(4, read)).toMatchObject({
    result: { records: [{ value: bytes('1') }, { version: 2 }] },
  });
  expect(store.historical(5, read)).toMatchObject({ result: { records: [{ value: bytes('9') }, null] } });
});

test('a transaction that recreates a deleted key and then fails leaves the history of that key intact', () => {
  const store = filled();
  store.run(remove(one('a')), put('word', 'x'));
  expect(failedAt(store.response(txn({ do: [set('a', 'again'), add('word', 1n)] })))).toBe(
    'do[1]: NOT_A_COUNTER',
  );
  const read = { type: 'get', keys: [bytes('a')] } as const;
  expect(store.historical(4, read)).toMatchObject({ result: { records: [{ value: bytes('1') }] } });
  expect(store.get('a')).toBe(null);
});
