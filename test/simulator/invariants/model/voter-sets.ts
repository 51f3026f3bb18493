/**
 * Determines the voters of which a majority must store an entry before it may be committed. They come from
 * the last committed membership at or before the entry (Raft §6). A joint membership entry needs a majority
 * of both the old and the new voters. Later entries need only the new voters, because the old voters have
 * agreed to the change.
 *
 *   log index   … 7     8 (joint membership)    9      10 (final membership)
 *   voters      ABC     ABD and ABC             ABD    ABD
 */
import type {
  DurableState,
  LogIndex,
  LogWrite,
  MemberId,
  Membership,
  MembershipEntry,
} from '../../../../src/raft/index.ts';
import type { CommitHistory } from './commit-history.ts';

export class VoterSets {
  #initialMembers: Membership;
  readonly #history: CommitHistory;
  /** All membership entries that any node has written to its disk, keyed by "index@term". */
  readonly #changes = new Map<string, MembershipEntry>();

  constructor(initialMembers: readonly MemberId[], history: CommitHistory) {
    this.#initialMembers = { voters: initialMembers, outgoing: [], learners: [] };
    this.#history = history;
  }

  /**
   * Reads the cluster's initial voters from the log of a starting node. They replace the voters passed to the
   * constructor, which may be out of date: a node gets a new member id if its data directory is corrupt
   * before the cluster has formed.
   */
  loadInitialVoters({ memberships: [first] }: DurableState): void {
    if (first?.index === 0) this.#initialMembers = first.membership;
  }

  recordWrite({ append }: LogWrite): void {
    for (const entry of append) {
      if (entry.kind === 'membership') this.#changes.set(`${entry.index}@${entry.term}`, entry);
    }
  }

  /**
   * Returns the sets of voters that commit the entry at `index`. In each set, a majority must have the entry
   * on disk. A joint membership entry has two sets (new and old voters); any other entry has one.
   */
  voterSetsFor(index: LogIndex): readonly (readonly MemberId[])[] {
    const last = this.#committedMemberships(0, index).at(-1);
    const { voters, outgoing } = last?.membership ?? this.#initialMembers;
    return last?.index === index && outgoing.length > 0 ? [voters, outgoing] : [voters];
  }

  /** Returns the indexes of the committed membership entries in (after, through]. */
  membershipIndexesBetween(after: LogIndex, through: LogIndex): readonly LogIndex[] {
    return this.#committedMemberships(after, through).map(({ index }) => index);
  }

  #committedMemberships(after: LogIndex, through: LogIndex): readonly MembershipEntry[] {
    if (this.#changes.size === 0) return [];
    return [...this.#changes.values()]
      .filter(({ index, term }) => index > after && index <= through && this.#history.termAt(index) === term)
      .toSorted((one, other) => one.index - other.index);
  }
}
