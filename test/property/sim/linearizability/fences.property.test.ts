import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import type { Operation, OperationResponse } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { createStateMachine } from '../../../../src/kv/index.ts';
import { fencedExecution, unknownOutcomeFenceExecution } from '../../../simulator/histories/execution.ts';
import type { ClientOperation, CommittedEntry } from '../../../simulator/linearizability/index.ts';
import { checkBlackBox, checkLinearizability } from '../../../simulator/linearizability/index.ts';
import { runs } from '../../../support/runs.ts';

it('both checkers accept the decisions of the state machine about fenced writes', async () => {
  await fc.assert(
    fc.property(fencedExecution(24), ({ history, log }) => {
      expect(checkLinearizability(history, log)).toMatchObject({ verdict: 'legal', report: '' });
      expect(checkBlackBox(history)).toEqual({ type: 'legal' });
    }),
    { numRuns: runs(300) },
  );
});

it('a valid history is accepted even if adding or removing a fence has an unknown outcome', async () => {
  await fc.assert(
    fc.property(unknownOutcomeFenceExecution(24), ({ history, log }) => {
      expect(checkLinearizability(history, log)).toMatchObject({ verdict: 'legal', report: '' });
    }),
    { numRuns: runs(300) },
  );
});

it('both checkers reject a rejected write that is reported as successful, and the reverse', async () => {
  const told = { done: 0, 'kept out': 0 };
  const seen = { done: 0, 'kept out': 0 };
  await fc.assert(
    fc.property(fencedExecution(24), ({ history, log }) => {
      let entry = 0;
      for (const [at, operation] of history.entries()) {
        const forgery = forge(operation, log, entry);
        if (operation.type === 'write' && operation.outcome.type === 'ok') entry += 1;
        if (forgery === null) continue;
        const bad = history.with(at, forgery.operation);
        told[forgery.as] += 1;
        expect(checkLinearizability(bad, log).verdict).toBe('illegal');
        if (checkBlackBox(bad).type === 'illegal') seen[forgery.as] += 1;
      }
    }),
    { numRuns: runs(300) },
  );
  expect(told.done).toBeGreaterThan(runs(50));
  expect(told['kept out']).toBeGreaterThan(runs(50));
  // Without a log, some of these histories can be explained by concurrent operations.
  expect(seen.done).toBeGreaterThan(told.done / 2);
  expect(seen['kept out']).toBeGreaterThan(told['kept out'] / 2);
});

interface Forgery {
  readonly as: 'done' | 'kept out';
  readonly operation: ClientOperation;
}

/** Returns null if there is nothing to falsify. `entry` is the operation's position in the log. */
function forge(call: ClientOperation, log: readonly CommittedEntry[], entry: number): Forgery | null {
  if (call.type !== 'write' || call.outcome.type !== 'ok') return null;
  const { output } = call.outcome;
  const { type, revision } = output;
  const as = (kind: Forgery['as'], forged: OperationResponse): Forgery => ({
    as: kind,
    operation: { ...call, outcome: { type: 'ok', output: forged } },
  });
  if (type === 'put' || type === 'delete' || type === 'increment') {
    return as('kept out', { type: 'failure', revision, failure: { code: 'FENCED', current: null } });
  }
  if (type !== 'failure' || output.failure.code !== 'FENCED') return null;
  const response = withoutFences(call.operation, log.slice(0, entry));
  return response.type === 'failure' ? null : as('done', response);
}

/**
 * Returns the response that the write would have got without fences, so that nothing else is wrong with it.
 */
function withoutFences(operation: Operation, before: readonly CommittedEntry[]): OperationResponse {
  const machine = createStateMachine();
  for (const entry of before) machine.applyBatch(entry, entry);
  const { fence: _, ...free } = { fence: undefined, ...operation };
  const removals = ['a', 'c'].map(
    (prefix) => ({ type: 'fenceRemove', prefix: Buffer.from(prefix) }) as const,
  );
  const requests = [...removals, free].map((each) => ({ ...NO_SESSION, operation: each }));
  return machine.apply(machine.appliedIndex + 1, 0, requests).at(-1) ?? expect.unreachable();
}

const NO_SESSION = { session: 0n, sequence: 0, acknowledgedThrough: 0, principal: 'node' as const };
