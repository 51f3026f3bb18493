import type { Millis } from '../../base/clock.ts';
import type { Entry } from '../contract/entry.ts';
import type {
  EffectiveMembership,
  LeadershipStatus,
  LogFetch,
  RaftOptions,
  RaftResult,
} from '../contract/io.ts';
import type { Message } from '../contract/message.ts';
import type {
  ClusterTimeReading,
  LogIndex,
  LogPosition,
  MemberId,
  ReadSeq,
  RequestRef,
  Term,
} from '../contract/types.ts';
import type { RaftLog } from '../log/log.ts';
import type { WriteQueue } from '../log/write-queue.ts';
import type { ApplyProgress } from './apply-progress.ts';
import type { DiskLatencyEstimator } from './disk-latency.ts';
import type { HeartbeatGaps } from './heartbeat-gaps.ts';
import type { Progress } from './progress.ts';
import type { ReadBarriers } from './read-barriers.ts';
import type { UncommittedEntries } from './uncommitted-entries.ts';

/**
 * The complete Raft state of one node. `raft.ts` owns it, and the modules in `elections`, `replication` and
 * `members` change it. State that only one role needs is in `role`, and is dropped when the role changes.
 * `applying` is the last index given to the state machine, and `log.base` is the last compacted entry. These
 * invariants hold:
 *
 *   log.base ≤ lastApplied ≤ applying ≤ commitIndex ≤ log.last,  applying ≤ writes.durable.index ≤ log.last
 */
export interface RaftState {
  readonly options: RaftOptions;
  readonly id: MemberId;
  readonly log: RaftLog;
  readonly writes: WriteQueue;
  readonly diskLatency: DiskLatencyEstimator;
  readonly applyProgress: ApplyProgress;
  readonly heartbeatGaps: HeartbeatGaps;
  currentTerm: Term;
  /**
   * The vote in the current term. It is cleared only when the term increases, so that this node never votes
   * twice.
   */
  votedFor: MemberId | null;
  /** The leader of the current term, which may be this node; null while unknown. */
  leader: MemberId | null;
  role: RoleState;
  commitIndex: LogIndex;
  applying: LogIndex;
  lastApplied: LogIndex;
  /** When this node last heard from a leader; -Infinity if it has not since it started. */
  leaderContactAt: Millis;
  /** The term in which `leaderContactAt` was set. */
  leaderContactTerm: Term;
  /**
   * The send time, on the leader's clock, of the newest message from the leader of `leaderContactTerm`.
   * Responses echo it.
   */
  leaderSentAt: Millis;
  /**
   * The newest cluster time that this node has measured or received (cluster-time.ts). It is not stored on
   * disk, so it is null after a restart.
   */
  clusterTime: ClusterTimeReading | null;
  /** The time and reason of this node's next campaign (request for pre-votes). Unused while it leads. */
  campaign: Campaign;
  /**
   * Election and quorum timeouts are ignored until this time, because this process was paused
   * (process-pause.ts).
   */
  graceUntil: Millis;
  /**
   * This node's candidacy in the current term, if its election timed out without a result; otherwise null. It
   * is kept so that votes which arrive late can still elect this node (election.ts). It is not stored on
   * disk: a restarted node may already have led the term, and must not lead it again.
   */
  overdueCandidacy: Candidate | null;
  /** Pre-vote rounds that this node has started since it last heard a leader. */
  leaderlessRounds: number;
  /** The last term in which this node abandoned its pre-vote in favor of another node (election.ts). */
  yieldedInTerm: Term | null;
  /** The peers whose connection has closed and not opened again. */
  readonly linksDown: Set<MemberId>;
  transfer: LeadershipTransfer | null;
  /**
   * The earliest time at which this node may again transfer leadership because its disk is degraded. It is
   * not part of the leader's state, so that the limit still applies if this node is elected again.
   */
  nextDegradedTransferAt: Millis;
  /** The newest term that began with a leadership transfer (thesis §3.10). */
  transferTerm: Term | null;
  readonly fetches: FetchState;
  /**
   * A pre-candidate's request for missing entries that is waiting for a storage read; null if there is none.
   */
  pendingPull: PendingPull | null;
  /** Messages to send at the next drain. Votes and acknowledgements are added only once they are durable. */
  readonly outbox: Message[];
  readonly results: RaftResult[];
  /** Peers that have lost entries which they had acknowledged; reported at the next drain. */
  readonly regressedPeers: MemberId[];
  /**
   * The `wakeAt` of the last drain. `step` skips the leader's deadlines before this time (`nextWakeAt`
   * explains why that is correct).
   */
  wakeAt: Millis;
  /** The term, leader and role that `drain` last reported to the caller. */
  announced: LeadershipStatus;
  announcedMembers: EffectiveMembership | null;
  /** Number of received messages that were dropped because they violate the protocol. */
  malformed: number;
}

/**
 * The time and the reason of a node's next campaign. `elections/campaign-timer.ts` has a table of the
 * reasons.
 */
export type Campaign = ElectionTimeout | EarlyCampaign;

export type ElectionTimeout =
  | { readonly reason: 'timeout' | 'yielded'; at: Millis }
  /** `connected` holds the peers that have connected since startup. */
  | { readonly reason: 'firstTimeout'; at: Millis; readonly connected: Set<MemberId> };

/** A campaign that starts before the election timeout, because a connection has opened or closed. */
export interface EarlyCampaign {
  readonly reason: 'startup' | 'disconnected';
  readonly at: Millis;
  /** The election timeout that applies again if this campaign is canceled. */
  readonly timeout: ElectionTimeout;
}

