import { invariant } from '../../base/assert.ts';
import type { Entry } from '../contract/entry.ts';
import type { DurableState } from '../contract/io.ts';
import type { Membership, MembershipAt } from '../contract/membership.ts';
import type { LogIndex, LogPosition, Term, TermRun } from '../contract/types.ts';
import { EntryTail } from './entry-tail.ts';
import { MembershipHistory } from './membership-history.ts';
import { TermRuns } from './term-runs.ts';

/** Log changes that have not been handed to storage yet: truncate from `truncateFrom`, then append. */
export interface UnwrittenChanges {
  readonly truncateFrom: LogIndex | null;
  readonly append: readonly Entry[];
}

/**
 * The Raft log of one node. Memory holds the terms and memberships of all entries, but only the newest
 * entries themselves (the tail). The log begins after `base`, the last entry that was compacted into a
 * snapshot.
 *
 *   base ─────────── tail.first ─────────── written ─────────── last
 *   on disk only     on disk and in memory  in memory only
 */
export class RaftLog {
  readonly #terms: TermRuns;
  readonly #memberships: MembershipHistory;
  readonly #tail: EntryTail;
  /** The last index that was handed to storage. It may not be durable yet. */
  #written: LogIndex;
  #truncateFrom: LogIndex | null = null;

  constructor(durable: DurableState) {
    this.#terms = new TermRuns(durable.base, durable.terms, durable.last.index);
    invariant(
      this.#terms.lastTerm === durable.last.term,
      'the term of the last stored entry must equal the last term of the log',
    );
    this.#memberships = new MembershipHistory(durable.memberships, durable.base.index);
    this.#tail = new EntryTail(durable.last.index + 1);
    this.#written = durable.last.index;
  }

  /** The index and term of the last compacted entry. */
  get base(): LogPosition {
    return this.#terms.base;
  }

  get baseIndex(): LogIndex {
    return this.#terms.baseIndex;
  }

  get lastIndex(): LogIndex {
    return this.#terms.lastIndex;
  }

  get lastTerm(): Term {
    return this.#terms.lastTerm;
  }

  get last(): LogPosition {
    return { index: this.#terms.lastIndex, term: this.#terms.lastTerm };
  }

  /** The first index whose entry is in memory. */
  get tailFirst(): LogIndex {
    return this.#tail.first;
  }

  get tailBytes(): number {
    return this.#tail.bytes;
  }

  /** The newest membership in the log. It applies even if its entry is not committed yet (Raft §6). */
  get membership(): Membership {
    return this.#memberships.latest;
  }

  /**
   * The log index at which the current membership took effect. If the log has no entry for that membership,
   * the result is at most the last compacted index.
   */
  get membershipIndex(): LogIndex {
    return this.#memberships.latestIndex;
  }

  membershipAt(index: LogIndex): MembershipAt {
    return this.#memberships.at(index);
  }

  votersIndexAt(index: LogIndex): LogIndex {
    return this.#memberships.indexOfLastVoterChange(index);
  }

  get lastRun(): TermRun {
    return this.#terms.last;
  }

  termsThrough(index: LogIndex): readonly TermRun[] {
    return this.#terms.runsThrough(index);
  }

  termAt(index: LogIndex): Term | null {
    return this.#terms.termAt(index);
  }

  /** Whether the entry at `index` was removed by compaction. */
  isCompacted(index: LogIndex): boolean {
    return index <= this.#terms.baseIndex;
  }

  /**
   * Returns the index and term of the entry at `index`, which must be in the log or be the last compacted
   * entry.
   */
  positionAt(index: LogIndex): LogPosition {
    const term = this.#terms.termAt(index);
    invariant(term !== null, 'the requested index must be in the log');
    return { index, term };
  }

  /**
   * Returns the last position with an index ≤ `index` and a term ≤ `term`. Returns null if that position
   * would lie before the last compacted entry.
   */
  lastWithTermAtMost(index: LogIndex, term: Term): LogPosition | null {
    return this.#terms.lastWithTermAtMost(index, term);
  }

  /**
   * Whether a log that ends at `other` is at least as up to date as this log. Compares the last terms first,
   * and then the last indexes (Raft §5.4.1).
   */
  isCandidateUpToDate(other: LogPosition): boolean {
    if (other.term !== this.lastTerm) return other.term > this.lastTerm;
    return other.index >= this.lastIndex;
  }

  /** Whether this log is at least as up to date as a log that ends at `other` (Raft §5.4.1). */
  isAtLeastAsNewAs(other: LogPosition): boolean {
    if (other.term !== this.lastTerm) return other.term < this.lastTerm;
    return other.index <= this.lastIndex;
  }

  append(entry: Entry): void {
    invariant(entry.index === this.lastIndex + 1, 'an appended entry must have the next log index');
    this.#terms.append(entry);
    this.#tail.push(entry);
    if (entry.kind === 'membership') this.#memberships.push(entry);
  }

  truncateFrom(index: LogIndex): void {
    this.#terms.truncateFrom(index);
    this.#memberships.truncateFrom(index);
    this.#tail.truncateFrom(index);
    if (index > this.#written) return;
    this.#written = index - 1;
    this.#truncateFrom = Math.min(index, this.#truncateFrom ?? index);
  }

  /** Discards all entries up to and including index `base`, with their outdated memberships. */
  compact(base: LogIndex): void {
    this.#terms.compact(base);
    this.#memberships.compact(base);
    this.#tail.evict(base, 0);
  }

  /**
   * Returns the entries from `from` to `to`, inclusive, up to a total of `maxBytes`, but at least one entry.
   * The range must be in memory.
   */
  slice(from: LogIndex, to: LogIndex, maxBytes: number): readonly Entry[] {
    return this.#tail.slice(from, to, maxBytes);
  }

  /**
   * Evicts the oldest entries from memory until at most `maxBytes` remain, but none after index `through`.
   * The entries up to `through` must have been handed to storage, because memory has the only copy until
   * then.
   */
  evictCachedEntries(through: LogIndex, maxBytes: number): void {
    invariant(through <= this.#written, 'an unwritten entry must not be evicted');
    if (this.#tail.bytes > maxBytes) this.#tail.evict(through, maxBytes);
  }

  hasUnwritten(): boolean {
    return this.#written < this.lastIndex || this.#truncateFrom !== null;
  }

  /** Returns the log changes that have not been handed to storage yet, and marks them as handed over. */
  takeUnwritten(): UnwrittenChanges {
    const from = this.#written + 1;
    const append = from <= this.lastIndex ? this.#tail.slice(from, this.lastIndex, Infinity) : [];
    const truncateFrom = this.#truncateFrom;
    this.#written = this.lastIndex;
    this.#truncateFrom = null;
    return { truncateFrom, append };
  }
}
