import { invariant } from '../base/assert.ts';
import type { OperationOf } from '../ops/index.ts';
import { isMetadata } from '../ops/queries.ts';
import type { AccessState } from './access/access-state.ts';
import type {
  AnyQuery,
  AnyQueryResult,
  MetadataQuery,
  MetadataResult,
  Operation,
  OperationResponse,
  Query,
  QueryResult,
  Revision,
} from './contract/operation-and-query-types.ts';
import type { Principal, SenderIdentity } from './contract/principal.ts';
import type { CommittedBatch, CommittedRequest, PageLimits } from './contract/request.ts';
import type { ImportProgress, NewClusterIdentity } from './contract/state-row.ts';
import { STATE_LIMITS, type StateLimits } from './cost/limits.ts';
import { WorkCounters } from './cost/meter.ts';
import { type Resumable, runToCompletion } from './entry/partially-applied-entry.ts';
import type { EventLog, EventLogRecord } from './event-log/event-log-table.ts';
import type { RejectedFencedWrite } from './fences/fence-table.ts';
import type { HistoryInfo } from './history/compaction.ts';
import type { RevisionPeriod } from './history/revision-times.ts';
import { estimateKeyCount, estimateReplayKeyCount } from './operations/estimate.ts';
import { executeEntryRequests } from './operations/execute-operations.ts';
import { runMetadataQuery } from './operations/execute-queries.ts';
import { hasRoomForPause, restrictQueueTake } from './operations/queue-operations.ts';
import { runReadTxn } from './operations/txn.ts';
import { DrainReserve } from './queues/drain-reserve.ts';
import { type QueueDepths, queueDepths } from './queues/queue-depths.ts';
import { ChangeLog, type ChangePosition } from './records/change-log.ts';
import { runRead } from './records/reads.ts';
import { ALL_IN_MEMORY, type MemoryOptions } from './rows/memory-options.ts';
import { ROW_BYTES } from './rows/record-layout.ts';
import type { ValueStorageStats } from './rows/value-blocks.ts';
import { StateCapture } from './state/capture.ts';
import type { RecordOrder } from './state/captured-history.ts';
import { type ExpiredCounts, resetStateForNewCluster } from './state/new-cluster.ts';
import { NEWEST_RULES, RULES } from './state/rules.ts';
import { KvState } from './state/state.ts';
import type { DeadlineClocks } from './tables/deadline-clocks.ts';
import { keyToLatin1 } from './tables/key-text.ts';
import type { TableOccupancy } from './tables/principal-quotas.ts';

/**
 * The default for the `term` argument of `apply`. No leader has term 0, so with this default `leaseExpire`
 * and `sessionExpire` do nothing.
 */
const NO_TERM = 0;
/**
 * `cleanUp(maxEvents)` frees up to `maxEvents` history events, and examines up to
 * `maxEvents * DEFRAG_COST_PER_EVENT` values for defragmentation. With this ratio, both jobs take about
 * equally long.
 */
const DEFRAG_COST_PER_EVENT = 10;

interface EntryPosition {
  readonly index: number;
  readonly term: number;
}

/**
 * Creates an empty state machine. Only tests should override `stateLimits`, because all nodes must use the
 * same limits. `memory` may differ between nodes: no write or digest depends on it. `firstRules` are the
 * encoded access changes with which the cluster was bootstrapped.
 */
export function createStateMachine(
  stateLimits: StateLimits = STATE_LIMITS,
  memory: MemoryOptions = ALL_IN_MEMORY,
  firstRules?: Uint8Array,
): StateMachine {
  const state = new KvState(stateLimits, memory);
  if (firstRules !== undefined) {
    const rejection = state.tables.access.change({
      type: 'accessChange',
      ifRevision: 0,
      changes: firstRules,
    });
    invariant(rejection === null, 'the initial access rules must be valid');
  }
  return new StateMachine(state);
}

/**
 * The replicated state machine: it applies log entries and returns responses. It is deterministic: it uses no
 * randomness and no I/O, and its only clock is the timestamps in the entries (cluster time). So the same
 * entries produce the same responses and digests on every node.
 */
export class StateMachine {
  /** The ordered log of key changes from which watches are served. */
  readonly changes: ChangeLog;
  readonly #state: KvState;

  constructor(state: KvState) {
    this.#state = state;
    this.changes = new ChangeLog(state.tables.records, state.tables.history, state.unfinished);
  }

  /** The index of the last applied entry; 0 before the first. */
  get appliedIndex(): number {
    return this.#state.appliedIndex;
  }

  get revision(): Revision {
    return this.#state.revision;
  }