export type RoleState = Follower | PreCandidate | Candidate | Leader;

export interface Follower {
  readonly kind: 'follower';
  /**
   * The index up to which this node's log is known to match the log of this term's leader; 0 before the first
   * append. Later entries may differ, so they are neither acknowledged nor committed.
   */
  accepted: LogIndex;
  /**
   * The highest commit index that the leader has sent; null before the first append. It may be beyond this
   * node's log.
   */
  leaderCommit: LogIndex | null;
  /**
   * The match index last sent to the leader; initially 0. `ackedAt` is when it was sent, or when this role
   * began.
   */
  acked: LogIndex;
  ackedAt: Millis;
  /** True if the next drain must reply to the leader even though the match index has not grown. */
  ackOwed: boolean;
  /** The ReadIndex sequence number of the leader's newest append. The next response echoes it. */
  readSeq: ReadSeq;
  /**
   * The send time (leader's clock) and arrival time (local clock) of the leader's newest message that arrived
   * on time. Used to detect a leader whose messages all arrive late (`recordLeaderSendTime` in follower.ts).
   */
  lastOnTime: { readonly sentAt: Millis; readonly receivedAt: Millis };
  /**
   * True if the leader has said that this node needs a snapshot. The next `drain` reports that to the caller.
   */
  snapshotOffered: boolean;
  /**
   * The candidate that this node has voted for but not responded to yet. The grant is sent once the vote is
   * durable.
   */
  voteOwedTo: MemberId | null;
}

export interface PreCandidate {
  readonly kind: 'preCandidate';
  /**
   * When this node became a pre-candidate. Repeated pre-vote rounds keep this time, because a response may
   * belong to any of the rounds.
   */
  readonly since: Millis;
  readonly votes: Map<MemberId, boolean>;
  hasSentRequests: boolean;
  /**
   * The last log position of each voter that rejected the pre-vote only because this node's log is older. The
   * value is null if that voter has compacted the entries that this node lacks.
   */
  readonly ahead: Map<MemberId, LogPosition | null>;
  catchUp: CatchUpState | null;
}

/** State of a pre-candidate that fetches missing entries from a voter with a newer log (catch-up.ts). */
export interface CatchUpState {
  readonly from: MemberId;
  /**
   * The voter's last log position when it rejected the pre-vote. Fetching stops once this node's log reaches
   * it.
   */
  readonly goal: LogPosition;
  /**
   * The position after which this node last requested entries. Responses to any other request are ignored.
   */
  after: LogPosition;
  /**
   * Entries that were fetched from the voter but not stored yet. They are stored only once they would make
   * this node's log more up to date. They follow an entry that both logs contain, and end at position
   * `after`.
   */
  pulled: readonly Entry[];
}

/**
 * A pre-candidate's request for missing entries (`PullRequest`), kept while the entries are read from
 * storage.
 */
export interface PendingPull {
  readonly to: MemberId;
  readonly after: LogPosition;
  readonly prevLog: LogPosition;
  /** The id of the storage read; null until the read is requested. */
  fetch: number | null;
}

export interface Candidate {
  readonly kind: 'candidate';
  readonly reason: 'election' | 'transfer';
  /**
   * The votes received. Empty until this node's own vote is durable, because the peers are asked only then.
   * Otherwise a crash could make the node forget its vote and lead the same term twice.
   */
  readonly votes: Map<MemberId, boolean>;
  hasSentRequests: boolean;
  /** When this node's own vote became durable, which allowed it to send its vote requests. */
  voteDurableAt: Millis;
  /**
   * How long the pre-vote took, capped at an election timeout. The candidate's election timeout is extended
   * by this time, because the votes will take about as long.
   */
  readonly preVoteMs: Millis;
}

export interface Leader {
  readonly kind: 'leader';
  /**
   * Index of this term's first entry. Earlier entries are never committed by counting replicas (Raft §5.4.2).
   */
  readonly noopIndex: LogIndex;
  /** Replication state of every other member, including removed members until their removal is committed. */
  readonly peers: Map<MemberId, Progress>;
  readonly reads: ReadBarriers;
  readonly uncommitted: UncommittedEntries;
  /** When this leader must next check that it still hears from a quorum (CheckQuorum). */
  quorumDeadline: Millis;
  /**
   * The highest index that is durable on a quorum. It can exceed the commit index until this term's no-op
   * commits. `progressAt` is when replication last made progress: this index grew, or part of a large entry
   * reached a peer.
   */
  quorumMatch: LogIndex;
  progressAt: Millis;
  /** When this leader last computed the write latency of a quorum (elections/health.ts). */
  quorumLatencyAt: Millis;
  /**
   * True once this leader has started a leadership transfer because it is stuck or was removed from the
   * cluster. If the transfer fails, the leader steps down.
   */
  isSteppingDown: boolean;
}

/**
 * A leadership transfer in progress. It is kept after this node steps down, because the transfer succeeds
 * only when the target is seen to lead.
 */
export interface LeadershipTransfer {
  readonly to: MemberId;
  readonly refs: RequestRef[];
  readonly deadline: Millis;
  timeoutNowSentAt: Millis;
}

export interface FetchState {
  lastId: number;
  /** Storage reads that the next drain hands to the caller. */
  readonly requests: LogFetch[];
  /** The id of the pending storage read of entries to apply; null if there is none. */
  applyFetch: number | null;
  /** Entries that storage has read for applying. The next drain returns them. */
  applyEntries: readonly Entry[];
}
