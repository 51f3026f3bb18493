/**
 * Tests the search alone, with registers. Few values and much concurrency often lead it into wrong branches
 * first.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { isLinearizable } from '../../../simulator/histories/brute-force.ts';
import type { TimedCall } from '../../../simulator/linearizability/index.ts';
import { registerModel, searchLinearization } from '../../../simulator/linearizability/index.ts';
import type { RegisterInput, RegisterOutput } from '../../../simulator/linearizability/models/register.ts';
import { runs } from '../../../support/runs.ts';

type RegisterCall = TimedCall<RegisterInput, RegisterOutput>;

const RUNS = runs(1_500);
const MODEL = registerModel('0');
/** Finds nothing new, so that every history goes to the exact search. */
const REFUTES_ALL = { toggle: (): void => undefined, add: (): boolean => false };

const value = fc.constantFrom('0', '1', '2');
const action: fc.Arbitrary<Pick<RegisterCall, 'input' | 'response'>> = fc.oneof(
  value.map((written) => ({
    input: { type: 'write', value: written } as const,
    response: { output: null },
  })),
  value.map((read) => ({ input: { type: 'read' } as const, response: { output: read } })),
  fc.record({
    input: fc.record({ type: fc.constant('compareAndSet' as const), expected: value, value }),
    response: fc.record({ output: fc.boolean() }),
  }),
  value.map((written) => ({ input: { type: 'write', value: written } as const, response: null })),
);

const register: fc.Arbitrary<readonly RegisterCall[]> = fc.array(
  fc.tuple(action, fc.nat(8), fc.nat(8)).map(([does, callMs, tookMs]) => ({
    ...does,
    callMs,
    returnMs: does.response === null ? Infinity : callMs + tookMs,
  })),
  { minLength: 3, maxLength: 7 },
);

describe.each([
  ['with hashes', {}],
  ['with sets', { hashed: () => REFUTES_ALL }],
])('the search %s', (_, options) => {
  it('gives the same verdict as trying all orders', async () => {
    let legal = 0;
    await fc.assert(
      fc.property(register, (calls) => {
        const truth = isLinearizable(MODEL, calls);
        if (truth) legal += 1;
        expect(searchLinearization(MODEL, calls, { steps: 100_000 }, options).type).toBe(
          truth ? 'legal' : 'illegal',
        );
      }),
      { numRuns: RUNS },
    );
    expect(legal).toBeGreaterThan(RUNS / 10);
    expect(legal).toBeLessThan(RUNS - RUNS / 10);
  });
});
