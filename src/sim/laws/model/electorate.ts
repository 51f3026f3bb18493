/**
 * Determines the voters whose disks count for an entry. The last membership up to the entry decides (Raft §6),
 * according to the committed log. A joint membership has two halves that each need a majority. Once it is committed,
 * the old voters have agreed to their removal.
 *
 *   log      … 7       8 joint               9        10 without the old
 *   voters   ABC       ABD, and ABC too      ABD      ABD
 */
import type {
  DurableState,
  LogIndex,
  MemberId,
  Membership,
  MembershipEntry,
  Write,
} from '../../../raft/index.ts';
import type { CommitHistory } from './commit-history.ts';

export class Electorate {
  #founders: Membership;
  readonly #history: CommitHistory;
  /** All memberships that nodes have written to their disks, by position. */
  readonly #changes = new Map<string, MembershipEntry>();

  constructor(founders: readonly MemberId[], history: CommitHistory) {
    this.#founders = { voters: founders, outgoing: [], learners: [] };
    this.#history = history;
  }

  /**
   * Takes the founding voters from the log of a starting node. They can differ from the expected founders: if a node's
   * first directory was damaged before the cluster was founded, its next incarnation is the founder.
   */
  started({ memberships: [first] }: DurableState): void {
    if (first?.index === 0) this.#founders = first.membership;
  }

  learn({ append }: Write): void {
    for (const entry of append)
      if (entry.kind === 'membership') this.#changes.set(`${entry.index}@${entry.term}`, entry);
  }

  /** Returns the sets of voters in each of which a majority must have the entry: two for a joint membership entry. */
  halvesFor(index: LogIndex): readonly (readonly MemberId[])[] {
    const last = this.#committedIn(0, index).at(-1);
    const { voters, outgoing } = last?.membership ?? this.#founders;
    return last?.index === index && outgoing.length > 0 ? [voters, outgoing] : [voters];
  }

  /** Returns the indexes of the committed membership entries in (after, through]. */
  changesIn(after: LogIndex, through: LogIndex): readonly LogIndex[] {
    return this.#committedIn(after, through).map(({ index }) => index);
  }

  #committedIn(after: LogIndex, through: LogIndex): readonly MembershipEntry[] {
    if (this.#changes.size === 0) return [];
    return [...this.#changes.values()]
      .filter(({ index, term }) => index > after && index <= through && this.#history.termAt(index) === term)
      .toSorted((one, other) => one.index - other.index);
  }
}
