import type { Backlog } from './backlog.ts';
import type { Entry } from '../contract/entry.ts';
import type { Leadership, MembersInForce, RaftOptions, Settled } from '../contract/io.ts';
import type { RaftLog } from '../log/log.ts';
import type { Message } from '../contract/message.ts';
import type { Pace } from './pace.ts';
import type { Progress } from './progress.ts';
import type { ReadBarriers } from './reads.ts';
import type { Silences } from './silences.ts';
import type { LogIndex, MemberId, Millis, Position, ReadSeq, Ref, Term } from '../contract/types.ts';
import type { WriteQueue } from '../log/write-queue.ts';

/**
 * The complete state of one node's Raft. `raft.ts` owns it; the modules in `elections`, `replication` and `members`
 * change it. State that only one role needs is in `role` and is dropped when the role ends.
 *
 *   log.base ≤ applied ≤ handedOut ≤ committed ≤ log.last,  handedOut ≤ writes.durable.index ≤ log.last
 */
export interface Core {
  readonly options: RaftOptions;
  readonly id: MemberId;
  readonly log: RaftLog;
  readonly writes: WriteQueue;
  readonly pace: Pace;
  readonly silences: Silences;
  term: Term;
  /** Set at most once in a term, and cleared only by a higher term. Otherwise this node could vote twice. */
  votedFor: MemberId | null;
  /** The leader of this term; null while unknown. This node itself while it leads. */
  leader: MemberId | null;
  role: RoleState;
  committed: LogIndex;
  handedOut: LogIndex;
  applied: LogIndex;
  leaderHeardAt: Millis;
  /** The term in which `leaderHeardAt` was set. */
  leaderHeardIn: Term;
  electionDeadline: Millis;
  /** When the next call into the core is due: the `wakeAt` of the last drain, or the time of the last step since. */
  wakeAt: Millis;
  /** Election and quorum timeouts are ignored until this time, because this process was paused (absence.ts). */
  listensUntil: Millis;
  /**
   * Time of an early election attempt, or null. Set when the connection to the leader closes, or when a starting node
   * becomes connected to a quorum.
   */
  hintDeadline: Millis | null;
  /** Peers connected since the start. Null once this node has heard a leader, voted or stood for election. */
  met: Set<MemberId> | null;
  /** Pre-vote rounds that this node has started since it last heard a leader. */
  roundsAlone: number;
  /** The last term in which this node withdrew in favour of another candidate (election.ts). */
  gaveWayIn: Term | null;
  readonly linksDown: Set<MemberId>;
  handover: Handover | null;
  /** The newest term that began because a leader handed over (thesis §3.10). */
  handoverTerm: Term | null;
  readonly fetches: Fetches;
  /** The newest pull request of a pre-candidate whose entries are being read from storage; null if there is none. */
  serving: ServedPull | null;
  /** Messages to send at the next drain. Votes and acknowledgements are added only once they are durable. */
  outbox: Message[];
  settled: Settled[];
  /** Peers that have lost entries which they had acknowledged; reported at the next drain. */
  forgetful: MemberId[];
  /** The term, leader and role that a drain last reported. */
  announced: Leadership;
  announcedMembers: MembersInForce | null;
  /** Number of messages dropped because no correct peer sends them. */
  malformed: number;
}

export type RoleState = Follower | PreCandidate | Candidate | Leader;

export interface Follower {
  readonly kind: 'follower';
  /**
   * The index up to which this node's log is known to match the log of this term's leader; 0 before the first append.
   * Later entries may differ, so they are neither acknowledged nor committed.
   */
  accepted: LogIndex;
  /**
   * The leader's commit index, which is above `accepted` while this node lacks entries; null before the first append.
   */
  leaderCommitted: LogIndex | null;
  /** The last match index reported to the leader, and when. Initially 0 and the time at which this role began. */
  acked: LogIndex;
  ackedAt: Millis;
  /** True if the next drain must reply to the leader even though the match index has not grown. */
  ackOwed: boolean;
  /** The read barrier and send time of the leader's newest append in this term. The reply echoes both. */
  readSeq: ReadSeq;
  sentAt: Millis;
  /** Send time (leader's clock) and arrival time (local clock) of the newest undelayed message (follower.ts). */
  inTime: { readonly sentAt: Millis; readonly heardAt: Millis };
  /** The leader has compacted entries that this node lacks; reported at the next drain. */
  snapshotOffered: boolean;
  /** The candidate that this node has voted for but not answered yet. The grant is sent once the vote is durable. */
  voteOwedTo: MemberId | null;
}

