import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { isLinearizable } from '../../../simulator/histories/brute-force.ts';
import type { Execution } from '../../../simulator/histories/execution.ts';
import {
  anyExecution,
  knownOutcomeExecution,
  LEASES,
  leasedExecution,
  singleKeyExecution,
} from '../../../simulator/histories/execution.ts';
import type { Mutation } from '../../../simulator/histories/mutations.ts';
import { MUTATION_NAMES, mutate } from '../../../simulator/histories/mutations.ts';
import type { History } from '../../../simulator/linearizability/index.ts';
import {
  checkBlackBox,
  checkLinearizability,
  checkReplay,
} from '../../../simulator/linearizability/index.ts';
import { syntheticLeaseRevokes } from '../../../simulator/linearizability/lease-ends.ts';
import type { StoreModel } from '../../../simulator/linearizability/models/store.ts';
import { storeCall, storeModel } from '../../../simulator/linearizability/models/store.ts';
import { withoutLease } from '../../../simulator/model/leases.ts';
import { runs } from '../../../support/runs.ts';

const KEYS = ['a', 'b', 'c'];
const RUNS = runs(500);

interface Mutant {
  readonly kind: Mutation;
  readonly mutant: Execution;
}

function mutants(
  executions: fc.Arbitrary<Execution>,
  kinds: readonly Mutation[] = MUTATION_NAMES,
): fc.Arbitrary<Mutant> {
  return fc
    .tuple(executions, fc.constantFrom(...kinds), fc.nat(), fc.nat())
    .map(([execution, kind, first, second]) => ({ kind, mutant: mutate(execution, kind, first, second) }))
    .filter((found): found is Mutant => found.mutant !== null);
}

describe('a legal history with one wrong change', () => {
  const small = mutants(fc.oneof(anyExecution(8), singleKeyExecution(8), leasedExecution(8)));

  it('gets the same verdict from the search as from trying all orders', async () => {
    let illegal = 0;
    await fc.assert(
      fc.property(small, ({ mutant: { history } }) => {
        const truth = triedAllOrders(history);
        if (!truth) illegal += 1;
        expect(checkBlackBox(history).type).toBe(truth ? 'legal' : 'illegal');
      }),
      { numRuns: RUNS },
    );
    expect(illegal).toBeGreaterThan(RUNS / 10);
  });

  it('is rejected if no order of its calls explains it, and the two checkers never contradict each other', async () => {
    await fc.assert(
      fc.property(small, ({ mutant: { history, log } }) => {
        const { verdict } = checkLinearizability(history, log);
        expect(verdict).not.toBe('contradiction');
        if (!triedAllOrders(history)) expect(verdict).toBe('illegal');
      }),
      { numRuns: RUNS },
    );
  });

  it('is rejected by the order checker, even if it is long, when a response does not match the log', async () => {
    const plain: readonly Mutation[] = ['contentsOfAnother', 'appliedYetFailed', 'lostFromLog', 'twiceInLog'];
    await fc.assert(
      fc.property(mutants(knownOutcomeExecution(60), plain), ({ mutant: { history, log } }) => {
        expect(checkReplay(history, log).type).toBe('illegal');
      }),
      { numRuns: Math.ceil(RUNS / 4) },
    );
  });
});

function triedAllOrders(history: History): boolean {
  const calls = [...history, ...syntheticLeaseRevokes(history)].flatMap((operation) => {
    const { type, outcome } = operation;
    const ordered = type === 'write' || (outcome.type === 'ok' && outcome.output.level === 'linearizable');
    const isHistorical =
      type === 'write' ? operation.operation.type === 'compact' : operation.query.type === 'historical';
    return ordered && !isHistorical && outcome.type !== 'failed' ? [storeCall(operation)] : [];
  });
  return isLinearizable(withEndsInSight(), calls);
}

/**
 * A model in which leases end only by calls, even without keys. Otherwise the search determines a lease's end
 * only if it matters.
 */
function withEndsInSight(): StoreModel {
  const model = storeModel({ keys: KEYS, leases: LEASES, granted: new Set() });
  return {
    ...model,
    step(state, input, output) {
      const after = model.step(state, input, output);
      return after?.leases.size === state.leases.size ? after : null;
    },
    stepUnknown(state, input) {
      const { call } = input;
      if (call.type === 'read' || call.operation.type !== 'leaseRevoke') {
        return model.stepUnknown(state, input);
      }
      return state.leases.has(call.operation.id) ? withoutLease(state, call.operation.id) : null;
    },
  };
}
