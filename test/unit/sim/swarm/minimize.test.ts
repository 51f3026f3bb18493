import { expect, test } from 'vitest';

import { InvariantViolation } from '../../../simulator/invariants/model/invariant.ts';
import { failureSignature, minimize, withFaults } from '../../../simulator/swarm/minimize.ts';
import { generatePlan } from '../../../simulator/swarm/plan/generate-plan.ts';
import type { RunPlan } from '../../../simulator/swarm/plan/plan.ts';

const plan = generatePlan(11);
const held = new InvariantViolation('another invariant', null, 0, 'of no matter');

/** Returns a function that reports a violation if the plan contains all of these faults of `plan`. */
function breaksWith(...indexes: readonly number[]) {
  return async (tried: RunPlan): Promise<void> => {
    const needed = indexes.map((place) => plan.faults[place]);
    if (needed.every((fault) => fault !== undefined && tried.faults.includes(fault))) {
      throw new InvariantViolation('the invariant', null, 0, 'it was broken');
    }
    return await Promise.resolve();
  };
}

async function breaksOneOrAnother(tried: RunPlan): Promise<void> {
  await breaksWith(5)(tried);
  throw held;
}

test('the plan that these tests minimize has more than 15 faults', () => {
  expect(plan.faults.length).toBeGreaterThan(15);
});

test.each([[[3]], [[0]], [[14]], [[2, 9]], [[1, 7, 13]]])(
  'minimizing keeps exactly the faults that cause the violation: %j',
  async (indexes) => {
    expect((await minimize(plan, 'the invariant', 500, breaksWith(...indexes))).indexes).toEqual(indexes);
  },
);

test('minimizing removes all faults if the violation occurs without any', async () => {
  expect((await minimize(plan, 'the invariant', 500, breaksWith())).indexes).toEqual([]);
});

test('minimizing ignores runs that violate a different invariant', async () => {
  expect((await minimize(plan, 'the invariant', 500, breaksOneOrAnother)).indexes).toEqual([5]);
});

test('minimizing stops after its maximum number of runs and returns the result so far', async () => {
  const { indexes, runs } = await minimize(plan, 'the invariant', 3, breaksWith(4));
  expect(runs).toBe(3);
  expect(indexes).toContain(4);
  expect(indexes.length).toBeLessThan(plan.faults.length);
});

test('minimizing asks before each run, and returns the result so far when it is told to stop', async () => {
  const asked: number[] = [];
  const { indexes, runs } = await minimize(plan, 'the invariant', 500, breaksWith(4), (soFar) => {
    asked.push(soFar.runs);
    return soFar.runs < 2;
  });
  expect([runs, asked.slice(0, 3)]).toEqual([2, [0, 1, 2]]);
  expect(indexes).toContain(4);
});

test('removing faults from a plan leaves the remaining faults and all other settings unchanged', () => {
  const less = withFaults(plan, [1, 4]);
  expect(less).toEqual({ ...plan, faults: [plan.faults[1], plan.faults[4]] });
});

test('a violation is identified by the name of its invariant, or by the first line of the exception', () => {
  expect(failureSignature(held)).toBe('another invariant');
  expect(failureSignature(new Error('an invariant\nwith details'))).toBe('an invariant');
  expect(failureSignature('text')).toBe('text');
});