export interface PreCandidate {
  readonly kind: 'preCandidate';
  /** When the first of the consecutive pre-vote rounds began. A reply may belong to any of these rounds. */
  readonly since: Millis;
  readonly votes: Map<MemberId, boolean>;
  asked: boolean;
  /**
   * The last log position of each voter that refused the pre-vote only because this node's log is older. The value is
   * null if that voter has compacted the entries that this node lacks.
   */
  readonly ahead: Map<MemberId, Position | null>;
  catchUp: CatchUp | null;
}

/** State of a pre-candidate that fetches missing entries from a voter with a newer log (catch-up.ts). */
export interface CatchUp {
  readonly from: MemberId;
  /** The end of the voter's log when the voter refused the pre-vote. Fetching stops once this node has reached it. */
  readonly goal: Position;
  /** The `after` position of the newest pull request. Replies to other requests are ignored. */
  asked: Position;
  /**
   * Received entries that are buffered because they do not reach beyond this node's log yet. They follow a position
   * that both logs contain, and end at `asked`.
   */
  pulled: readonly Entry[];
}

/** A pull request from a pre-candidate, waiting while its entries are read from storage. */
export interface ServedPull {
  readonly to: MemberId;
  readonly asked: Position;
  readonly prev: Position;
  /** The id of the storage read; null until the read is requested. */
  fetch: number | null;
}

export interface Candidate {
  readonly kind: 'candidate';
  readonly reason: 'election' | 'transfer';
  /**
   * The votes received. Empty until this node's own vote is durable, because only then are the peers asked: after a
   * crash before that, the node would forget its vote and could lead the same term twice.
   */
  readonly votes: Map<MemberId, boolean>;
  asked: boolean;
  /** When this node's own vote became durable, and vote requests could leave. */
  standsSince: Millis;
  /**
   * How long the pre-vote took, capped at an election timeout. The candidate's election timeout is extended by this
   * time, because the votes will take about as long.
   */
  readonly askedForMs: Millis;
  /** Peers that granted the pre-vote; empty after a leadership transfer. */
  readonly willing: readonly MemberId[];
}

export interface Leader {
  readonly kind: 'leader';
  /** Index of this term's first entry. Entries below it are never committed by counting copies (Raft §5.4.2). */
  readonly noopIndex: LogIndex;
  /** Replication state of every other member, including removed members until their removal is committed. */
  readonly peers: Map<MemberId, Progress>;
  readonly reads: ReadBarriers;
  readonly backlog: Backlog;
  /**
   * When this leader has to check again whether it hears a quorum; never later than the moment at which it must step
   * down.
   */
  quorumDeadline: Millis;
  /**
   * The highest index that is durable on a quorum, whatever its term. `progressAt` is when replication last made
   * progress: this index grew, or a part of a large entry reached a peer.
   */
  quorumMatch: LogIndex;
  progressAt: Millis;
  /** True once this leader, stuck or removed, has tried a leadership transfer. It steps down if the transfer fails. */
  abdicating: boolean;
}

/**
 * A leadership transfer in progress. It is kept after this node steps down, because the transfer succeeds only when the
 * target is seen to lead.
 */
export interface Handover {
  readonly to: MemberId;
  readonly refs: Ref[];
  readonly deadline: Millis;
  askedAt: Millis;
}

export interface Fetches {
  lastId: number;
  /** The id of the pending storage read of entries to apply; null if there is none. */
  applyFetch: number | null;
  /** Entries that storage has read for applying. The next drain returns them. */
  applyEntries: readonly Entry[];
}
