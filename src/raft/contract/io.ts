import type { Entry } from './entry.ts';
import type { Explain } from './explain.ts';
import type { Membership, MembershipAt } from './membership.ts';
import type { Message } from './message.ts';
import type {
  HardState,
  LogIndex,
  MemberId,
  Millis,
  Position,
  Ref,
  Term,
  TermRun,
  WriteSeq,
} from './types.ts';

/**
 * The contract of the core. Inputs and outputs are plain data.
 *
 *   raft.step(input, now)   updates the state; any number of steps, then one drain
 *   raft.drain(now)         returns everything that is safe to send, persist or apply now
 *
 * The caller has to:
 *
 * 1. persist `persist` as one atomic, synced batch, all of them in order, and then step `persisted`;
 * 2. send `messages`; any of them may get lost;
 * 3. apply `apply` in order, and then step `applied`;
 * 4. answer each of `fetches` with `fetched`;
 * 5. step `wake` at `wakeAt` at the latest.
 *
 * Cursors of the log (docs/glossary.md): base ≤ applied ≤ committed ≤ last, durable ≤ last.
 */
export type Input =
  | { readonly type: 'wake' }
  | { readonly type: 'message'; readonly message: Message }
  /** Cumulative: every write up to and including `through` is durable. */
  | { readonly type: 'persisted'; readonly through: WriteSeq }
  /** Cumulative: the state machine has applied every entry up to `through`. */
  | { readonly type: 'applied'; readonly through: LogIndex }
  /** Cumulative: storage has removed every entry up to `base`, durably. All of them are applied. */
  | { readonly type: 'compacted'; readonly base: LogIndex }
  /** Asks the leader to append one command entry for each payload, in order. All payloads are appended, or none. */
  | {
      readonly type: 'propose';
      readonly ref: Ref;
      readonly payloads: readonly Uint8Array[];
      /** Peers whose clients wait for these entries. The leader sends them the new commit index without delay. */
      readonly awaitedBy?: Iterable<MemberId>;
    }
  /** Asks for a read index. One `ref` may stand for any number of client reads that began before this step. */
  | { readonly type: 'read'; readonly ref: Ref }
  /**
   * Transfers leadership to `to`, or to the voter with the newest log (`null`). Does nothing unless this node leads.
   */
  | { readonly type: 'transfer'; readonly ref: Ref; readonly to: MemberId | null }
  /**
   * Asks the leader to change the voters and learners. Leave `outgoing` empty: the core builds the joint membership
   * itself. The result is reported in `Output.members`. Ignored unless `status().mayReconfigure`.
   */
  | { readonly type: 'reconfigure'; readonly membership: Membership }
  /**
   * Answers one of `Output.fetches`. `entries` begin at the requested `from` and have no gap. They are empty if storage
   * has compacted the range.
   */
  | { readonly type: 'fetched'; readonly fetch: number; readonly entries: readonly Entry[] }
  /** A connection to the peer opened or closed. This can start an election earlier; safety never depends on it. */
  | { readonly type: 'link'; readonly peer: MemberId; readonly up: boolean }
  /**
   * Reports that a slow transfer is making progress: a part of a large message or of a long queue has just arrived from
   * the peer, or was accepted by the peer. Counts as a sign of life, because heartbeats are queued behind that data.
   * Safety never depends on this input.
   */
  | { readonly type: 'arriving'; readonly peer: MemberId };

export interface Output {
  /** What to write to disk; null for nothing. All writes form one ordered stream. */
  readonly persist: Write | null;
  /** Messages for the caller to send to peers now. The caller may drop any of them. */
  readonly messages: readonly Message[];
  /** Committed entries for the state machine, without gaps. One `Raft` instance returns each entry only once. */
  readonly apply: readonly Entry[];
  /** Ranges of the log that the caller must read from storage, because they are no longer in memory. */
  readonly fetches: readonly Fetch[];
  readonly settled: readonly Settled[];
  /**
   * The leader to fetch a snapshot from, because it has compacted entries that this node lacks; null if no snapshot is
   * needed. The runtime must fetch the snapshot and open a new core on it with `Raft.restore`. Reported again at each
   * heartbeat until then.
   */
  readonly snapshotFrom: MemberId | null;
  /**
   * Peers that have lost entries which they had acknowledged to this leader. Such a peer runs on an older copy of its
   * disk.
   */
  readonly forgetful: readonly MemberId[];
  /**
   * The membership in force, if it changed or became committed since the last drain; otherwise null. A new membership
   * is reported no later than the write that contains its entry.
   */
  readonly members: MembersInForce | null;
  /** Set when term, leader or role changed since the last drain. */
  readonly leadership: Leadership | null;
  /** The latest time at which the caller must step a `wake` input. */
  readonly wakeAt: Millis;
}

