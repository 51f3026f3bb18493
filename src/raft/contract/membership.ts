import type { LogIndex, MemberId } from './types.ts';

/**
 * The members of the cluster. During joint consensus (Raft §6), `outgoing` has the old voters, and a decision needs a
 * majority of `voters` and a majority of `outgoing`. At other times `outgoing` is empty. Learners receive the log and
 * count towards no quorum.
 *
 * Invariants: `voters` is not empty; each list is sorted and free of duplicates; no learner is in `voters`.
 */
export interface Membership {
  readonly voters: readonly MemberId[];
  readonly outgoing: readonly MemberId[];
  readonly learners: readonly MemberId[];
  /** The addresses of members, sorted by id; absent until the members first change. The core only stores it. */
  readonly roster?: readonly MemberRecord[];
  /** Names of nodes that are invited: they become members as soon as they ask to join. Sorted; absent if empty. */
  readonly invited?: readonly string[];
  /**
   * The feature level of the cluster (docs/storage.md#feature-levels); absent for the first level. The level never
   * decreases, and is only present together with `roster`. The core only stores it.
   */
  readonly level?: number;
}

export interface MemberRecord {
  readonly id: MemberId;
  /** Address of the member's peer port, as `host:port`. */
  readonly address: string;
}

/**
 * A membership and the log index from which it is in force. That is the index of its entry, 0 for the membership of the
 * genesis record, or the log's base if the entry is compacted.
 */
export interface MembershipAt {
  readonly index: LogIndex;
  readonly membership: Membership;
}
