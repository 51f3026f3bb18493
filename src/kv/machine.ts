import { accessesOf, rangeOf } from '../ops/access.ts';
import { isWrite } from '../ops/index.ts';
import { answerRead } from './records/answer.ts';
import { invariant } from './contract/assert.ts';
import { Capture, type StateCapture } from './state/capture.ts';
import { ChangeLog, type ChangePlace } from './records/changes.ts';
import { ALL_IN_MEMORY, type StateMemory } from './rows/cold-blocks.ts';
import type { HistoryInfo } from './history/compaction.ts';
import { answerFenceQuery } from './fences/fence.ts';
import { textRange } from './tables/key-text.ts';
import { answerLeaseQuery } from './leases/lease.ts';
import { type Beginning, beginNewCluster } from './state/new-cluster.ts';
import type { Caller } from './contract/caller.ts';
import type {
  AnyQuery,
  AnyQueryResult,
  FenceQuery,
  FenceResult,
  KeyRange,
  LeaseQuery,
  LeaseResult,
  Operation,
  Query,
  QueryResult,
  Reply,
  Revision,
  SessionQuery,
  SessionResult,
  TxnStep,
} from './contract/operation.ts';
import { performEntry } from './operations/perform.ts';
import { isFenceQuery, isLeaseQuery, isSessionQuery } from './contract/query-kinds.ts';
import type { PageLimits, Request } from './contract/request.ts';
import { SESSION_LIMITS, type SessionLimits } from './sessions/session-table.ts';
import { answerSessionQuery } from './sessions/session.ts';
import type { StateMachine, TableUses } from './state-machine.ts';
import { State } from './state/state.ts';
import { answerTxn, TXN_PAGE } from './operations/txn.ts';
import { allOf, type Steps } from './entry/unfinished-entry.ts';
import type { ValueStatus } from './rows/value-blocks.ts';

/**
 * The default for the `term` argument of `apply`. No leader has term 0, so with this default `leaseExpire` and
 * `sessionExpire` do nothing.
 */
const NO_TERM = 0;
/**
 * `cleanUp(eventsMax)` frees up to `eventsMax` history events, and examines up to `eventsMax * LOOKS_PER_EVENT` values
 * for defragmentation. With this ratio, both jobs take about equally long.
 */
const LOOKS_PER_EVENT = 10;

/**
 * Creates an empty state machine. Only tests should override `sessionLimits`, because all nodes must use the same
 * limits. `memory` may differ between nodes: no reply or digest depends on it.
 */
export function createStateMachine(
  sessionLimits: SessionLimits = SESSION_LIMITS,
  memory: StateMemory = ALL_IN_MEMORY,
): StateMachine {
  return machineOf(new State(sessionLimits, memory));
}

export function machineOf(state: State): StateMachine {
  return new Machine(state);
}

class Machine implements StateMachine {
  readonly changes: ChangeLog;
  readonly #state: State;