/** One atomic, synced batch. The fields are applied in this order. */
export interface Write {
  readonly seq: WriteSeq;
  readonly hardState: HardState | null;
  /** Removes all entries from this index on; null for none. */
  readonly truncateFrom: LogIndex | null;
  readonly append: readonly Entry[];
  /**
   * The commit index, stored so that clients do not read an older state after a restart. A change of the commit index
   * alone needs no sync.
   */
  readonly commitHint: LogIndex;
}

export interface Fetch {
  readonly fetch: number;
  /**
   * What the entries are read for. A read for a `peer` may be slow, because a peer that needs entries from disk is far
   * behind anyway. Reads for `apply` and `election` are urgent: this node waits for them.
   */
  readonly purpose: 'apply' | 'election' | 'peer';
  readonly from: LogIndex;
  /** The last index to read, inclusive. */
  readonly to: LogIndex;
  /**
   * Storage stops reading after the entry with which the total reaches this many bytes. It returns at least one entry.
   */
  readonly bytesMax: number;
}

export type Settled =
  /**
   * The proposed entries are in this leader's log from index `first` on, in `term`. They are committed if the entries
   * that are later applied at those indexes have `term`, and lost if they have another term.
   */
  | {
      readonly type: 'proposed';
      readonly ref: Ref;
      readonly term: Term;
      readonly first: LogIndex;
    }
  /** The proposal was refused: none of its entries was appended to any log. */
  | {
      readonly type: 'refused';
      readonly ref: Ref;
      readonly reason: RefusalReason;
      readonly leader: MemberId | null;
    }
  /** A quorum confirmed the leader after the read began. Answer the read once `applied ≥ index`. */
  | { readonly type: 'readable'; readonly ref: Ref; readonly index: LogIndex }
  /** This node does not lead, or lost leadership before a quorum confirmed the read. The caller should retry. */
  | { readonly type: 'unreadable'; readonly ref: Ref; readonly leader: MemberId | null }
  | { readonly type: 'transferred'; readonly ref: Ref; readonly ok: boolean };

export type RefusalReason =
  | 'not-leader'
  /** This node is transferring leadership. The caller should propose again at the successor. */
  | 'transferring'
  /** More than `uncommittedBytesMax` would be uncommitted. */
  | 'overloaded';

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface MembersInForce extends MembershipAt {
  /**
   * Whether the membership's entry is committed. Until then the entry may still be truncated, and the members that it
   * removes are still needed.
   */
  readonly isCommitted: boolean;
}

export interface Leadership {
  readonly term: Term;
  readonly leader: MemberId | null;
  readonly role: Role;
  /**
   * True if no leader is known because a leadership transfer is in progress. False if the transfer's election failed
   * and another election follows.
   */
  readonly isHandover: boolean;
}

/** The state that storage found on disk when it was opened. The core fetches the entries themselves on demand. */
export interface DurableState {
  readonly hardState: HardState;
  /** The last position that was compacted; index 0 and term 0 if none was. */
  readonly base: Position;
  /** Equal to `base` if no entry follows it. */
  readonly last: Position;
  /** The terms of all entries after the base, as runs in ascending order; empty for an empty log. */
  readonly terms: readonly TermRun[];
  /**
   * The memberships of the log, ascending by index. The first is the membership in force at the base; with index 0 it
   * comes from the genesis record.
   */
  readonly memberships: readonly MembershipAt[];
  /** The log was committed at least up to here; 0 if unknown. Never above `last.index`. */
  readonly commitHint: LogIndex;
}

export interface RaftOptions {
  readonly id: MemberId;
  readonly heartbeatMs: Millis;
  /** The election timeout is drawn from [min, max) each time it is restarted. */
  readonly electionTimeoutMinMs: Millis;
  readonly electionTimeoutMaxMs: Millis;
  /**
   * Maximum number of writes that the core has issued to storage and that are not durable yet. At the limit, further
   * changes are collected into the next write (group commit).
   */
  readonly writesInFlightMax: number;
  /**
   * How long the leader may delay a new commit index, in milliseconds, so that the next append to the peer carries it.
   * After that time the leader sends an append without entries.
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
  readonly windowBytes: number;
  /**
   * Maximum total size of the entries in one append, in bytes. A single larger entry is sent in an append of its own.
   */
  readonly appendBytesMax: number;
  /**
   * Limit for the size of the leader's uncommitted entries, in bytes. Proposals that would exceed it are refused. When
   * nothing is uncommitted, a proposal of any size is accepted.
   */
  readonly uncommittedBytesMax: number;
  /**
   * Size of the in-memory cache of the newest entries, in bytes. Older entries are evicted once they are durable and
   * applied, and read from disk when needed. A node that does not lead uses a quarter of this size.
   */
  readonly tailBytesMax: number;
  /** Returns a uniformly distributed 32-bit unsigned integer. The caller seeds it. */
  readonly random: () => number;
  /**
   * Which invariants are checked after every step: the cheap ones, or all of them (tests and the simulator).
   * @default 'cheap'
   */
  readonly checkInvariants?: 'all' | 'cheap';
  /** Called during a step with the reason of each decision about elections and leadership. */
  readonly explain?: Explain | undefined;
}
