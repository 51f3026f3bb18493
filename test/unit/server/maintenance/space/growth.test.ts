import { expect, test } from 'vitest';
import type { Operation, TxnStep } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import { mayGrowStore } from '../../../../../src/server/maintenance/space/shortage-tracker.ts';
import { OPERATIONS } from '../../../wire/samples.ts';

const THERE = Uint8Array.of(1);
const NEW = Uint8Array.of(2);

function isThere(key: Uint8Array): boolean {
  return key[0] === THERE[0];
}

function queueKey(rest: string): Uint8Array {
  return Buffer.from(`~queue/q#${rest}`);
}

function txn(steps: Partial<Record<'do' | 'otherwise', readonly TxnStep[]>>): Operation & TxnStep {
  return { type: 'txn', when: [], do: [], otherwise: [], ...steps };
}

const { put } = OPERATIONS;
const get: TxnStep = { type: 'get', keys: [NEW] };
const remove: TxnStep = {
  type: 'delete',
  target: { start: THERE, end: null },
  conditions: [],
  returnPrevious: false,
};

test('only puts, increments that create a key, transactions with one of them, and imports add data', () => {
  const growing = Object.values(OPERATIONS).filter((operation) => mayGrowStore(operation, () => false));
  expect(growing.map(({ type }) => type)).toEqual(['put', 'increment', 'txn', 'importBatch']);
});

test('an increment of an existing key adds no data', () => {
  expect(mayGrowStore({ type: 'increment', key: NEW, by: 1n }, isThere)).toBe(true);
  expect(mayGrowStore({ type: 'increment', key: THERE, by: 1n }, isThere)).toBe(false);
});

test('a transaction adds data if any of its branches may, at any depth', () => {
  const counts: TxnStep = { type: 'increment', key: THERE, by: 1n };
  expect(mayGrowStore(txn({ do: [get, remove, counts] }), isThere)).toBe(false);
  expect(mayGrowStore(txn({ do: [remove], otherwise: [put] }), isThere)).toBe(true);
  expect(mayGrowStore(txn({ do: [txn({ otherwise: [txn({ do: [put] })] })] }), isThere)).toBe(true);
});

test('a transaction that moves a job adds no data, unless it could be repeated to fill the store', () => {
  const ID = '0000000000000007';
  const putOf = (rest: string, bytes = 10): TxnStep => ({
    type: 'put',
    key: queueKey(rest),
    value: new Uint8Array(bytes),
    conditions: [],
    returnPrevious: false,
  });
  const target = { start: queueKey(`ready/${ID}`), end: null };
  const leave: TxnStep = { type: 'delete', target, conditions: [], returnPrevious: false };
  const guarded = (steps: readonly TxnStep[], number = 7): Operation & TxnStep => ({
    type: 'txn',
    when: [{ target, operator: '=', operand: { type: 'modRevision', number } }],
    do: steps,
    otherwise: [],
  });
  const running = putOf(`running/${ID}`);
  const claim = guarded([leave, running, putOf(`taken/${ID}`)]);
  expect(mayGrowStore(claim, isThere)).toBe(false);
  const growing = [
    txn({ do: [leave, running] }),
    guarded([leave, running], 0),
    guarded([running]),
    guarded([leave, running, putOf(`dead/${ID}`)]),
    guarded([leave, putOf('running/0000000000000008')]),
    guarded([leave, putOf(`item/${ID}`)]),
    guarded([leave, putOf(`running/${ID}`, 2_049)]),
    guarded([leave, running, put]),
    txn({ do: [claim, guarded([leave, putOf(`dead/${ID}`)])] }),
  ];
  expect(growing.map((operation) => mayGrowStore(operation, isThere))).toEqual(growing.map(() => true));
});