  /**
   * The replicated clock, in milliseconds: the highest timestamp that a leader wrote into any applied log
   * entry.
   */
  get clusterTimeMs(): number {
    return this.#state.clusterTimeMs;
  }

  /** The clocks by which keys expire. */
  get clocks(): Pick<DeadlineClocks, 'outageMs' | 'withRemainingMs'> {
    return this.#state.tables.clocks;
  }

  /** The users, roles, tokens and revocations. Every change replaces this object. */
  get access(): AccessState {
    return this.#state.tables.access.current;
  }

  /** Returns the expiry that `loginRenew` has given to a login token, or null. */
  loginExpiry(id: bigint): number | null {
    return this.#state.tables.logins.expiryOf(id);
  }

  /** The records of backups, drills and failovers. Every change replaces this object. */
  get eventLog(): EventLog {
    return this.#state.tables.eventLog.current;
  }

  /** The last import; null if none has begun. While it runs, the server must reject reads and watches. */
  get lastImport(): ImportProgress | null {
    return this.#state.tables.imports.last;
  }

  get keyCount(): number {
    return this.#state.tables.records.size;
  }

  /** Returns the number of history events in memory that are older than the newest `retainedBytes`. */
  eventsBeyond(retainedBytes: number): number {
    return this.#state.tables.history.eventsBeyond(retainedBytes);
  }

  /** How many of the keys have a deadline. */
  get expiringKeyCount(): number {
    return this.#state.tables.records.expiring.size;
  }

  get sessionCount(): number {
    return this.#state.tables.sessions.size;
  }

  /** Applies a log entry, and returns the responses to its requests. `index` must be `appliedIndex + 1`. */
  applyBatch(position: EntryPosition, batch: CommittedBatch): OperationResponse[] {
    const responses = this.begin(position, batch);
    while (responses.length < batch.requests.length && this.isUnfinished) this.advance(1);
    return responses;
  }

  /**
   * Applies requests that come from no log, by the newest rules. If `term` is omitted, `leaseExpire` and
   * `sessionExpire` do nothing.
   */
  apply(
    index: number,
    clusterTimeMs: number,
    requests: readonly CommittedRequest[],
    term = NO_TERM,
  ): OperationResponse[] {
    return this.applyBatch({ index, term }, { rules: NEWEST_RULES, clusterTimeMs, requests });
  }

  /**
   * Like `applyBatch`, but may return before a long entry is fully executed. The returned array then holds only
   * the responses so far. Call `advance` to continue the entry and to append the remaining responses to that
   * array.
   *
   * `isAwaited` is called at the start of each request, and returns whether a client of this node waits for
   * the response. If no client waits, the values in the response may be replaced by zeros of the same length.
   */
  begin(
    { index, term }: EntryPosition,
    { rules, clusterTimeMs, realTime, requests }: CommittedBatch,
    isAwaited: (ordinal: number) => boolean = () => true,
  ): OperationResponse[] {
    const responses: OperationResponse[] = [];
    this.#state.unfinished.finish();
    this.#state.beginEntry(index, clusterTimeMs, term);
    this.#state.rules = RULES[rules];
    if (realTime !== undefined) this.#state.tables.clocks.advance(this.clusterTimeMs, realTime, RULES[rules]);
    this.#state.unfinished.begin(executeEntryRequests(this.#state, requests, responses, isAwaited));
    return responses;
  }

  /**
   * Whether the last log entry is only partly executed, so that `advance` must continue it. In that state:
   *
   * - Methods that read the tables finish the entry first, however long that takes.
   * - Responses that were already returned are final.
   * - `revision` and the counts are provisional, because a transaction may still fail and be rolled back.
   */
  get isUnfinished(): boolean {
    return this.#state.unfinished.hasWork;
  }

  /** Continues a partly executed entry until `workUs` has grown by `maxUs`. The last step may exceed that. */
  advance(maxUs: number): void {
    this.#state.unfinished.advance(maxUs);
  }

  /**
   * The estimated CPU time of all work so far, in microseconds (cost/meter.ts). The cost of any call is the
   * difference that it makes here.
   */
  get workUs(): number {
    return this.#state.meter.workUs;
  }

  /** The part of `workUs` that was spent waiting for values on disk. */
  get diskWaitUs(): number {
    return this.#state.meter.diskWaitUs;
  }

  /** What the applied entries have read and written. An entry adds the same figures on every node. */
  get appliedTally(): Readonly<WorkCounters> {
    return this.#state.unfinished.tally;
  }

