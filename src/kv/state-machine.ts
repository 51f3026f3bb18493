import type { Caller } from './contract/caller.ts';
import type { TableUse } from './tables/caller-shares.ts';
import type { StateCapture } from './state/capture.ts';
import type { ChangeLog, ChangePlace } from './records/changes.ts';
import type { HistoryInfo } from './history/compaction.ts';
import type { FencedOff } from './fences/fence-table.ts';
import type {
  AnyQuery,
  AnyQueryResult,
  FenceQuery,
  FenceResult,
  LeaseQuery,
  LeaseResult,
  Operation,
  Query,
  QueryResult,
  Reply,
  Revision,
  SessionQuery,
  SessionResult,
} from './contract/operation.ts';
import type { PageLimits, Request } from './contract/request.ts';
import type { Steps } from './entry/unfinished-entry.ts';
import type { ValueStatus } from './rows/value-blocks.ts';

/**
 * The replicated state machine: entries in, replies out. It has no clock but cluster time, no randomness and no I/O. So
 * equal entries give equal replies and digests on every node.
 */
export interface StateMachine {
  /** The index of the last applied entry; 0 before the first. */
  readonly appliedIndex: number;
  readonly revision: Revision;
  /** Cluster time in milliseconds: the highest stamp of an applied entry. */
  readonly clusterTimeMs: number;
  readonly keyCount: number;
  readonly leaseCount: number;
  readonly sessionCount: number;
  /** How full the tables of sessions, leases and fences are. Takes time proportional to the number of callers. */
  readonly tableUses: TableUses;

  /**
   * Applies the requests of one entry in order and returns their replies. `index` must be `appliedIndex + 1`. `term` is
   * the entry's term; if it is omitted, `leaseExpire` and `sessionExpire` do nothing.
   */
  apply(index: number, clusterTimeMs: number, requests: readonly Request[], term?: number): Reply[];

  /**
   * Like `apply`, but only starts an entry that takes long. The remaining replies are pushed to the returned array as
   * `advance` continues the entry.
   *
   * `isAwaited` is called when a request begins and tells whether a client waits for its reply. If not, the values in
   * the reply may be blanks of the right length.
   */
  begin(
    index: number,
    clusterTimeMs: number,
    requests: readonly Request[],
    term: number,
    isAwaited?: (ordinal: number) => boolean,
  ): Reply[];

  /**
   * Whether the last entry is only partly executed, so that `advance` must continue it. Calls that read the tables
   * finish the entry first, however long that takes. Replies that were already returned are final. `revision` and the
   * counts show intermediate values: a transaction may still fail and give its revision back.
   */
  readonly isUnfinished: boolean;

  /** Executes at most `stepsMax` steps of the last entry, some 2 µs each. Returns their number. */
  advance(stepsMax: number): number;

  /**
   * Estimates how many keys the operation would delete, compare or scan now; 0 if it involves no range and no lease.
   * For a transaction, counts the larger branch. Does not finish a partly executed entry first.
   */
  keysOf(operation: Operation): number;

  /**
   * Returns the caller that a lease was granted to, or null if there is no such lease. Does not finish a partly
   * executed entry first.
   */
  leaseOwner(id: bigint): Caller | null;

  /**
   * Returns leases whose deadline has passed. The leader proposes `leaseExpire` for them and asks again when that is
   * applied. `max` limits the number of leases plus their keys, so that the expiry entry is quick, but at least one due
   * lease is returned. `clusterTimeMs` may be ahead of the applied cluster time.
   */
  leasesDue(clusterTimeMs: number, max: number): bigint[];

  /**
   * Returns at most `max` sessions whose deadline has passed. The leader proposes `sessionExpire` for them and asks
   * again when that is applied. `clusterTimeMs` may be ahead of what is applied.
   */
  sessionsDue(clusterTimeMs: number, max: number): bigint[];

  /** Answers a query. `pageBytesMax` and `pageRecordsMax` limit the page of a scan. */
  query(query: Query, limits: PageLimits): QueryResult;
  query(query: LeaseQuery, limits: PageLimits): LeaseResult;
  query(query: FenceQuery, limits: PageLimits): FenceResult;
  query(query: SessionQuery, limits: PageLimits): SessionResult;
  query(query: AnyQuery, limits: PageLimits): AnyQueryResult;

  /**
   * Like `query`, but transactions and reads of the past are answered in steps of some 2 µs. Nothing may be applied
   * between the first step and the last.
   */
  ask(query: Query, limits: PageLimits): Steps<QueryResult>;
  ask(query: AnyQuery, limits: PageLimits): Steps<AnyQueryResult>;

  /** The facts about history from which the leader decides what to compact (`compactionDue`). */
  readonly history: HistoryInfo;

  /** Changes for watches. */
  readonly changes: ChangeLog;

  /**
   * Frees at most `eventsMax` compacted history events, at about 0.1 µs each, and returns their number. Also spends
   * about as long moving values out of mostly empty blocks. Call it when the node is idle; no reply or digest depends
   * on it. Changes from position `before` on are kept, because the caller still needs them.
   */
  cleanUp(eventsMax: number, before?: ChangePlace): number;

  /** How many bytes of values are in memory and on disk, and how often each was read. Differs between nodes. */
  readonly values: ValueStatus;

  /**
   * Returns the hash of the replicated state as 32 lower-case hex digits. Two nodes have equal digests exactly if their
   * states are equal, except for hash collisions.
   */
  digest(): string;

  /** Captures the present state for a snapshot. Only one capture at a time, and not within an entry. */
  capture(): StateCapture;

  /**
   * Turns a state loaded from a backup into the initial state of a new cluster (new-cluster.ts). Never call it in a
   * running node. Throws if the revision or the log index would overflow.
   */
  beginNewCluster(): void;

  /** Frees the values stored on disk. The state machine must not be used afterwards. */
  close(): void;
}

export interface TableUses {
  readonly sessions: TableUse;
  readonly leases: TableUse;
  readonly fences: TableUse;
  readonly fencedOff: FencedOff | null;
}
