import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type { Operation, TxnStep } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedRequest } from '../../../src/kv/contract/request.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import { checkTxn } from '../../../src/wire/operations/txn-check.ts';
import { runs } from '../../support/runs.ts';
import { anyOperation, anyReadTxn, anyTxn } from './arbitraries.ts';
import { Reference } from './reference.ts';

const PAGE = { maxPageRecords: 1_000, maxPageBytes: 1 << 20 };
const anyHistory = fc.array(anyOperation, { maxLength: 15 });

function request(operation: Operation): CommittedRequest {
  return { session: 0n, sequence: 0, acknowledgedThrough: 0, principal: 'node', operation };
}

// Guarantees: DATA-2
test('a transaction creates one revision or none, and a failed one changes nothing', async () => {
  await fc.assert(
    fc.property(anyHistory, fc.array(anyTxn, { minLength: 1, maxLength: 5 }), (before, txns) => {
      const machine = createStateMachine();
      machine.apply(1, 0, before.map(request));
      for (const txn of txns) {
        const { revision, history, appliedIndex } = machine;
        const digest = machine.digest();
        const [response] = machine.apply(appliedIndex + 1, 0, [request(txn)]);
        expect([revision, revision + 1]).toContain(machine.revision);
        if (response?.type === 'failure' || machine.revision === revision) {
          expect(machine.revision).toBe(revision);
          expect(machine.history.eventCount).toBe(history.eventCount);
          expect(machine.digest()).toBe(digest);
        }
      }
    }),
    { numRuns: runs(200) },
  );
});

test('a read-only transaction gives the same result whether it runs as a query or through the log', async () => {
  await fc.assert(
    fc.property(anyHistory, anyReadTxn, (before, txn) => {
      const machine = createStateMachine();
      machine.apply(1, 0, before.map(request));
      const model = new Reference();
      model.apply(0, before);
      const answer = machine.query(txn, PAGE);
      const [response] = machine.apply(2, 0, [request(txn)]);
      const { revision } = machine;
      expect([response]).toEqual(model.apply(0, [txn]));
      expect(response).toEqual(answer.type === 'failure' ? { ...answer, revision } : answer);
    }),
    { numRuns: runs(200) },
  );
});

/** A sequential key is only known when the log is applied. */
function hasSequentialPut(step: TxnStep): boolean {
  if (step.type === 'txn') return [...step.do, ...step.otherwise].some(hasSequentialPut);
  return step.type === 'put' && step.sequential === true;
}

test('a transaction that passes validation never fails with DUPLICATE_KEY when it is applied', async () => {
  let passed = 0;
  await fc.assert(
    fc.property(anyHistory, anyTxn, (before, txn) => {
      const machine = createStateMachine();
      machine.apply(1, 0, before.map(request));
      if (checkTxn(txn, 128) !== null || hasSequentialPut(txn)) return;
      passed += 1;
      const [response] = machine.apply(2, 0, [request(txn)]);
      const failed =
        response?.type === 'failure' && response.failure.code === 'TXN_FAILED' ? response.failure : null;
      expect(failed?.cause.code).not.toBe('DUPLICATE_KEY');
    }),
    { numRuns: runs(300) },
  );
  expect(passed).toBeGreaterThan(runs(50));
});
