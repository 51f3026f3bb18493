/**
 * The internal method with which a store starts the deadline of a call. Not a symbol, because a store also
 * accepts a client of the other package or module format.
 */
export const START_DEADLINE = '~startDeadline';
