import type { Millis } from '../../base/clock.ts';
import type { LogIndex, MemberId } from './types.ts';

/**
 * The members of the cluster. During joint consensus (Raft §6), `outgoing` has the old voters, and a decision
 * needs a majority of `voters` and a majority of `outgoing`. At other times `outgoing` is empty. Learners
 * receive the log and count toward no quorum.
 *
 * Invariants: `voters` is not empty; each list is sorted and free of duplicates; no learner is in `voters`.
 */
export interface Membership {
  readonly voters: readonly MemberId[];
  readonly outgoing: readonly MemberId[];
  readonly learners: readonly MemberId[];
  /**
   * The members' addresses, sorted by id; absent until the first membership change, or empty if only the level
   * has been raised. Raft does not use this field.
   */
  readonly roster?: readonly MemberRecord[];
  /**
   * Names of nodes that are invited: they become members as soon as they ask to join. Sorted; absent if
   * empty.
   */
  readonly invited?: readonly string[];
  /**
   * The cluster's feature level: the version of the formats and messages that its members may use
   * (docs/internals/storage.md#feature-levels). Absent at the initial level. The level never decreases, and
   * is only set if `roster` is set. Raft does not use this field.
   */
  readonly level?: number;
  /**
   * The policy that assigns votes to zones. Absent if the cluster has none, and only set if `roster` is set.
   * Raft does not use this field.
   */
  readonly placement?: Placement;
  /**
   * The members' registrations, sorted by `number`. Absent if there are none, and only set if `roster` is
   * set. Raft does not use this field.
   */
  readonly registrations?: readonly Registration[];
  /**
   * Names of the most recently removed nodes, the oldest first. Some may have been added again. Absent if there
   * are none, and only set if `roster` is set. Raft does not use this field.
   */
  readonly removed?: readonly string[];
}

/**
 * The settings that an operator gave when adding or updating a member: its peer URLs, and whether it is a
 * replica (a learner that is not promoted automatically). A registration lasts until the member is removed,
 * even if the node loses its data. A member that was added only by name has none.
 */
export interface Registration {
  /** The member id that the etcd API reports: 64 bits in hex, without leading zeros. */
  readonly number: string;
  /**
   * The member's node name. Null until a node joins from one of the `peerUrls` and claims the registration.
   */
  readonly name: string | null;
  /** The member's peer URLs as the operator entered them, such as `http://10.0.0.4:2380`. */
  readonly peerUrls: readonly string[];
  /** True if the member stays a replica until it is promoted, or until a placement gives it a vote. */
  readonly isReplica: boolean;
}

/**
 * How many voters each zone has, and where the leader should be. All other members are replicas: permanent
 * learners.
 */
export interface Placement {
  /** The zones that have voters, sorted by zone. Never empty. */
  readonly voters: readonly ZoneCount[];
  /** The zones in which the leader should be, the most preferred first. All other zones come after them. */
  readonly leaderZones: readonly string[];
  /** How long a voter may be unresponsive before a replica in the same zone replaces it as a voter. */
  readonly replaceAfterMs: Millis;
}

export interface ZoneCount {
  readonly zone: string;
  readonly count: number;
}

export interface MemberRecord {
  readonly id: MemberId;
  /** Address of the member's peer port, as `host:port`. */
  readonly address: string;
  /** The member's setting `zone`; absent if it has none. */
  readonly zone?: string;
}

/**
 * A membership and the log index at which it takes effect. Normally `index` is the index of the membership's
 * log entry. For the cluster's initial membership, `index` is 0. If the entry was compacted, `index` may be
 * the last compacted index instead.
 */
export interface MembershipAt {
  readonly index: LogIndex;
  readonly membership: Membership;
}
