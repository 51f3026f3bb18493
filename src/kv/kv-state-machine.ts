import type { RevisionPeriod } from './history/revision-times.ts';
import type { OperationOf } from '../ops/index.ts';
import type { AccessState } from './access/access-state.ts';
import { runRead } from './records/reads.ts';
import { invariant } from '../base/assert.ts';
import type { ImportProgress } from './contract/state-row.ts';
import { CopyOnWriteCapture, type StateCapture } from './state/capture.ts';
import type { RecordOrder } from './state/captured-history.ts';
import { ChangeLog, type ChangePosition } from './records/change-log.ts';
import { ALL_IN_MEMORY, type MemoryOptions } from './rows/memory-options.ts';
import type { HistoryInfo } from './history/compaction.ts';
import { keyToLatin1 } from './tables/key-text.ts';
import { type ExpiredCounts, type NewClusterIdentity, resetStateForNewCluster } from './state/new-cluster.ts';
import type { Principal, SenderIdentity } from './contract/principal.ts';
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
import { executeEntryRequests } from './operations/execute-operations.ts';
import { runMetadataQuery } from './operations/execute-queries.ts';
import { isMetadata } from '../ops/queries.ts';
import type { PageLimits, CommittedRequest } from './contract/request.ts';
import { STATE_LIMITS, type StateLimits } from './cost/limits.ts';
import type { EventLog } from './event-log/event-log-table.ts';
import type { StateMachine, TableOccupancies } from './state-machine.ts';
import { KvState } from './state/state.ts';
import { estimateKeyCount, estimateReplayKeyCount } from './operations/estimate.ts';
import { restrictQueueTake } from './operations/queue-operations.ts';
import { DrainReserve } from './queues/drain-reserve.ts';
import { runReadTxn } from './operations/txn.ts';
import { runToCompletion, type Resumable } from './entry/partially-applied-entry.ts';
import type { ValueStorageStats } from './rows/value-blocks.ts';
import { WorkCounters } from './cost/meter.ts';
import { type QueueDepths, queueDepths } from './queues/queue-depths.ts';

/**
 * The default for the `term` argument of `apply`. No leader has term 0, so with this default `leaseExpire` and
 * `sessionExpire` do nothing.
 */
const NO_TERM = 0;
/**
 * `cleanUp(maxEvents)` frees up to `maxEvents` history events, and examines up to `maxEvents * DEFRAG_COST_PER_EVENT`
 * values for defragmentation. With this ratio, both jobs take about equally long.
 */
const DEFRAG_COST_PER_EVENT = 10;

