import { invariant } from '../../base/assert.ts';
import type { Membership, MembershipAt } from '../contract/membership.ts';
import type { LogIndex } from '../contract/types.ts';

/**
 * The memberships in the log, as a stack. The bottom is the membership that applied at the last compacted
 * entry. The top is the current membership, which applies even before it is committed (Raft §6).
 *
 * All memberships are kept, because a truncation may remove several of them, and a restarted node does not
 * know which of them were committed.
 */
export class MembershipHistory {
  readonly #stack: MembershipAt[];
  #latest: Membership;

  constructor(memberships: readonly MembershipAt[], base: LogIndex) {
    const [first] = memberships;
    invariant(
      first !== undefined && first.index <= base,
      'the first membership must take effect at or before the last compacted index',
    );
    this.#stack = [];
    this.#latest = first.membership;
    for (const each of memberships) this.push(each);
  }

  get latest(): Membership {
    return this.#latest;
  }

  get latestIndex(): LogIndex {
    return this.#stack[this.#stack.length - 1]?.index ?? 0;
  }

  /** Returns the newest membership that took effect at or before `index`. */
  at(index: LogIndex): MembershipAt {
    for (let i = this.#stack.length - 1; i >= 0; i -= 1) {
      const each = this.#stack[i];
      if (each !== undefined && each.index <= index) return each;
    }
    return { index: this.latestIndex, membership: this.#latest };
  }

  /**
   * Returns the log index at which the voters in effect at `index` were established. Later memberships that
   * kept the same voters, such as one that adds a learner, do not count.
   */
  indexOfLastVoterChange(index: LogIndex): LogIndex {
    const voters = this.at(index).membership.voters.join();
    const other = this.#stack.findLastIndex(
      (each) => each.index <= index && each.membership.voters.join() !== voters,
    );
    return this.#stack[other + 1]?.index ?? 0;
  }

  push(next: MembershipAt): void {
    const top = this.#stack[this.#stack.length - 1];
    invariant(top === undefined || next.index > top.index, 'memberships must be added in log order');
    invariant(next.membership.voters.length > 0, 'a membership must have at least one voter');
    this.#stack.push(next);
    this.#latest = next.membership;
  }

  truncateFrom(index: LogIndex): void {
    while (this.#stack.length > 1 && (this.#stack[this.#stack.length - 1]?.index ?? 0) >= index) {
      this.#stack.pop();
    }
    const top = this.#stack[this.#stack.length - 1];
    invariant(top !== undefined && top.index < index, 'truncation must not remove the oldest membership');
    this.#latest = top.membership;
  }

  /** Drops the memberships that are older than the membership in effect at index `base`. */
  compact(base: LogIndex): void {
    const inEffect = this.#stack.findLastIndex((each) => each.index <= base);
    this.#stack.splice(0, inEffect);
  }
}
