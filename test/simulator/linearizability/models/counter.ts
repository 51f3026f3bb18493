/**
 * A sequential model of a counter for the linearizability search. The operations are add and read. The output
 * of both is the counter's resulting value, or null if it was not recorded.
 */
import type { Model } from './model.ts';

export type CounterInput = { readonly type: 'add'; readonly by: bigint } | { readonly type: 'read' };
export type CounterOutput = bigint | null;

export const counterModel: Model<CounterInput, CounterOutput, bigint> = {
  initial: 0n,
  step(state, input, output) {
    const after = input.type === 'add' ? state + input.by : state;
    return output === null || output === after ? after : null;
  },
  stepUnknown: (state, input) => (input.type === 'add' ? state + input.by : null),
  identity: (state) => state.toString(),
  describe: (state) => state.toString(),
};
