/**
 * The sequential specification of an object, against which the linearizability search checks a history. All
 * methods must be deterministic. To model a non-deterministic object, make the state the set of all states
 * that the object could be in.
 */
export interface Model<Input, Output, State> {
  readonly initial: State;

  /**
   * Applies the operation `input`, which returned `output`. Returns the new state, or null if the operation
   * cannot return `output` in `state`.
   */
  step(state: State, input: Input, output: Output): State | null;

  /**
   * Applies the operation `input`, whose outcome is unknown. Returns the new state, or null if nothing
   * changes.
   */
  stepUnknown(state: State, input: Input): State | null;

  /**
   * Returns the state's key in the search's cache of visited states. Different states must have different
   * keys.
   */
  identity(state: State): string | number;

  /** Returns the state as human-readable text, for reports. */
  describe(state: State): string;
}

/**
 * One operation in the input of the linearizability search. If it got no response (`response` is null), it
 * may take effect at any time after `callMs`, or never.
 */
export interface TimedCall<Input, Output> {
  readonly callMs: number;
  /** When the response arrived; Infinity if there was no response. */
  readonly returnMs: number;
  readonly input: Input;
  readonly response: { readonly output: Output } | null;
}
