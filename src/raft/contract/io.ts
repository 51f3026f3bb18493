import type { Millis } from '../../base/clock.ts';
import type { Entry } from './entry.ts';
import type { Membership, MembershipAt } from './membership.ts';
import type { Message } from './message.ts';
import type {
  HardState,
  LogIndex,
  LogPosition,
  MemberId,
  RequestRef,
  Term,
  TermId,
  TermRun,
  WriteSeq,
} from './types.ts';

/**
 * An event for the Raft core, which is a state machine without I/O. Its inputs and outputs are plain data.
 *
 *   raft.step(input, now)   updates the state; any number of steps, then one drain
 *   raft.drain(now)         returns everything that is safe to send, persist or apply now
 *
 * The caller must handle the fields of each `RaftOutput` that `drain` returns:
 *
 * 1. Write `persist` to disk as one atomic, synced batch, after all earlier writes. Then pass a `persisted`
 *    input.
 * 2. Send `messages`. Any of them may be lost.
 * 3. Apply the entries in `apply` in order. Then pass an `applied` input.
 * 4. Read each range in `fetches` from storage, and pass the entries in a `fetched` input.
 * 5. Once the time `wakeAt` is reached, pass a `wake` input before the next drain. `wakeAt` covers all of the
 *    core's timers, so an earlier `wake` is harmless but never needed. If the process was paused, pass a
 *    `paused` input before any other.
 * 6. Drain again while `raft.needsDrain(now)` is true. If it is false, the last `wakeAt` still holds.
 *
 * Log indexes are ordered: base (the last compacted index) ≤ lastApplied ≤ commitIndex ≤ last, and durable ≤
 * last.
 */
export type RaftInput =
  | { readonly type: 'wake' }
  /**
   * Reports that this process was paused or blocked for `forMs`, so messages may be waiting unread. The core
   * may then ignore its timeouts for a short time. Raft's safety never depends on this input.
   */
  | { readonly type: 'paused'; readonly forMs: Millis }
  | { readonly type: 'message'; readonly message: Message }
  /** Reports that every write with a sequence number up to and including `through` is durable. */
  | { readonly type: 'persisted'; readonly through: WriteSeq }
  /** Reports that the state machine has applied every entry up to and including `through`. */
  | { readonly type: 'applied'; readonly through: LogIndex }
  /**
   * Reports that storage has durably removed every entry up to `base`. Only applied entries may be removed.
   */
  | { readonly type: 'compacted'; readonly base: LogIndex }
  /**
   * Asks the leader to append one command entry for each payload, in order. All payloads are appended, or
   * none.
   */
  | {
      readonly type: 'propose';
      readonly ref: RequestRef;
      readonly payloads: readonly Uint8Array[];
      /**
       * Peers whose clients wait for these entries. The leader notifies these peers as soon as the entries
       * commit.
       */
      readonly awaitedBy?: Iterable<MemberId>;
    }
  /**
   * Asks for the index at which a linearizable read can be served (ReadIndex, thesis §6.4). One request may
   * serve any number of client reads, provided that they all began before this input.
   */
  | {
      readonly type: 'read';
      readonly ref: RequestRef;
      /**
       * The peer whose clients wait for this read. The leader tells that peer the commit index without delay.
       */
      readonly awaitedBy?: MemberId | null;
      /**
       * The term that `awaitedBy` had at some moment after all of these reads began. Absent if it is unknown,
       * or if that peer may have forgotten a vote.
       */
      readonly peerTerm?: Term | undefined;
    }
  /**
   * Asks the leader to transfer leadership to `to`. If `to` is null, the leader chooses a reachable voter,
   * preferably one that is ready to lead. The transfer fails if this node is not the leader.
   */
  | { readonly type: 'transfer'; readonly ref: RequestRef; readonly to: MemberId | null }
  /**
   * Asks the leader to change the voters and learners. The core ignores `membership.outgoing` (the old voters
   * during joint consensus) and computes it itself. The result is reported in `RaftOutput.members`. The input
   * is ignored if `status().mayReconfigure` is false.
   */
  | { readonly type: 'reconfigure'; readonly membership: Membership }
  /**
   * Delivers the entries that storage read for a request in `RaftOutput.fetches`. `entries` starts at the
   * requested index and has no gap. It is empty if storage has compacted the range.
   */
  | { readonly type: 'fetched'; readonly fetch: number; readonly entries: readonly Entry[] }
  /**
   * Reports that a connection to the peer opened or closed. The core may then start an election before its
   * timeout. Raft's safety never depends on this input.
   */
  | { readonly type: 'link'; readonly peer: MemberId; readonly up: boolean }
  /**
   * Reports that data is still flowing to or from the peer on a slow connection, for example part of a large
   * message. The core treats the peer as alive, because heartbeats are queued behind that data. Raft's safety
   * never depends on this input.
   */
  | { readonly type: 'arriving'; readonly peer: MemberId };

