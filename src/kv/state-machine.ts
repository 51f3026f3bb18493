import type { OperationOf } from '../ops/index.ts';
import type { AccessState } from './access/access-state.ts';
import type { RevisionPeriod } from './history/revision-times.ts';
import type { EventLog } from './event-log/event-log-table.ts';
import type { Principal, SenderIdentity } from './contract/principal.ts';
import type { ImportProgress } from './contract/state-row.ts';
import type { TableOccupancy } from './tables/principal-quotas.ts';
import type { ExpiredCounts, NewClusterIdentity } from './state/new-cluster.ts';
import type { RecordOrder } from './state/captured-history.ts';
import type { StateCapture } from './state/capture.ts';
import type { ChangeLog, ChangePosition } from './records/change-log.ts';
import type { HistoryInfo } from './history/compaction.ts';
import type { RejectedFencedWrite } from './fences/fence-table.ts';
import type {
  AnyQuery,
  AnyQueryResult,
  MetadataQuery,
  MetadataResult,
  Operation,
  Query,
  QueryResult,
  OperationResponse,
  Revision,
} from './contract/operation-and-query-types.ts';
import type { PageLimits, CommittedRequest } from './contract/request.ts';
import type { Resumable } from './entry/partially-applied-entry.ts';
import type { ValueStorageStats } from './rows/value-blocks.ts';
import type { WorkCounters } from './cost/meter.ts';
import type { QueueDepths } from './queues/queue-depths.ts';

/**
 * The replicated state machine: it applies log entries and returns responses. It is deterministic: it uses no
 * randomness and no I/O, and its only clock is the timestamps in the entries (cluster time). So the same entries
 * produce the same responses and digests on every node.
 */
export interface StateMachine {
  /** The index of the last applied entry; 0 before the first. */
  readonly appliedIndex: number;
  readonly revision: Revision;
  /** The replicated clock, in milliseconds: the highest timestamp that a leader wrote into any applied log entry. */
  readonly clusterTimeMs: number;
  /** The users, roles, tokens and revocations. Every change replaces this object. */
  readonly access: AccessState;
  /** The records of backups, drills and failovers. Every change replaces this object. */
  readonly eventLog: EventLog;
  /** Returns the expiry that `loginRenew` has given to a login token, or null. */
  loginExpiry(id: bigint): number | null;
  /** The last import; null if none has begun. While it runs, the server must reject reads and watches. */
  readonly lastImport: ImportProgress | null;
  readonly keyCount: number;
  /** How many of the keys have a deadline. */
  readonly expiringKeyCount: number;
  readonly leaseCount: number;
  readonly sessionCount: number;
  /** How full the tables of sessions, leases and fences are. Reading it is O(n) in the number of client identities. */
  readonly tableOccupancies: TableOccupancies;

  /**
   * Applies the requests of one entry in order and returns their responses. `index` must be `appliedIndex + 1`. `term`
   * is the entry's term; if it is omitted, `leaseExpire` and `sessionExpire` do nothing.
   */
  apply(
    index: number,
    clusterTimeMs: number,
    requests: readonly CommittedRequest[],
    term?: number,
  ): OperationResponse[];

  /**
   * Like `apply`, but may return before a long entry is fully executed. The returned array then holds only the
   * responses so far. Call `advance` to continue the entry and to append the remaining responses to that array.
   *
   * `isAwaited` is called at the start of each request, and returns whether a client of this node waits for the
   * response. If no client waits, the values in the response may be replaced by zeros of the same length.
   */
  begin(
    index: number,
    clusterTimeMs: number,
    requests: readonly CommittedRequest[],
    term: number,
    isAwaited?: (ordinal: number) => boolean,
  ): OperationResponse[];

  /**
   * Whether the last log entry is only partly executed, so that `advance` must continue it. In that state:
   *
   * - Methods that read the tables finish the entry first, however long that takes.
   * - Responses that were already returned are final.
   * - `revision` and the counts are provisional, because a transaction may still fail and be rolled back.
   */
  readonly isUnfinished: boolean;

  /** Continues a partly executed entry until `workUs` has grown by `maxUs`. The last step may exceed that. */
  advance(maxUs: number): void;

  /**
   * The estimated processor time of all work so far, in microseconds (cost/meter.ts). The cost of any call is the
   * difference that it makes here.
   */
  readonly workUs: number;

  /** What the applied entries have read and written. An entry adds the same figures on every node. */
  readonly appliedTally: Readonly<WorkCounters>;

  /** The bytes that were ever added to the history of this state machine, including those that are compacted. */
  readonly addedHistoryBytes: number;

  /** The puts that this state machine has executed, including those of transactions that failed afterwards. */
  readonly putCount: number;

  /**
   * Estimates the work of an operation that its encoded size does not show, in keys and at most `max`: the keys of
   * ranges and revoked leases, the jobs of a take, and one key per KiB of stored data that it reads. For a transaction,
   * counts the more expensive branch. Unlike most reads, this method leaves a partly executed log entry unfinished.
   */
  estimateKeyCount(operation: Operation, max: number): number;

  /** Estimates the work of resending the response that a session has stored, in the same unit; 0 if there is none. */
  estimateReplayKeyCount(session: bigint, sequence: number): number;

  /** Starts or stops counting what workers add to a full store (queues/drain-reserve.ts). Affects no response. */
  setSpace(space: 'full' | 'available'): void;

  /**
   * Returns the take as it may enter the log of a full store: with truncated texts, and with `maxJobs` 0 if the
   * principal has used up its share of the reserve. In that case, returns null for the first take of a new worker.
   */
  restrictQueueTake(take: OperationOf<'queueTake'>, principal: Principal): OperationOf<'queueTake'> | null;

