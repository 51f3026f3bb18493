import type { Entry } from './entry.ts';
import type { LogIndex, MemberId, Millis, Position, ReadSeq, Term } from './types.ts';

/**
 * The messages between members: four request/reply pairs, `installSnapshot` and `timeoutNow`. Every message carries a
 * term, refusals too, so that a peer in an older term learns the current term. Any message may be lost, duplicated,
 * delayed or reordered.
 */
export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendReply
  | InstallSnapshot
  | TimeoutNow
  | Pull
  | PullReply;

interface Head {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly term: Term;
}

/**
 * Asks whether the receiver would vote for the sender. `term` is the term that the sender would use in the election.
 * Neither node changes its term (thesis §9.6).
 */
export interface PreVote extends Head {
  readonly type: 'preVote';
  readonly last: Position;
}

/** Answers a pre-vote. In a grant, `term` is the term of the request; in a refusal, it is the voter's own term. */
export interface PreVoteReply extends Head {
  readonly type: 'preVoteReply';
  readonly granted: boolean;
  /** The end of the sender's log, if the pre-vote was refused only because that log is newer. Null otherwise. */
  readonly ahead: Position | null;
}

/**
 * Asks for a vote. If `reason` is `transfer`, voters answer even while they hear from a leader, because that leader
 * asked for the election (thesis §4.2.3).
 */
export interface Vote extends Head {
  readonly type: 'vote';
  readonly last: Position;
  readonly reason: 'election' | 'transfer';
}

export interface VoteReply extends Head {
  readonly type: 'voteReply';
  readonly granted: boolean;
}

/**
 * Replicates entries, which follow `prev` without a gap. Also serves as heartbeat, and carries the commit index and the
 * read barrier.
 */
export interface Append extends Head {
  readonly type: 'append';
  readonly prev: Position;
  readonly entries: readonly Entry[];
  readonly commit: LogIndex;
  readonly readSeq: ReadSeq;
  /**
   * The leader's clock when it sent this append. The reply echoes the value; it is never compared with another clock.
   */
  readonly sentAt: Millis;
}

export interface AppendReply extends Head {
  readonly type: 'appendReply';
  readonly result: AppendAccepted | AppendRejected;
  /**
   * `readSeq` and `sentAt` echo the newest append that this reply answers. Confirming one read barrier confirms all
   * earlier barriers.
   */
  readonly readSeq: ReadSeq;
  readonly sentAt: Millis;
}

/**
 * Tells a follower that it needs a snapshot. The leader sends this in place of an append when the entries that the
 * follower needs are compacted; the answer is an `AppendReply`. The leader's log begins after `base`, and everything up
 * to `base` is committed. The snapshot itself is transferred outside of the core.
 */
export interface InstallSnapshot extends Head {
  readonly type: 'installSnapshot';
  readonly base: Position;
  readonly readSeq: ReadSeq;
  readonly sentAt: Millis;
}

/** The append succeeded: the follower's log is durable and equal to the leader's log up to `match`. */
export interface AppendAccepted {
  readonly accepted: true;
  readonly match: LogIndex;
}

/**
 * The append failed: the follower's log does not contain the append's `prev`. `hint` is the follower's last position up
 * to `prev` whose term is at most the term of `prev`.
 */
export interface AppendRejected {
  readonly accepted: false;
  readonly prevIndex: LogIndex;
  readonly hint: Position;
}

/** Tells the receiver to start an election without a pre-vote (thesis §3.10). Ignored unless its log ends at `last`. */
export interface TimeoutNow extends Head {
  readonly type: 'timeoutNow';
  readonly last: Position;
}

/**
 * Asks a voter for its log entries after `after`. A pre-candidate sends this to a voter that refused the pre-vote only
 * because the pre-candidate's log is too old (catch-up.ts).
 */
export interface Pull extends Head {
  readonly type: 'pull';
  readonly after: Position;
}

/**
 * Answers a pull. `entries` follow `prev`, the last position up to `asked` that both logs may contain. If the sender
 * has compacted the entries, `prev` has index 0 and term 0 and `entries` is empty. The sender is not a leader, so this
 * reply commits nothing.
 */
export interface PullReply extends Head {
  readonly type: 'pullReply';
  /** Echoes `after` of the pull. */
  readonly asked: Position;
  readonly prev: Position;
  readonly entries: readonly Entry[];
}
