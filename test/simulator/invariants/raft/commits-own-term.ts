/**
 * Invariant: a leader counts replicas only to commit entries of its own term. Entries of earlier terms are
 * committed indirectly, together with such an entry (Raft §5.4.2).
 *
 * A violation rarely loses an entry: figure 8 of the paper needs five nodes, four elections and a rare order
 * of events. So this check does not wait for a lost entry. It fails as soon as a leader advances the
 * cluster's commit index to an entry of an earlier term. In the example, an entry is shown as index@term.
 *
 *   n1 leads term 4, its log is 1@1 2@2 3@4, all on three of five disks
 *   n1 reports 3 as committed   allowed, and 2@2 with it
 *   n1 reports 2 as committed   <- broken: a node with 2@3 can still win an election and overwrite it
 */

import type { CommitHistory } from '../model/commit-history.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';

export class CommitsOwnTerm implements Invariant {
  readonly name = 'only current-term entries commit by count';
  readonly eventTypes = ['sent', 'persist', 'turned'] as const;
  readonly #history: CommitHistory;
  #checkedIndex = 0;

  constructor(history: CommitHistory) {
    this.#history = history;
  }

  observe(_observation: Observation, nowMs: number): void {
    const { lastIndex, lastCommitTerm: committedIn, lastCommitReporter: reporter } = this.#history;
    if (lastIndex === this.#checkedIndex) return;
    this.#checkedIndex = lastIndex;
    const term = this.#history.termAt(lastIndex);
    if (committedIn === null || committedIn === term) return;
    throw new InvariantViolation(
      this.name,
      reporter,
      nowMs,
      `it leads term ${committedIn} and calls ${lastIndex}@${term} committed, which no leader of term ${term} ever did`,
    );
  }
}
