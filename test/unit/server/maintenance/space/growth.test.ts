import { expect, test } from 'vitest';

import type { Operation, TxnStep } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import { SPECS } from '../../../../../src/ops/index.ts';
import { mayGrowStore } from '../../../../../src/server/maintenance/space/pressure-tracker.ts';
import { OPERATIONS } from '../../../wire/samples.ts';

const THERE = Uint8Array.of(1);
const NEW = Uint8Array.of(2);

function isThere(key: Uint8Array): boolean {
  return key[0] === THERE[0];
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

test('the operations that add data are exactly those with the priority sheddable', () => {
  const growing = Object.values(OPERATIONS).filter((operation) => mayGrowStore(operation, () => false));
  const sheddable = Object.values(OPERATIONS).filter(({ type }) => SPECS[type].priority === 'sheddable');
  expect(growing).toContain(put);
  expect(growing).toEqual(sheddable);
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
