/**
 * State Machine Safety: if a node has applied an entry at an index, no other node will ever apply a different
 * one there (Raft §5.4.3, figure 3).
 *
 * The first node that applies an index or reports it as committed determines the expected entry at that
 * index. In the example, an entry is shown as index@term.
 *
 *   n1 applies 5@2 "x"
 *   n2 applies 5@3 "y"       <- broken
 */

import type { CommitHistory } from '../model/commit-history.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import type { PayloadHashes } from '../model/payload-hash.ts';

export class StateMachineSafety implements Invariant {
  readonly name = 'state-machine safety';
  readonly eventTypes = ['applied'] as const;
  readonly #history: CommitHistory;
  readonly #hashes: PayloadHashes;
  /**
   * For each log index, the hash of the first entry that any node applied there. Log index 1 is at
   * position 0.
   */
  readonly #applied: (number | undefined)[] = [];

  constructor(history: CommitHistory, hashes: PayloadHashes) {
    this.#history = history;
    this.#hashes = hashes;
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'applied') return;
    const { node, entry } = observation;
    const term = this.#history.termAt(entry.index);
    if (term !== undefined && term !== entry.term) {
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `it applies ${entry.index}@${entry.term}, but ${entry.index}@${term} is what was committed there`,
      );
    }
    const hash = this.#hashes.of(entry);
    const known = this.#applied[entry.index - 1];
    if (known === undefined) {
      this.#applied[entry.index - 1] = hash;
    } else if (known !== hash) {
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `it applies ${entry.index}@${entry.term} with another content than was applied there before`,
      );
    }
  }
}
