/** An internal option of `connect` that makes its `timeoutMs` the deadline of each call, for the CLI. */
export const HAS_DEADLINES: unique symbol = Symbol('hasDeadlines');
