import type { History } from './history.ts';

/** Two similar histories, of which one violates exactly one invariant, and the other none. */
export interface InvariantCase {
  readonly invariant: string;
  readonly scenario: string;
  readonly given: (history: History) => History;
  readonly violating: (history: History) => History;
  readonly legal: (history: History) => History;
  /** Must match the message of the violation. */
  readonly message: RegExp;
  /** Other invariants that the same fault violates as well. */
  readonly alsoViolates?: readonly string[];
}

export const allStart = (history: History): History => history.starts('n1').starts('n2').starts('n3');

/** n1 is the leader of term 1, and 1@1 is on the disks of n1 and n2. */
export const oneEntry = (history: History): History =>
  allStart(history).elects('n1', 1, 'n2').stores('n1', { log: '1@1' }).stores('n2', { log: '1@1' });
