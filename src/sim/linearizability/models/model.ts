/**
 * A sequential object as the search uses it. Everything must be deterministic. If an object has a choice, for example
 * when a lease ends, its state must be the set of all possibilities.
 */
export interface Model<Input, Output, State> {
  readonly initial: State;

  /** Returns the state after `input` has returned `output`, or null if that is impossible. */
  answered(state: State, input: Input, output: Output): State | null;

  /** Returns the state after `input` without a known answer, or null if it changes nothing. */
  unheard(state: State, input: Input): State | null;

  /** Returns a value that is equal for two states only if the states are equal. The search's cache is keyed by it. */
  identity(state: State): string | number;

  /** Returns the state as human-readable text, for reports. */
  describe(state: State): string;
}

/**
 * An operation as the search uses it. One without a known answer may take effect at any time after its call, or never.
 */
export interface TimedCall<Input, Output> {
  readonly callMs: number;
  /** When the answer arrived; Infinity if there was no answer. */
  readonly returnMs: number;
  readonly input: Input;
  readonly heard: { readonly output: Output } | null;
}
