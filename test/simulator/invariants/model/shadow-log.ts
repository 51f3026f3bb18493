import type { HardState, LogIndex, LogPosition, LogWrite, Term } from '../../../../src/raft/index.ts';

/**
 * A model of a node's log that stores only the term of each entry. That is enough, because index and term
 * (shown as index@term) identify an entry. log-matching.ts checks this property.
 *
 *   index   1 2 3 4 5
 *   term    1 1 2 2 4     -> last is 5@4
 */
export class ShadowLog {
  #terms: Term[] = [];

  get lastIndex(): LogIndex {
    return this.#terms.length;
  }

  get last(): LogPosition {
    return { index: this.lastIndex, term: this.termAt(this.lastIndex) ?? 0 };
  }

  /** Returns the term of the entry at `index`: 0 for index 0, and undefined beyond the end of the log. */
  termAt(index: LogIndex): Term | undefined {
    return index === 0 ? 0 : this.#terms[index - 1];
  }

  /**
   * Applies a write to this model of the log. Returns an error text if the index of an appended entry does
   * not directly follow the end of the log, and null otherwise.
   */
  applyWrite(write: LogWrite): string | null {
    if (write.truncateFrom !== null && write.truncateFrom <= this.lastIndex) {
      this.#terms.length = Math.max(0, write.truncateFrom - 1);
    }
    for (const entry of write.append) {
      const expected = this.lastIndex + 1;
      if (entry.index !== expected) {
        return `write #${write.seq} puts ${entry.index} where ${expected} belongs`;
      }
      this.#terms.push(entry.term);
    }
    return null;
  }

  replace(terms: readonly Term[]): void {
    this.#terms = [...terms];
  }

  copyFrom(other: ShadowLog): void {
    this.replace(other.#terms);
  }

  equals(terms: readonly Term[]): boolean {
    if (terms.length !== this.#terms.length) return false;
    for (let at = terms.length - 1; at >= 0; at -= 1) if (terms[at] !== this.#terms[at]) return false;
    return true;
  }
}

/** A model of a node's persistent Raft state: its log, its term and its vote. */
export class ShadowStore {
  readonly log = new ShadowLog();
  term: Term = 0;
  votedFor: HardState['votedFor'] = null;

  applyWrite(write: LogWrite): string | null {
    if (write.hardState !== null) this.setHardState(write.hardState);
    return this.log.applyWrite(write);
  }

  setHardState({ term, votedFor }: HardState): void {
    this.term = term;
    this.votedFor = votedFor;
  }

  copyFrom(other: ShadowStore): void {
    this.log.copyFrom(other.log);
    this.setHardState(other);
  }

  hasHardState({ term, votedFor }: HardState): boolean {
    return this.term === term && this.votedFor === votedFor;
  }

  equals(hardState: HardState, terms: readonly Term[]): boolean {
    return this.hasHardState(hardState) && this.log.equals(terms);
  }

  describe(): string {
    const { index, term } = this.log.last;
    return `term ${this.term}, ${this.votedFor === null ? 'no vote' : `vote for ${this.votedFor}`}, log up to ${index}@${term}`;
  }
}
