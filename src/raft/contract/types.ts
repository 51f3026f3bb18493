/**
 * The basic types of the Raft core: ids, log positions and times.
 *
 * All values are plain numbers or strings, so that they can be sent and stored unchanged. Indexes, terms and
 * sequence numbers must be safe integers (below 2^53).
 */
import type { Millis } from '../../base/clock.ts';

declare const memberIdBrand: unique symbol;

/**
 * Identifies a cluster member by its node name plus the random id of its data directory (its "incarnation").
 * The Raft core treats the id as an opaque string.
 */
export type MemberId = string & { readonly [memberIdBrand]: true };

/** Raft's logical clock. A term has at most one leader. 0 before any election. */
export type Term = number;

/** The index of a log entry, starting at 1. Index 0 stands for the position before the first entry. */
export type LogIndex = number;

/**
 * Sequence number of a write to storage, starting at 1. Acknowledging a write acknowledges all earlier
 * writes.
 */
export type WriteSeq = number;

/**
 * Sequence number of a read barrier: one round in which the leader has a quorum confirm its leadership for
 * ReadIndex reads. The first barrier of each term is 1.
 */
export type ReadSeq = number;

/**
 * A request id that the caller chooses. The Raft core returns it unchanged with the result, in
 * `RaftOutput.results`.
 */
export type RequestRef = number;

/** Identifies one entry. Two logs that contain the same position are equal up to it (Log Matching). */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * The state that must survive a crash besides the log. Term and vote are always written as one record: a
 * crash between two separate writes could let this node vote twice in one term.
 */
export interface HardState {
  readonly term: Term;
  readonly votedFor: MemberId | null;
}

/**
 * A random 32-bit number that a leader writes into the first entry of its term; 0 if it is unknown.
 *
 * Raft guarantees one leader per term only if voters remember their votes. Voters that restart from older
 * copies of their data directories have forgotten them, and can elect a second leader for the same term. The
 * entries of the two leaders can then have the same index and term, and only this id tells them apart.
 */
export type TermId = number;

/**
 * A run of consecutive log entries with the same term. It starts at index `from` and ends before the next
 * run.
 */
export interface TermRun {
  readonly from: LogIndex;
  readonly term: Term;
  readonly id: TermId;
}

/** Describes a log without its entries, so that two nodes can find out whether they have the same history. */
export interface LogOutline {
  /** The node's current term. */
  readonly term: Term;
  /** The newest runs of the log in index order, including runs of compacted entries. Never empty. */
  readonly terms: readonly TermRun[];
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
  /** The voters of the newest committed membership. */
  readonly voters: readonly MemberId[];
  /**
   * The log index at which `voters` took effect; 0 for the initial members. If that entry is compacted, the
   * value may be a later index.
   */
  readonly votersIndex: LogIndex;
  /**
   * Whether the node has a working leader. A follower must have heard from its leader within an election
   * timeout, and a leader from a quorum.
   */
  readonly hasLeader: boolean;
}

/** A value of the cluster time, and the term of the leader that measured it (state/cluster-time.ts). */
export interface ClusterTimeReading {
  readonly term: Term;
  readonly ms: Millis;
}