  /**
   * The puts that this state machine has executed, including those of transactions that failed afterwards.
   */
  get putCount(): number {
    return this.#state.putCount;
  }

  /** The approximate size of the keys and their values. */
  get recordBytes(): number {
    const { records } = this.#state.tables;
    return records.bytes + records.size * ROW_BYTES;
  }

  /** The approximate size of the keys, their values, and the history that is not compacted. */
  get estimatedBytes(): number {
    const { history } = this.#state.tables;
    const oldest = history.events.firstEventAfterRevision(history.compactRevision - 1);
    return this.recordBytes + history.events.bytesFrom(oldest);
  }

  /**
   * The bytes that were ever added to the history of this state machine, including those that are compacted.
   */
  get addedHistoryBytes(): number {
    return this.#state.tables.history.events.appendedBytes;
  }

  /**
   * Estimates the work of an operation that its encoded size does not show, in keys and at most `max`: the
   * keys of ranges and revoked leases, the jobs of a take, and one key per KiB of stored data that it reads.
   * For a transaction, counts the more expensive branch. Unlike most reads, this method leaves a partly
   * executed log entry unfinished. Each range counts `extraRangeKeys` more keys than it has now.
   */
  estimateKeyCount(operation: Operation, max: number, extraRangeKeys = 0): number {
    return estimateKeyCount(this.#state, operation, max, extraRangeKeys);
  }

  /**
   * Estimates the work of resending the response that a session has stored, in the same unit; 0 if there is
   * none.
   */
  estimateReplayKeyCount(session: bigint, sequence: number): number {
    return estimateReplayKeyCount(this.#state, session, sequence);
  }

  /**
   * Starts or stops counting what workers add to a full store (queues/drain-reserve.ts). Affects no response.
   */
  setSpace(space: 'full' | 'available'): void {
    const { leases, records } = this.#state.tables;
    if (space === 'available') this.#state.drainReserve = null;
    else this.#state.drainReserve ??= new DrainReserve(() => leases.weight + records.expiring.weight);
  }

  /**
   * Returns the take as it may enter the log of a full store: with truncated texts, and with `maxJobs` 0 if
   * the principal has used up its share of the reserve. In that case, returns null for the first take of a
   * new worker.
   */
  restrictQueueTake(take: OperationOf<'queueTake'>, principal: Principal): OperationOf<'queueTake'> | null {
    return restrictQueueTake(this.#state, take, principal);
  }

  /** Returns whether the leader of a full store may append the pause. It adds one key. */
  hasRoomForPause(pause: OperationOf<'queuePause'>, principal: Principal): boolean {
    return hasRoomForPause(this.#state, pause, principal);
  }

  /**
   * How full the tables of sessions, leases and fences are. Reading it is O(n) in the number of client
   * identities.
   */
  get tableOccupancies(): TableOccupancies {
    const { sessions, leases, fences } = this.#state.tables;
    return {
      sessions: sessions.quotas.usage,
      leases: leases.quotas.usage,
      fences: fences.quotas.usage,
      lastFencedWrite: fences.lastFencedWrite,
    };
  }

  get leaseCount(): number {
    return this.#state.tables.leases.size;
  }

  /**
   * Whether the key exists. During a partly executed entry, which it does not finish, the result is
   * provisional.
   */
  hasKey(key: Uint8Array): boolean {
    return this.#state.tables.records.find(keyToLatin1(key)) !== undefined;
  }

  /**
   * Returns the identity of the client that a lease was granted to, or null if there is no such lease. Unlike
   * most reads, this does not first finish a partly executed entry.
   */
  leaseOwner(id: bigint): Principal | null {
    return this.#state.tables.leases.find(id)?.owner.principal ?? null;
  }

  /**
   * Returns the TTL and the deadline of a lease or session, or null. Like `leaseOwner`, it finishes no entry
   * first.
   */
  lifetimeOf(
    table: 'leases' | 'sessions',
    id: bigint,
  ): { readonly ttlMs: number; readonly deadlineMs: number } | null {
    return this.#state.tables[table].find(id);
  }

  /**
   * A cluster time before which no key, lease or session is due; Infinity if there is none. After a renewal
   * it may be too early, until `leasesDue` and `sessionsDue` are called.
   */
  get earliestDeadlineMs(): number {
    const { leases, sessions } = this.#state.tables;
    return Math.min(leases.earliestDeadlineMs, sessions.earliestDeadlineMs, this.earliestKeyDeadlineMs);
  }

  /** The earliest deadline of a lease; Infinity if there is none. It is exact just after `leasesDue`. */
  get earliestLeaseDeadlineMs(): number {
    return this.#state.tables.leases.earliestDeadlineMs;
  }

  /** The cluster time from which the leader proposes a `keyExpire`; Infinity if no key has a deadline. */
  get earliestKeyDeadlineMs(): number {
    return this.earliestKeyDeadlineAfter(0);
  }

  /** Returns what `earliestKeyDeadlineMs` will be once an entry has reported an outage of this length. */
  earliestKeyDeadlineAfter(outageMs: number): number {
    return this.#state.tables.records.expiring.earliestAfter(outageMs);
  }

  /**
   * Returns leases whose deadline has passed at `clusterTimeMs`, which may be later than the last applied
   * entry's timestamp. The leader proposes a `leaseExpire` for them, and calls this again once that operation
   * is applied.
   *
   * The returned leases and their keys together number at most `max`, so that the expiry is quick to apply.
   * The first due lease is always returned, even if it has too many keys.
   */
  leasesDue(clusterTimeMs: number, max: number): bigint[] {
    this.#state.unfinished.finish();
    return this.#state.tables.leases.expiredIds(clusterTimeMs, max);
  }

  /**
   * Returns at most `max` sessions whose deadline has passed at `clusterTimeMs`, which may be later than the
   * last applied entry's timestamp. The leader proposes a `sessionExpire` for them, and calls this again once
   * that operation is applied.
   */
  sessionsDue(clusterTimeMs: number, max: number): bigint[] {
    this.#state.unfinished.finish();
    return this.#state.tables.sessions.expiredIds(clusterTimeMs, max);
  }

  /** Handles a query. `maxPageBytes` and `maxPageRecords` limit the page of a scan. */
  query(query: Query, limits: PageLimits): QueryResult;
  query<Q extends MetadataQuery>(query: Q, limits: PageLimits): MetadataResult<Q['type']>;
  query(query: AnyQuery, limits: PageLimits): AnyQueryResult;
  query(query: AnyQuery, limits: PageLimits): AnyQueryResult {
    return runToCompletion(this.queryInSteps(query, limits, 0, { principal: 'node' }));
  }

  /**
   * Like `query`, but for a query that may take long it returns a generator, which works in short steps.
   * No log entry may be applied until the generator has finished.
   *
   * The remaining time of keys, leases and sessions is measured from `clusterTimeMs`, if that is later than
   * the last entry. Of a lease, the result has only what `sender` may know.
   */
  queryInSteps(query: Query, limits: PageLimits): Resumable<QueryResult>;
  queryInSteps(
    query: AnyQuery,
    limits: PageLimits,
    clusterTimeMs: number,
    sender: SenderIdentity,
  ): Resumable<AnyQueryResult>;
  queryInSteps(
    query: AnyQuery,
    limits: PageLimits,
    clusterTimeMs = 0,
    sender: SenderIdentity = { principal: 'node' },
  ): Resumable<AnyQueryResult> {
    const work = this.#runQuery(query, limits, clusterTimeMs, sender);
    return 'next' in work ? this.#stepQuery(work) : work;
  }

  *#stepQuery<T>(work: Generator<unknown, T>): Generator<unknown, T> {
    const index = this.appliedIndex;
    const tally = new WorkCounters();
    for (;;) {
      invariant(index === this.appliedIndex, 'cannot apply an entry during an incremental query');
      const { done, value } = this.#state.meter.step(work, tally);
      if (done === true) return value;
      yield;
    }
  }

  #runQuery(
    query: AnyQuery,
    limits: PageLimits,
    clusterTimeMs: number,
    sender: SenderIdentity,
  ): Resumable<AnyQueryResult> {
    this.#state.unfinished.finish();
    if (isMetadata(query)) {
      const nowMs = Math.max(this.#state.clusterTimeMs, clusterTimeMs);
      return runMetadataQuery(this.#state, query, { limits, nowMs, sender });
    }
    const view = this.#state.readView('value', clusterTimeMs);
    return query.type === 'txn' ? runReadTxn(view, query) : runRead(view, query, limits);
  }

  /**
   * A summary of the stored history. The leader passes it to `autoCompactionRevision` to decide what to
   * compact.
   */
  get history(): HistoryInfo {
    this.#state.unfinished.finish();
    const { tables, revision, clusterTimeMs, times } = this.#state;
    const { compactRevision, events } = tables.history;
    return {
      compactRevision,
      revision,
      clusterTimeMs,
      eventCount: events.next - events.front,
      revisionKeeping: (retainedBytes) => tables.history.revisionKeeping(retainedBytes),
      revisionAt: (timeMs) => (timeMs >= clusterTimeMs ? revision : times.revisionAt(timeMs)),
    };
  }

  /**
   * Counts the jobs of the queues. During a partly executed entry, which it does not finish, they are
   * provisional.
   */
  queueDepths(clusterTimeMs: number): QueueDepths {
    return queueDepths(this.#state.tables.records, this.#state.meter, clusterTimeMs);
  }

  /**
   * Returns when a revision was created; null if this node does not know. The result is not replicated state.
   */
  periodOf(revision: number): RevisionPeriod | null {
    return revision > this.#state.revision ? null : this.#state.times.periodOf(revision);
  }

  /** Whether `cleanUp` has history events to free. A snapshot in progress may still keep them. */
  get hasCompactedEvents(): boolean {
    return this.#state.tables.history.hasCompactedEvents;
  }

  /** Whether `cleanUp` has values to move. Reads can cause that, too: they bring values back from disk. */
  get isFragmented(): boolean {
    const { values } = this.#state;
    return values.isFragmented || values.coldStore?.canShrink === true;
  }

  /**
   * Reclaims memory, without affecting any response or digest. Call this method when the node is idle.
   *
   * - Frees at most `maxEvents` history events (key changes) that compaction has made unreadable, fewer if
   *   keys are long, and returns how many were freed. Events at position `before` or later are kept.
   * - Spends about as much time again on defragmenting the storage of values (rows/value-blocks.ts).
   * - Returns some disk space of freed values to the file system.
   */
  cleanUp(maxEvents: number, before: ChangePosition = Number.POSITIVE_INFINITY): number {
    this.#state.unfinished.finish();
    const { history, records } = this.#state.tables;
    this.#state.values.coldStore?.shrink();
    records.defragmenter.advance(maxEvents * DEFRAG_COST_PER_EVENT);
    return history.freeCompactedEvents(Math.min(maxEvents, before - history.events.front));
  }

  /**
   * Statistics of value storage on this node: the bytes in memory and on disk, and the number of reads from
   * each.
   */
  get values(): ValueStorageStats {
    return this.#state.values.status;
  }

  /** Frees the values stored on disk. The state machine must not be used afterwards. */
  close(): void {
    this.#state.values.close();
  }

  /**
   * Returns the hash of the replicated state as 32 lower-case hex digits. Barring hash collisions, two nodes
   * have equal digests if and only if their states are equal.
   */
  digest(): string {
    this.#state.unfinished.finish();
    return this.#state.digest();
  }

  /**
   * Announces that the log will be replayed through `index`. The keys are then sorted once, as part of that
   * entry or of an earlier one that reads a range. If `index` is applied already, the sort begins now, and
   * `advance` continues it. Without this call, a state from a snapshot is sorted by its first read of a
   * range.
   */
  sortKeysAt(index: number): void {
    const { order } = this.#state.tables.records;
    this.#state.unfinished.finish();
    this.#state.sortKeysAtIndex = index;
    if (index > this.appliedIndex) order.defer();
    else this.#state.unfinished.begin(order.sortIncrementally());
  }

  /**
   * Returns a point-in-time view of the state, for writing a snapshot. Finishes a partly executed entry
   * first. Only one view may be open at a time.
   */
  capture(order: RecordOrder = 'by key'): StateCapture {
    this.#state.unfinished.finish();
    return new StateCapture(this.#state, order);
  }

  /**
   * Makes `apply` skip everything after the change that reaches `revision`, even within an entry. This is for
   * a restore to a revision. Never call it in a running node.
   */
  stopAtRevision(revision: Revision): void {
    this.#state.stopAtRevision(revision);
  }

  /** Replaces the access rules of a salvaged or restored state. Never call it in a running node. */
  replaceAccess(access: AccessState): void {
    this.#state.tables.access.replace(access);
  }

  /** Stores a record in the event log of a state that is being restored. Never call it in a running node. */
  writeEventLog(record: Omit<EventLogRecord, 'type'>): void {
    this.#state.tables.eventLog.write(record);
  }

  /**
   * Turns a state loaded from a backup into the initial state of a new cluster (new-cluster.ts). Never call
   * it in a running node.
   */
  beginNewCluster(beginning: NewClusterIdentity): ExpiredCounts {
    this.#state.unfinished.finish();
    return resetStateForNewCluster(this.#state, beginning);
  }
}

export interface TableOccupancies {
  readonly sessions: TableOccupancy;
  readonly leases: TableOccupancy;
  readonly fences: TableOccupancy;
  readonly lastFencedWrite: RejectedFencedWrite | null;
}