/**
 * Creates an empty state machine. Only tests should override `stateLimits`, because all nodes must use the same
 * limits. `memory` may differ between nodes: no response or digest depends on it. `firstRules` are the encoded
 * access changes with which the cluster was bootstrapped.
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
  return new KvStateMachine(state);
}

export class KvStateMachine implements StateMachine {
  readonly changes: ChangeLog;
  readonly #state: KvState;

  constructor(state: KvState) {
    this.#state = state;
    this.changes = new ChangeLog(state.tables.records, state.tables.history, state.unfinished);
  }

  get appliedIndex(): number {
    return this.#state.appliedIndex;
  }

  get revision(): Revision {
    return this.#state.revision;
  }

  get clusterTimeMs(): number {
    return this.#state.clusterTimeMs;
  }

  get access(): AccessState {
    return this.#state.tables.access.current;
  }

  loginExpiry(id: bigint): number | null {
    return this.#state.tables.logins.expiryOf(id);
  }

  get eventLog(): EventLog {
    return this.#state.tables.eventLog.current;
  }

  get lastImport(): ImportProgress | null {
    return this.#state.tables.imports.last;
  }

  get keyCount(): number {
    return this.#state.tables.records.size;
  }

  get expiringKeyCount(): number {
    return this.#state.tables.records.expiring.size;
  }

  get sessionCount(): number {
    return this.#state.tables.sessions.size;
  }

  apply(
    index: number,
    clusterTimeMs: number,
    requests: readonly CommittedRequest[],
    term = NO_TERM,
  ): OperationResponse[] {
    const responses = this.begin(index, clusterTimeMs, requests, term);
    while (responses.length < requests.length && this.isUnfinished) this.advance(1);
    return responses;
  }

  begin(
    index: number,
    clusterTimeMs: number,
    requests: readonly CommittedRequest[],
    term: number,
    isAwaited: (ordinal: number) => boolean = () => true,
  ): OperationResponse[] {
    const responses: OperationResponse[] = [];
    this.#state.unfinished.finish();
    this.#state.beginEntry(index, clusterTimeMs, term);
    this.#state.unfinished.begin(executeEntryRequests(this.#state, requests, responses, isAwaited));
    return responses;
  }

  get isUnfinished(): boolean {
    return this.#state.unfinished.hasWork;
  }

  advance(maxUs: number): void {
    this.#state.unfinished.advance(maxUs);
  }

  get workUs(): number {
    return this.#state.meter.workUs;
  }

  get appliedTally(): Readonly<WorkCounters> {
    return this.#state.unfinished.tally;
  }

  get putCount(): number {
    return this.#state.putCount;
  }

  get addedHistoryBytes(): number {
    return this.#state.tables.history.events.appendedBytes;
  }

  estimateKeyCount(operation: Operation, max: number): number {
    return estimateKeyCount(this.#state, operation, max);
  }

  estimateReplayKeyCount(session: bigint, sequence: number): number {
    return estimateReplayKeyCount(this.#state, session, sequence);
  }

  setSpace(space: 'full' | 'available'): void {
    const { leases, records } = this.#state.tables;
    if (space === 'available') this.#state.drainReserve = null;
    else this.#state.drainReserve ??= new DrainReserve(() => leases.weight + records.expiring.weight);
  }

  restrictQueueTake(take: OperationOf<'queueTake'>, principal: Principal): OperationOf<'queueTake'> | null {
    return restrictQueueTake(this.#state, take, principal);
  }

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

  hasKey(key: Uint8Array): boolean {
    return this.#state.tables.records.find(keyToLatin1(key)) !== undefined;
  }

  leaseOwner(id: bigint): Principal | null {
    return this.#state.tables.leases.find(id)?.owner.principal ?? null;
  }

  get earliestDeadlineMs(): number {
    const { leases, sessions } = this.#state.tables;
    return Math.min(leases.earliestDeadlineMs, sessions.earliestDeadlineMs, this.earliestKeyDeadlineMs);
  }

  get earliestKeyDeadlineMs(): number {
    return this.#state.tables.records.expiring.earliestMs;
  }

  leasesDue(clusterTimeMs: number, max: number): bigint[] {
    this.#state.unfinished.finish();
    return this.#state.tables.leases.expiredIds(clusterTimeMs, max);
  }

  sessionsDue(clusterTimeMs: number, max: number): bigint[] {
    this.#state.unfinished.finish();
    return this.#state.tables.sessions.expiredIds(clusterTimeMs, max);
  }

  query(query: Query, limits: PageLimits): QueryResult;
  query<Q extends MetadataQuery>(query: Q, limits: PageLimits): MetadataResult<Q['type']>;
  query(query: AnyQuery, limits: PageLimits): AnyQueryResult;
  query(query: AnyQuery, limits: PageLimits): AnyQueryResult {
    return runToCompletion(this.queryInSteps(query, limits, 0, { principal: 'node' }));
  }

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
      revisionAt: (timeMs) => times.revisionAt(timeMs),
    };
  }

  queueDepths(clusterTimeMs: number): QueueDepths {
    return queueDepths(this.#state.tables.records, this.#state.meter, clusterTimeMs);
  }

  periodOf(revision: number): RevisionPeriod | null {
    return revision > this.#state.revision ? null : this.#state.times.periodOf(revision);
  }

  get hasCompactedEvents(): boolean {
    return this.#state.tables.history.hasCompactedEvents;
  }

  get isFragmented(): boolean {
    const { values } = this.#state;
    return values.isFragmented || values.coldStore?.canShrink === true;
  }

  cleanUp(maxEvents: number, before: ChangePosition = Number.POSITIVE_INFINITY): number {
    this.#state.unfinished.finish();
    const { history, records } = this.#state.tables;
    this.#state.values.coldStore?.shrink();
    records.defragmenter.advance(maxEvents * DEFRAG_COST_PER_EVENT);
    return history.freeCompactedEvents(Math.min(maxEvents, before - history.events.front));
  }

  get values(): ValueStorageStats {
    return this.#state.values.status;
  }

  close(): void {
    this.#state.values.close();
  }

  digest(): string {
    this.#state.unfinished.finish();
    return this.#state.digest();
  }

  sortKeysAt(index: number): void {
    const { order } = this.#state.tables.records;
    this.#state.unfinished.finish();
    this.#state.sortKeysAtIndex = index;
    if (index > this.appliedIndex) order.defer();
    else this.#state.unfinished.begin(order.sortIncrementally());
  }

  capture(order: RecordOrder = 'by key'): StateCapture {
    this.#state.unfinished.finish();
    return new CopyOnWriteCapture(this.#state, order);
  }

  stopAtRevision(revision: Revision): void {
    this.#state.stopAtRevision(revision);
  }

  replaceAccess(access: AccessState): void {
    this.#state.tables.access.replace(access);
  }

  beginNewCluster(beginning: NewClusterIdentity): ExpiredCounts {
    this.#state.unfinished.finish();
    return resetStateForNewCluster(this.#state, beginning);
  }
}
