import type { Millis } from '../../base/clock.ts';
import type { Entry } from './entry.ts';
import type { ClusterTimeReading, LogIndex, LogPosition, MemberId, ReadSeq, Term } from './types.ts';

/**
 * The Raft messages between nodes. Every message, including a rejection, carries a term, so that a peer in an
 * older term learns the current term. Any message may be lost, duplicated, delayed or reordered.
 */
export type Message =
  | PreVote
  | PreVoteResponse
  | RequestVote
  | VoteResponse
  | AppendEntries
  | AppendResponse
  | InstallSnapshot
  | TimeoutNow
  | PullRequest
  | PullResponse;

interface MessageHeader {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly term: Term;
}

/**
 * Asks whether the receiver would vote for the sender. `term` is the term that the sender would use in the
 * election. Neither node changes its term (thesis §9.6).
 */
export interface PreVote extends MessageHeader {
  readonly type: 'preVote';
  readonly lastLog: LogPosition;
}

/**
 * Responds to a pre-vote. In a grant, `term` is the term of the request; in a rejection, it is the voter's
 * own term.
 */
export interface PreVoteResponse extends MessageHeader {
  readonly type: 'preVoteResponse';
  readonly granted: boolean;
  /**
   * The voter's last log position, if the voter rejected only because its log is newer than the
   * pre-candidate's log. Otherwise null.
   */
  readonly ahead: LogPosition | null;
}

/**
 * Asks for a vote. `lastLog` is the paper's `lastLogIndex` and `lastLogTerm`. Voters ignore this request
 * while they hear from a leader, unless `reason` is `transfer`: then the leader itself asked for the election
 * (thesis §4.2.3).
 */
export interface RequestVote extends MessageHeader {
  readonly type: 'vote';
  readonly lastLog: LogPosition;
  readonly reason: 'election' | 'transfer';
}

export interface VoteResponse extends MessageHeader {
  readonly type: 'voteResponse';
  readonly granted: boolean;
  /**
   * The newest cluster time that the voter knows (state/cluster-time.ts); null in a rejection or if it knows
   * none. The candidate needs it if it has restarted, or has missed the last leader's final appends.
   */
  readonly clusterTime: ClusterTimeReading | null;
}

/**
 * Replicates the entries that follow `prevLog`, the paper's `prevLogIndex` and `prevLogTerm`, and serves as
 * the heartbeat. `readSeq` is the leader's newest read barrier: a number that followers echo to confirm its
 * leadership (ReadIndex).
 */
export interface AppendEntries extends MessageHeader {
  readonly type: 'append';
  readonly prevLog: LogPosition;
  readonly entries: readonly Entry[];
  readonly leaderCommit: LogIndex;
  readonly readSeq: ReadSeq;
  /**
   * The leader's clock when it sent this append. The response echoes the value; it is never compared with
   * another clock.
   */
  readonly sentAt: Millis;
  /** The leader's cluster time. The next leader continues counting from it (state/cluster-time.ts). */
  readonly clusterTimeMs: Millis;
  /**
   * How long a quorum needs to store an entry. The follower compares its own disk with it
   * (elections/health.ts).
   */
  readonly quorumWriteLatencyMs: Millis;
}

/** Describes how well a node could serve as the leader. Raft's safety never depends on it. */
export interface NodeHealth {
  /** Whether the node has applied all entries but the most recently committed (state/apply-progress.ts). */
  readonly isCaughtUp: boolean;
  /** Whether the node's disk is persistently much slower than those of a quorum (state/disk-latency.ts). */
  readonly isDiskDegraded: boolean;
  /** The recent latency of the node's log writes, in whole milliseconds from 0 to 5,000. */
  readonly writeLatencyMs: Millis;
}

export const HEALTHY: NodeHealth = { isCaughtUp: true, isDiskDegraded: false, writeLatencyMs: 0 };

export interface AppendResponse extends MessageHeader {
  readonly type: 'appendResponse';
  readonly result: AppendAccepted | AppendRejected;
  readonly health: NodeHealth;
  /**
   * `readSeq` and `sentAt` are copied from the newest append that this response acknowledges. Echoing
   * `readSeq` confirms the leader for all ReadIndex reads with that sequence number or a lower one.
   */
  readonly readSeq: ReadSeq;
  readonly sentAt: Millis;
}

/**
 * Tells a follower that it needs a snapshot. The leader sends this message instead of an append when it has
 * compacted the entries that the follower needs. `base` is the leader's last compacted entry, which is always
 * committed. The follower responds with an `AppendResponse`. The snapshot data is transferred separately,
 * outside the Raft core.
 */
export interface InstallSnapshot extends MessageHeader {
  readonly type: 'installSnapshot';
  readonly base: LogPosition;
  readonly readSeq: ReadSeq;
  readonly sentAt: Millis;
}

/** The append succeeded: the follower's log is durable and equal to the leader's log up to `matchIndex`. */
export interface AppendAccepted {
  readonly accepted: true;
  readonly matchIndex: LogIndex;
}

/**
 * The append failed, because the follower's log does not contain the append's `prevLog` entry. `hint` tells
 * the leader where to retry: it is the follower's last entry with index ≤ `prevLog.index` and term ≤
 * `prevLog.term`.
 */
export interface AppendRejected {
  readonly accepted: false;
  readonly prevLogIndex: LogIndex;
  readonly hint: LogPosition;
}

/**
 * Tells the target of a leadership transfer to start an election without a pre-vote (thesis §3.10). The
 * target ignores the message if its own log does not end at `lastLog`.
 */
export interface TimeoutNow extends MessageHeader {
  readonly type: 'timeoutNow';
  readonly lastLog: LogPosition;
}

/**
 * Asks a voter for its log entries after `after`. A pre-candidate sends this to a voter that rejected the
 * pre-vote only because the pre-candidate's log is too old (catch-up.ts).
 */
export interface PullRequest extends MessageHeader {
  readonly type: 'pull';
  readonly after: LogPosition;
}

/**
 * Responds to a `PullRequest`, a pre-candidate's request for entries that it lacks. `entries` follow the
 * position `prevLog`, as in an append. The sender chooses `prevLog` as the last position at which the two
 * logs may match, at or before the requested position `after`. If the sender has compacted the requested
 * entries, `prevLog` has index 0 and term 0, and `entries` is empty. Unlike an append, this response never
 * commits anything.
 */
export interface PullResponse extends MessageHeader {
  readonly type: 'pullResponse';
  /** The `after` position of the request that this response belongs to. */
  readonly after: LogPosition;
  readonly prevLog: LogPosition;
  readonly entries: readonly Entry[];
}
