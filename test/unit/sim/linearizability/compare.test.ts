import { expect, test } from 'vitest';

import type { Operation, PutOperation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { sameOperation } from '../../../simulator/linearizability/history/compare.ts';
import { bytes } from '../../kv/store.ts';

const plain = {
  type: 'put',
  key: bytes('a'),
  value: bytes('1'),
  conditions: [],
  returnPrevious: false,
} as const;
const txn = (step: PutOperation): Operation => ({ type: 'txn', when: [], do: [step], otherwise: [] });

test('transactions are equal regardless of the order of their fields, and different if any field differs', () => {
  const recorded = txn({ ...plain, sequential: true, lease: 7n });
  expect(sameOperation(recorded, txn({ ...plain, lease: 7n, sequential: true }))).toBe(true);
  expect(sameOperation(recorded, txn({ ...plain, lease: 8n, sequential: true }))).toBe(false);
  expect(sameOperation(recorded, txn({ ...plain, lease: 7n }))).toBe(false);
});