/** The value of every empty list in outputs and messages, so that an empty list needs no allocation. */
export const EMPTY_LIST: readonly never[] = [];

export interface RaftOutput {
  /**
   * The next write to disk; null if there is none. The caller must execute writes in the order it receives
   * them.
   */
  readonly persist: LogWrite | null;
  /** Messages for the caller to send to peers now. The caller may drop any of them. */
  readonly messages: readonly Message[];
  /**
   * Committed entries for the state machine, without gaps. One `Raft` instance returns each entry only once.
   */
  readonly apply: readonly Entry[];
  /** Ranges of the log that the caller must read from storage, because they are no longer in memory. */
  readonly fetches: readonly LogFetch[];
  readonly results: readonly RaftResult[];
  /**
   * The leader from which this node must fetch a snapshot; null if no snapshot is needed. Set when the leader
   * has compacted entries that this node lacks, and again at each heartbeat. The caller must fetch the
   * snapshot and then create a new Raft instance with `Raft.restore`.
   */
  readonly snapshotFrom: MemberId | null;
  /**
   * Peers that have lost entries which they had acknowledged to this leader, for example because their data
   * directory was replaced with an older copy.
   */
  readonly regressedPeers: readonly MemberId[];
  /**
   * The current membership, if it changed or became committed since the last `drain`; otherwise null. A new
   * membership is never reported later than the write (`persist`) that contains its log entry.
   */
  readonly members: EffectiveMembership | null;
  /** Set when term, leader or role changed since the last drain. */
  readonly leadership: LeadershipStatus | null;
  /** The time by which the caller must pass a `wake` input to `step`, so that the core's timers fire. */
  readonly wakeAt: Millis;
}

/** Changes that storage must write as one atomic, synced batch, in the order of the fields below. */
export interface LogWrite {
  readonly seq: WriteSeq;
  readonly hardState: HardState | null;
  /** Removes all entries from this index on; null for none. */
  readonly truncateFrom: LogIndex | null;
  readonly append: readonly Entry[];
  /**
   * The current commit index. Storing it lets a restarted node apply committed entries without waiting for a
   * leader. It is stored only along with other changes: a new commit index alone never causes a write.
   */
  readonly commitHint: LogIndex;
}

/**
 * A request to read a range of the log from storage. `fetch` is its id, which the `fetched` input repeats.
 */
export interface LogFetch {
  readonly fetch: number;
  readonly from: LogIndex;
  /** The last index to read, inclusive. */
  readonly to: LogIndex;
  /**
   * Soft size limit in bytes: storage stops after the entry that reaches the limit, so it returns at least
   * one entry.
   */
  readonly maxBytes: number;
}

export type RaftResult =
  /**
   * The leader appended the proposed entries in `term`, starting at index `first`. They are not committed
   * yet. To learn the outcome, the caller checks the entries that are later applied at those indexes: the
   * same term means that the proposal was committed, and another term means that it was overwritten.
   */
  | {
      readonly type: 'proposed';
      readonly ref: RequestRef;
      readonly term: Term;
      readonly first: LogIndex;
    }
  /** The proposal was rejected: none of its entries was appended to any log. */
  | {
      readonly type: 'rejected';
      readonly ref: RequestRef;
      readonly reason: ProposalRejectionReason;
      readonly leader: MemberId | null;
    }
  /**
   * A quorum confirmed this node's leadership after the read began. The caller may serve the read once the
   * state machine has applied `index`.
   */
  | { readonly type: 'readable'; readonly ref: RequestRef; readonly index: LogIndex }
  /**
   * This node does not lead, or lost leadership before a quorum confirmed the read. The caller should retry.
   */
  | { readonly type: 'unreadable'; readonly ref: RequestRef; readonly leader: MemberId | null }
  | { readonly type: 'transferred'; readonly ref: RequestRef; readonly ok: boolean };

export type ProposalRejectionReason =
  | 'not-leader'
  /** This node is transferring leadership. The caller should propose again at the new leader. */
  | 'transferring'
  /** The proposal would raise the size of the leader's uncommitted entries above `maxUncommittedBytes`. */
  | 'overloaded';

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface EffectiveMembership extends MembershipAt {
  /**
   * Whether the membership's log entry is committed. An uncommitted entry may still be truncated, which
   * restores the previous membership. So the members that the entry removes are needed until it is committed.
   */
  readonly isCommitted: boolean;
}

