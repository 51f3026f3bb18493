/**
 * A model of a single register with read, write and compare-and-set, for checking histories of other systems.
 */
import type { Model } from './model.ts';

export type RegisterInput =
  | { readonly type: 'read' }
  | { readonly type: 'write'; readonly value: string }
  | { readonly type: 'compareAndSet'; readonly expected: string; readonly value: string };

/** The value that was read, or whether a compare-and-set took effect; null for a write. */
export type RegisterOutput = string | boolean | null;

export function registerModel(initial: string): Model<RegisterInput, RegisterOutput, string> {
  return {
    initial,
    step(state, input, output) {
      switch (input.type) {
        case 'read':
          return state === output ? state : null;
        case 'write':
          return input.value;
        case 'compareAndSet':
          if ((state === input.expected) !== output) return null;
          return output ? input.value : state;
      }
    },
    stepUnknown(state, input) {
      if (input.type === 'read') return null;
      return input.type === 'write' || state === input.expected ? input.value : null;
    },
    identity: (state) => state,
    describe: (state) => JSON.stringify(state),
  };
}
