import { describe, expect, test } from 'vitest';

import type { Operation, TxnOperation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import { ALL, bytes, one, PAGE, remove, SCAN, Store } from './store.ts';

const MIB = 1 << 20;
const LIMIT = { code: 'RESULT_TOO_LARGE', limit: 8 * MIB } as const;
const names = (count: number): Uint8Array[] => Array.from({ length: count }, () => bytes('large'));

function putOf(key: string, value: Uint8Array, returnPrevious = false): Operation {
  return { type: 'put', key: bytes(key), value, conditions: [], returnPrevious };
}

/** `large` has a value of 1 MiB, at revision 2. */
function filled(): Store {
  const store = new Store();
  store.run(putOf('large', new Uint8Array(MIB)));
  return store;
}

function txn(steps: TxnOperation['do']): TxnOperation {
  return { type: 'txn', when: [], do: steps, otherwise: [] };
}

describe('a response contains at most 8 MiB of records', () => {
  test('a get whose result exceeds the limit is rejected as a whole, even if it only names one key many times', () => {
    const { machine } = filled();
    const most = machine.query({ type: 'get', keys: names(7) }, PAGE);
    expect(most).toMatchObject({ type: 'get', records: Array.from({ length: 7 }, () => ({ version: 1 })) });
    expect(machine.query({ type: 'get', keys: names(8) }, PAGE)).toEqual({ type: 'failure', failure: LIMIT });
  });

  test('a get at an earlier revision is rejected if its result exceeds the limit, even if the key is now deleted', () => {
    const store = filled();
    store.run(remove(one('large')));
    expect(store.historical(2, { type: 'get', keys: names(8) })).toEqual({ type: 'failure', failure: LIMIT });
    expect(store.historical(3, { type: 'get', keys: names(8) })).toMatchObject({ type: 'historical' });
  });

  test('a single record always fits, however large it is', () => {
    const store = new Store();
    const value = new Uint8Array(9 * MIB);
    store.run(putOf('a', value));
    const keys = [bytes('absent'), bytes('a')];
    expect(store.machine.query({ type: 'get', keys }, PAGE)).toMatchObject({ type: 'get' });
    expect(store.response(putOf('a', value, true))).toMatchObject({ type: 'put', previous: { version: 1 } });
    expect(store.response(remove(ALL, { returnPrevious: true }))).toMatchObject({ deleted: 1 });
  });

  test('a transaction is undone if the results of all its steps, including nested ones, exceed the limit', () => {
    const store = filled();
    const digest = store.machine.digest();
    const scan = { ...SCAN, range: ALL, reverse: true } as const;
    const get = { type: 'get', keys: names(3) } as const;
    const write = putOf('a', bytes('1'));
    if (write.type !== 'put') throw new Error('not a put');
    const response = store.response(txn([write, get, txn([get, scan]), scan]));
    expect(response).toMatchObject({ failure: { code: 'TXN_FAILED', at: 'do[3]', cause: LIMIT } });
    expect(store.machine.digest()).toBe(digest);
    const failure = { code: 'TXN_FAILED', at: 'do[2]', cause: LIMIT };
    const steps = [get, get, get] as const;
    const readOnly = { type: 'txn', when: [], do: steps, otherwise: [] } as const;
    expect(store.machine.query(readOnly, PAGE)).toEqual({ type: 'failure', failure });
  });

  test('a delete that would return too many bytes of previous records is rejected, but succeeds without them', () => {
    const store = new Store();
    store.run(...Array.from({ length: 8 }, (_, at) => putOf(`k${at}`, new Uint8Array(MIB))));
    const rejected = store.response(remove(ALL, { returnPrevious: true }));
    expect(rejected).toMatchObject({ type: 'failure', failure: LIMIT });
    expect(store.response(remove(ALL))).toMatchObject({ deleted: 8 });
  });
});

test('a transaction that has read too much fails at its next comparison or read, and writes nothing', () => {
  const store = new Store(createStateMachine({ ...STATE_LIMITS, maxTxnReadBytes: MIB }));
  store.run(putOf('large', new Uint8Array(MIB)));
  const compare = { target: ALL, operator: '!=', operand: { type: 'value', value: bytes('x') } } as const;
  const write = { type: 'increment', key: bytes('n'), by: 1n } as const;
  const cause = { code: 'TOO_MANY_OPERATIONS', limit: MIB };
  expect(store.response({ ...txn([write]), when: [compare, compare] })).toMatchObject({
    failure: { at: 'when[1]', cause },
  });
  expect(store.response({ ...txn([write, { type: 'get', keys: names(1) }]), when: [compare] })).toMatchObject(
    { failure: { at: 'do[1]', cause } },
  );
  expect(store.response({ ...txn([write]), when: [compare] })).toMatchObject({ results: [{ value: 1n }] });
});

describe('a transaction that may read four keys', () => {
  const exists = { target: ALL, operator: '>', operand: { type: 'version', number: 0 } } as const;
  const write = { type: 'increment', key: bytes('n'), by: 1n } as const;
  const count = {
    type: 'scan',
    range: ALL,
    limit: 0,
    reverse: false,
    keysOnly: true,
    countOnly: true,
  } as const;
  const pastCount = { type: 'historical', revision: 0, read: count } as const;
  const guarded = { ...txn([write]), when: [exists] };
  const limits = { ...STATE_LIMITS, maxTxnReadKeys: 4, maxTxnReadBytes: MIB };
  const storeOf = (keys: number, valueBytes = 0): Store => {
    const store = new Store(createStateMachine(limits));
    store.run(...Array.from({ length: keys }, (_, at) => putOf(`k${at}`, new Uint8Array(valueBytes))));
    return store;
  };

  test.each([
    { keys: 5, at: 'when[0]', operation: guarded },
    { keys: 3, at: 'when[1]', operation: { ...guarded, when: [exists, exists] } },
    { keys: 3, at: 'do[0].when[0]', operation: { ...guarded, do: [guarded] } },
    { keys: 4, at: 'do[2]', operation: txn([write, pastCount, pastCount]) },
  ])('fails at $at with $keys keys, and writes nothing', ({ keys, at, operation }) => {
    const store = storeOf(keys);
    const cause = { code: 'TOO_MANY_OPERATIONS', limit: 4, unit: 'keys' };
    expect(store.response(operation)).toMatchObject({ failure: { at, cause } });
    expect(store.response(write)).toMatchObject({ value: 1n });
  });

  test('can compare four keys, and then count and delete them', () => {
    const when = [exists, { ...exists, operand: { type: 'count', number: 0 } }] as const;
    const deletion = { type: 'delete', target: ALL, conditions: [], returnPrevious: false } as const;
    expect(storeOf(4).response({ ...txn([count, deletion]), when })).toMatchObject({
      results: [{ count: 4 }, { deleted: 4 }],
    });
  });

  test('can compare a larger range if an early key decides the result', () => {
    expect(storeOf(5).response({ ...guarded, when: [{ ...exists, operator: '=' }] })).toMatchObject({
      succeeded: false,
    });
  });

  test('reaches the byte limit within its first range', () => {
    const when = [{ ...exists, operand: { type: 'value', value: bytes('') } }] as const;
    expect(storeOf(2, MIB).response({ ...guarded, when })).toMatchObject({
      failure: { at: 'when[0]', cause: { limit: MIB } },
    });
  });
});