export interface LeadershipStatus {
  readonly term: Term;
  readonly leader: MemberId | null;
  readonly role: Role;
  /**
   * True if a leadership transfer began the current term and the new leader is not known yet. False for
   * ordinary elections, including those that follow a failed transfer.
   */
  readonly isTransfer: boolean;
}

/**
 * The state that storage found on disk when it was opened. The core fetches the entries themselves on demand.
 */
export interface DurableState {
  readonly hardState: HardState;
  /** The index and term of the last compacted entry; both are 0 if the log was never compacted. */
  readonly base: LogPosition;
  /** The index and term of the last entry; equal to `base` if the log is empty. */
  readonly last: LogPosition;
  /**
   * The terms of all entries in the log, run-length encoded in index order. The list may begin earlier, with
   * the runs of compacted entries.
   */
  readonly terms: readonly TermRun[];
  /**
   * The memberships in the log, in index order. The first element is the membership that applied at `base`,
   * the last compacted entry. If its index is 0, it is the membership with which the cluster was
   * bootstrapped.
   */
  readonly memberships: readonly MembershipAt[];
  /** A lower bound for the commit index; 0 if unknown. Never above `last.index`. */
  readonly commitHint: LogIndex;
}

export interface RaftOptions {
  readonly id: MemberId;
  readonly heartbeatMs: Millis;
  /** The election timeout is drawn from [min, max) each time it is restarted. */
  readonly minElectionTimeoutMs: Millis;
  readonly maxElectionTimeoutMs: Millis;
  /**
   * Maximum number of writes that the core has issued to storage and that are not durable yet. At the limit,
   * further changes are collected into the next write (group commit).
   */
  readonly maxWritesInFlight: number;
  /**
   * How long after a commit the leader may wait before it tells a peer about it, in milliseconds. Waiting
   * lets the next regular append carry the index. After this time the leader sends an append without entries.
   * @default 0
   */
  readonly commitDelayMs?: Millis;
  /**
   * To confirm a read, the leader first asks only as many peers as it needs for a quorum. After this time, in
   * milliseconds, it asks the remaining peers too. With 0 it asks all peers at once.
   * @default 0
   */
  readonly readHedgeMs?: Millis;
  /** Maximum number of unacknowledged appends to one peer. */
  readonly windowMessages: number;
  /** The leader sends a peer no further entries while this many bytes are unacknowledged. */
  readonly windowBytes: number;
  /**
   * Maximum total size of the entries in one append, in bytes. A single larger entry is sent in an append of
   * its own.
   */
  readonly maxAppendBytes: number;
  /**
   * Limit for the size of the leader's uncommitted entries, in bytes. Proposals that would exceed it are
   * rejected. When nothing is uncommitted, a proposal of any size is accepted.
   */
  readonly maxUncommittedBytes: number;
  /**
   * Size of the in-memory cache of the newest entries, in bytes. Older entries are evicted once they are
   * durable and applied, and read from disk when needed. A node uses only a quarter of this size, unless it
   * leads and a peer lacks the entries. A leader without peers caches no applied entries.
   */
  readonly maxTailBytes: number;
  /** Returns a uniformly distributed 32-bit unsigned integer. The caller seeds it. */
  readonly random: () => number;
  /**
   * The `TermId` that this instance writes into the no-op of each term that it leads. The caller draws it at
   * random for each instance.
   * @default 0
   */
  readonly termId?: TermId;
  /**
   * Which invariants of the whole state are checked after every step (invariants/step-checker.ts). Production
   * uses `none`. `all` also scans every entry in memory.
   * @default 'cheap'
   */
  readonly checkInvariants?: 'all' | 'cheap' | 'none';
  /**
   * Ranks a voter as the target of a leadership transfer; lower is better. The core uses the rank when it
   * chooses the target itself. Must be a pure function.
   */
  readonly leaderRankOf?: (membership: Membership, id: MemberId) => number;
  /** Called during a step with the reason of each decision about elections and leadership. */
  readonly explain?: DecisionLogger | undefined;
  /**
   * Like `explain`, for the rare decisions that an operator must see: a degraded disk, and giving up
   * leadership.
   */
  readonly warn?: DecisionLogger | undefined;
}

/**
 * Callback that receives the reason for a decision of the Raft core, for logging. The callback must not
 * affect the core. Omit it if the reasons are not logged, so that the core does not build their text.
 */
export type DecisionLogger = (facts: DecisionContext, text: string) => void;

export interface DecisionContext {
  /** The subject of the decision, by which a log can be filtered. */
  readonly about: 'election' | 'members' | 'writes' | 'snapshots' | 'message';
  readonly term?: Term;
  /** The other node that the logged reason refers to. */
  readonly peer?: MemberId | null;
}
