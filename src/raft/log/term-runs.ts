import { invariant } from '../../base/assert.ts';
import { partitionPoint } from '../../base/binary-search.ts';
import { type Entry, termRunFrom } from '../contract/entry.ts';
import type { LogIndex, LogPosition, Term, TermRun } from '../contract/types.ts';

/**
 * How many term runs a node keeps for compacted entries, stores in a snapshot, and sends to a peer. Nodes
 * compare these runs to detect a forked history. They cannot if one of them has seen more leaders than this
 * since their logs diverged.
 */
export const MAX_TERM_RUNS = 256;

/**
 * The terms of all log entries, run-length encoded, so that looking up a term never needs the disk. The log
 * begins at the base, which is the last compacted entry. Runs before the base are kept only for
 * `runsThrough`.
 *
 *   index   0 1 2 3 4 5 6      runs  {from 0, term 0} {from 1, term 1} {from 4, term 3} {from 6, term 4}
 *   term    0 1 1 1 3 3 4
 *
 * Invariants: `from` and `term` both increase strictly, and a run contains the base. Lookups are binary
 * searches. Only a term with a leader adds a run, so the list stays short even after years.
 */
export class TermRuns {
  readonly #runs: TermRun[];
  #baseIndex: LogIndex;
  #lastIndex: LogIndex;

  /**
   * `runs` are the term runs of the entries up to `lastIndex`. They must cover at least the entries after
   * `base`.
   */
  constructor(base: LogPosition, runs: readonly TermRun[], lastIndex: LogIndex) {
    const [first] = runs;
    invariant(first !== undefined || lastIndex === base.index, 'a non-empty log must have term ranges');
    invariant(
      first === undefined || first.from <= base.index + 1,
      'the first term range must start at or before the first entry',
    );
    // If no run contains the base, add one. Merge it with `runs[0]` if both have the same term.
    this.#runs =
      first !== undefined && first.from <= base.index
        ? [...runs]
        : [{ from: base.index, term: base.term, id: 0 }, ...runs.slice(first?.term === base.term ? 1 : 0)];
    let previous = { from: -1, term: -1 };
    for (const run of this.#runs) {
      invariant(
        run.from > previous.from && run.term > previous.term,
        'term ranges must be strictly increasing',
      );
      previous = run;
    }
    invariant(previous.from <= lastIndex, 'the last term range must start at or before the last index');
    this.#baseIndex = base.index;
    this.#lastIndex = lastIndex;
    invariant(
      this.termAt(base.index) === base.term,
      'the term of the last compacted entry must match its term range',
    );
  }

  /** The index and term of the last compacted entry. */
  get base(): LogPosition {
    return {
      index: this.#baseIndex,
      term: this.#runAtPosition(this.#positionOfRunContaining(this.#baseIndex)).term,
    };
  }

  get baseIndex(): LogIndex {
    return this.#baseIndex;
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  get lastTerm(): Term {
    return this.last.term;
  }

  /**
   * Returns the term at `index`; null if `index` is before the last compacted entry or after the end of the
   * log.
   */
  termAt(index: LogIndex): Term | null {
    if (index > this.#lastIndex || index < this.#baseIndex) return null;
    return this.#runs[this.#positionOfRunContaining(index)]?.term ?? null;
  }

  /**
   * Returns the last position with an index ≤ `index` and a term ≤ `term`. Returns null if that position
   * would lie before the last compacted entry.
   */
  lastWithTermAtMost(index: LogIndex, term: Term): LogPosition | null {
    const bounded = Math.min(index, this.#lastIndex);
    if (bounded < this.#baseIndex) return null;
    const run = this.#runs[this.#positionOfRunContaining(bounded)];
    if (run !== undefined && run.term <= term) return { index: bounded, term: run.term };
    const at = partitionPoint(this.#runs, (each) => each.term <= term) - 1;
    const last = this.#runAtPosition(at + 1).from - 1;
    return last < this.#baseIndex ? null : { index: last, term: this.#runAtPosition(at).term };
  }

  /**
   * Returns the last `MAX_TERM_RUNS` runs that begin at or before `index`, including runs of compacted
   * entries.
   */
  runsThrough(index: LogIndex): readonly TermRun[] {
    const end = this.#positionOfRunContaining(index) + 1;
    return this.#runs.slice(Math.max(0, end - MAX_TERM_RUNS), end);
  }

  append(entry: Entry): void {
    invariant(
      entry.term >= this.lastTerm,
      'an appended entry must not have a lower term than the previous entry',
    );
    this.#lastIndex += 1;
    if (entry.term > this.lastTerm) this.#runs.push(termRunFrom(entry));
  }

  /** Discards the terms of all entries from `index` on. */
  truncateFrom(index: LogIndex): void {
    invariant(index > this.baseIndex, 'compacted entries must not be truncated');
    if (index > this.#lastIndex) return;
    this.#lastIndex = index - 1;
    while (this.last.from >= index) this.#runs.pop();
  }

  /** Moves the base to index `base`. Of the runs up to the base, only the newest `MAX_TERM_RUNS` are kept. */
  compact(base: LogIndex): void {
    invariant(this.termAt(base) !== null, 'the compaction index must be in the log');
    this.#baseIndex = base;
    this.#runs.splice(0, this.#positionOfRunContaining(base) + 1 - MAX_TERM_RUNS);
  }

  /** The run of the last entry. It is the same object until a run is added or removed. */
  get last(): TermRun {
    return this.#runAtPosition(this.#runs.length - 1);
  }

  #runAtPosition(position: number): TermRun {
    const run = this.#runs[position];
    invariant(run !== undefined, 'term range not found');
    return run;
  }

  /**
   * Returns the array position of the run that contains `index`; -1 if `index` is before the first run. The
   * last run is checked first, because most calls ask about the end of the log.
   */
  #positionOfRunContaining(index: LogIndex): number {
    if (index >= this.last.from) return this.#runs.length - 1;
    return partitionPoint(this.#runs, (run) => run.from <= index) - 1;
  }
}