  /** Whether the key exists. During a partly executed entry, which it does not finish, the result is provisional. */
  hasKey(key: Uint8Array): boolean;

  /**
   * Returns the identity of the client that a lease was granted to, or null if there is no such lease. Unlike most
   * reads, this does not first finish a partly executed entry.
   */
  leaseOwner(id: bigint): Principal | null;

  /**
   * A cluster time before which no key, lease or session is due; Infinity if there is none. After a renewal it may be
   * too early, until `leasesDue` and `sessionsDue` are called.
   */
  readonly earliestDeadlineMs: number;

  /** The cluster time from which the leader proposes a `keyExpire`; Infinity if no key has a deadline. */
  readonly earliestKeyDeadlineMs: number;

  /**
   * Returns leases whose deadline has passed at `clusterTimeMs`, which may be later than the last applied entry's
   * timestamp. The leader proposes a `leaseExpire` for them, and calls this again once that operation is applied.
   *
   * The returned leases and their keys together number at most `max`, so that the expiry is quick to apply. The first
   * due lease is always returned, even if it has too many keys.
   */
  leasesDue(clusterTimeMs: number, max: number): bigint[];

  /** Counts the jobs of the queues. During a partly executed entry, which it does not finish, they are provisional. */
  queueDepths(clusterTimeMs: number): QueueDepths;

  /** Returns when a revision was created; null if this node does not know. The result is not replicated state. */
  periodOf(revision: number): RevisionPeriod | null;

  /**
   * Returns at most `max` sessions whose deadline has passed at `clusterTimeMs`, which may be later than the last
   * applied entry's timestamp. The leader proposes a `sessionExpire` for them, and calls this again once that operation
   * is applied.
   */
  sessionsDue(clusterTimeMs: number, max: number): bigint[];

  /** Handles a query. `maxPageBytes` and `maxPageRecords` limit the page of a scan. */
  query(query: Query, limits: PageLimits): QueryResult;
  query<Q extends MetadataQuery>(query: Q, limits: PageLimits): MetadataResult<Q['type']>;
  query(query: AnyQuery, limits: PageLimits): AnyQueryResult;

  /**
   * Like `query`, but for a transaction or a read of a past revision it returns a generator, which works in short
   * steps. No log entry may be applied until the generator has finished.
   *
   * The remaining time of keys, leases and sessions is measured from `clusterTimeMs`, if that is later than the last
   * entry. Of a lease, the result has only what `sender` may know.
   */
  queryInSteps(query: Query, limits: PageLimits): Resumable<QueryResult>;
  queryInSteps(
    query: AnyQuery,
    limits: PageLimits,
    clusterTimeMs: number,
    sender: SenderIdentity,
  ): Resumable<AnyQueryResult>;

  /** A summary of the stored history. The leader passes it to `autoCompactionRevision` to decide what to compact. */
  readonly history: HistoryInfo;

  /** The ordered log of key changes from which watches are served. */
  readonly changes: ChangeLog;

  /**
   * Reclaims memory, without affecting any response or digest. Call this method when the node is idle.
   *
   * - Frees at most `maxEvents` history events (key changes) that compaction has made unreadable, fewer if keys are long,
   *   and returns how many were freed. Events at position `before` or later are kept.
   * - Spends about as much time again on defragmenting the storage of values (rows/value-blocks.ts).
   * - Returns some disk space of freed values to the file system.
   */
  cleanUp(maxEvents: number, before?: ChangePosition): number;

  /** Whether `cleanUp` has history events to free. A snapshot in progress may still keep them. */
  readonly hasCompactedEvents: boolean;

  /** Whether `cleanUp` has values to move. Reads can cause that, too: they bring values back from disk. */
  readonly isFragmented: boolean;

  /** Statistics of value storage on this node: the bytes in memory and on disk, and the number of reads from each. */
  readonly values: ValueStorageStats;

  /**
   * Returns the hash of the replicated state as 32 lower-case hex digits. Barring hash collisions, two nodes have equal
   * digests if and only if their states are equal.
   */
  digest(): string;

  /**
   * Returns a point-in-time view of the state, for writing a snapshot. Finishes a partly executed entry first. Only one
   * view may be open at a time.
   */
  capture(order?: RecordOrder): StateCapture;

  /**
   * Announces that the log will be replayed through `index`. The keys are then sorted once, as part of that entry or of
   * an earlier one that reads a range. If `index` is applied already, the sort begins now, and `advance` continues it.
   * Without this call, a state from a snapshot is sorted by its first read of a range.
   */
  sortKeysAt(index: number): void;

  /**
   * Turns a state loaded from a backup into the initial state of a new cluster (new-cluster.ts). Never call it in a
   * running node.
   */
  beginNewCluster(beginning: NewClusterIdentity): ExpiredCounts;

  /** Replaces the access rules of a salvaged or restored state. Never call it in a running node. */
  replaceAccess(access: AccessState): void;

  /**
   * Makes `apply` skip everything after the change that reaches `revision`, even within an entry. This is for a restore
   * to a revision. Never call it in a running node.
   */
  stopAtRevision(revision: Revision): void;

  /** Frees the values stored on disk. The state machine must not be used afterwards. */
  close(): void;
}

export interface TableOccupancies {
  readonly sessions: TableOccupancy;
  readonly leases: TableOccupancy;
  readonly fences: TableOccupancy;
  readonly lastFencedWrite: RejectedFencedWrite | null;
}