  constructor(state: State) {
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

  get keyCount(): number {
    return this.#state.tables.records.size;
  }

  get sessionCount(): number {
    return this.#state.tables.sessions.size;
  }

  apply(index: number, clusterTimeMs: number, requests: readonly Request[], term = NO_TERM): Reply[] {
    const replies = this.begin(index, clusterTimeMs, requests, term);
    while (replies.length < requests.length) this.advance(1);
    return replies;
  }

  begin(
    index: number,
    clusterTimeMs: number,
    requests: readonly Request[],
    term: number,
    isAwaited: (ordinal: number) => boolean = () => true,
  ): Reply[] {
    const replies: Reply[] = [];
    this.#state.unfinished.finish();
    this.#state.beginEntry(index, clusterTimeMs, term);
    this.#state.unfinished.begin(performEntry(this.#state, requests, replies, isAwaited));
    return replies;
  }

  get isUnfinished(): boolean {
    return this.#state.unfinished.isThere;
  }

  advance(stepsMax: number): number {
    return this.#state.unfinished.advance(stepsMax);
  }

  keysOf(operation: Operation | TxnStep): number {
    const { records, leases } = this.#state.tables;
    const within = (range: KeyRange): number => (range.end === null ? 0 : records.count(textRange(range)));
    if (operation.type === 'txn') {
      const ofSteps = (steps: readonly TxnStep[]): number => sum(steps.map((step) => this.keysOf(step)));
      const compared = sum(operation.when.map(({ target }) => within(target)));
      return compared + Math.max(ofSteps(operation.do), ofSteps(operation.otherwise));
    }
    if (isWrite(operation)) return sum(accessesOf(operation).map((access) => within(rangeOf(access))));
    if (operation.type === 'leaseRevoke') return leases.find(operation.id)?.keys.size ?? 0;
    if (operation.type !== 'scan' || operation.countOnly) return 0;
    return Math.min(within(operation.range), TXN_PAGE.pageRecordsMax);
  }

  get tableUses(): TableUses {
    const { sessions, leases, fences } = this.#state.tables;
    return {
      sessions: sessions.shares.use,
      leases: leases.shares.use,
      fences: fences.shares.use,
      fencedOff: fences.fencedOff,
    };
  }

  get leaseCount(): number {
    return this.#state.tables.leases.size;
  }

  leaseOwner(id: bigint): Caller | null {
    return this.#state.tables.leases.find(id)?.owner.caller ?? null;
  }

  leasesDue(clusterTimeMs: number, max: number): bigint[] {
    this.#state.unfinished.finish();
    return this.#state.tables.leases.due(clusterTimeMs, max);
  }

  sessionsDue(clusterTimeMs: number, max: number): bigint[] {
    this.#state.unfinished.finish();
    return this.#state.tables.sessions.due(clusterTimeMs, max);
  }

  query(query: Query, limits: PageLimits): QueryResult;
  query(query: LeaseQuery, limits: PageLimits): LeaseResult;
  query(query: FenceQuery, limits: PageLimits): FenceResult;
  query(query: SessionQuery, limits: PageLimits): SessionResult;
  query(query: AnyQuery, limits: PageLimits): AnyQueryResult;
  query(query: AnyQuery, limits: PageLimits): AnyQueryResult {
    return allOf(this.#ask(query, limits));
  }

  ask(query: Query, limits: PageLimits): Steps<QueryResult>;
  ask(query: AnyQuery, limits: PageLimits): Steps<AnyQueryResult>;
  ask(query: AnyQuery, limits: PageLimits): Steps<AnyQueryResult> {
    const work = this.#ask(query, limits);
    return 'next' in work ? this.#whileItStands(work) : work;
  }

  *#whileItStands<T>(work: Generator<unknown, T>): Generator<unknown, T> {
    const index = this.appliedIndex;
    for (;;) {
      invariant(index === this.appliedIndex, 'nothing is applied while a query is answered in steps');
      const { done, value } = work.next();
      if (done === true) return value;
      yield;
    }
  }

  #ask(query: AnyQuery, limits: PageLimits): Steps<AnyQueryResult> {
    this.#state.unfinished.finish();
    if (isLeaseQuery(query)) return answerLeaseQuery(this.#state, query, limits);
    if (isFenceQuery(query)) return answerFenceQuery(this.#state, query, limits);
    if (isSessionQuery(query)) return answerSessionQuery(this.#state, query, limits);
    const view = this.#state.view();
    return query.type === 'txn' ? answerTxn(view, query) : answerRead(view, query, limits);
  }

  get history(): HistoryInfo {
    this.#state.unfinished.finish();
    const { tables, revision, clusterTimeMs, times } = this.#state;
    const { floor, events } = tables.history;
    return {
      floor,
      revision,
      clusterTimeMs,
      eventCount: events.next - events.front,
      revisionAt: (timeMs) => times.revisionAt(timeMs),
    };
  }

  cleanUp(eventsMax: number, before: ChangePlace = Number.POSITIVE_INFINITY): number {
    this.#state.unfinished.finish();
    const { history, records } = this.#state.tables;
    records.packing.advance(eventsMax * LOOKS_PER_EVENT);
    return history.cleanUp(Math.min(eventsMax, before - history.events.front));
  }

  get values(): ValueStatus {
    return this.#state.values.status;
  }

  close(): void {
    this.#state.values.close();
  }

  digest(): string {
    this.#state.unfinished.finish();
    return this.#state.digest();
  }

  capture(): StateCapture {
    this.#state.unfinished.finish();
    return new Capture(this.#state);
  }

  beginNewCluster(beginning: Beginning): void {
    this.#state.unfinished.finish();
    beginNewCluster(this.#state, beginning);
  }
}

function sum(counts: readonly number[]): number {
  return counts.reduce((all, count) => all + count, 0);
}
