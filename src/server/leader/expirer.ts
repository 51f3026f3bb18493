/**
 * Expires leases and sessions. The leader regularly compares their deadlines with the current cluster time, and
 * proposes an entry that expires those that are due. At most one entry for leases and one for sessions is in progress,
 * and each has a size limit. So other writes are still served while 20,000 leases expire together.
 *
 *   check ─► nothing due, or the process was paused: check again in 50 ms
 *         └► propose an entry ─► it is in the log ─► it is applied: check again at once
 *
 * A lease may be renewed before its expiry is applied, so the state machine checks the deadline again. An expiry takes
 * effect only in the term in which it was proposed, so the leader forgets its pending expiries when it steps down.
 */
import type { Operation } from '../../kv/contract/operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { LogIndex, Millis, Term } from '../../raft/contract/types.ts';
import type { ClusterClock } from './cluster-clock.ts';
import type { LeaderView } from '../loop/leader-view.ts';

export const EXPIRY_CHECK_INTERVAL_MS = 50;
/**
 * Limits the size of one log entry that expires leases: the number of leases plus the number of their keys. A single
 * lease always expires as a whole, however many keys it has. The limit is high because each entry costs a commit, which
 * is slow on a busy disk. For example, 20,000 leases with one key each need five entries. A client's write waits for at
 * most one such entry (writes/write-batches.ts).
 */
const MAX_LEASE_EXPIRY_ITEMS = 8_192;
const MAX_SESSIONS_PER_EXPIRY = 256;
/**
 * While there are leases, the leader writes the cluster time to the log at least this often. Heartbeats carry the
 * time in between, but only in memory. So a restart of all nodes prolongs every lease by the time since the last entry.
 */
export const TIME_CHECKPOINT_INTERVAL_MS = 10_000;

/**
 * Proposes an operation. The callback `onAppended` gets the index of its entry, or null if it was not added to the log.
 */
export type Propose = (operation: Operation, onAppended: (index: LogIndex | null) => void) => void;

/** Returns the operation that is due at this cluster time, or null. */
type FindDueOperation = (timeMs: Millis, term: Term) => Operation | null;

interface ExpirerParts {
  readonly machine: StateMachine;
  readonly view: LeaderView;
  readonly clock: ClusterClock;
  readonly propose: Propose;
}

export class Expirer {
  readonly #machine: StateMachine;
  readonly #view: LeaderView;
  readonly #clock: ClusterClock;
  readonly #propose: Propose;
  readonly #tasks: readonly RecurringProposal[];
  #term: Term | null = null;
  #nextCheckAt: Millis = 0;
  /**
   * True if the last check for expired leases was skipped, because the process had been paused. Lease renewals may then
   * be waiting unread in the sockets, and must be read first. The next check always runs, because some machines pause
   * the process before every check.
   */
  #hasSkipped = false;

  constructor({ machine, view, clock, propose }: ExpirerParts) {
    this.#machine = machine;
    this.#view = view;
    this.#clock = clock;
    this.#propose = propose;
    const finders: readonly FindDueOperation[] = [
      (timeMs, term) =>
        toExpiryOperation('leaseExpire', machine.leasesDue(timeMs, MAX_LEASE_EXPIRY_ITEMS), term),
      (timeMs, term) =>
        toExpiryOperation('sessionExpire', machine.sessionsDue(timeMs, MAX_SESSIONS_PER_EXPIRY), term),
      (timeMs) => this.#timeCheckpoint(timeMs),
    ];
    this.#tasks = finders.map((findDue) => new RecurringProposal(findDue));
  }

  get wakeAt(): Millis {
    if (this.#term === null || !this.#hasDeadlines) return Number.POSITIVE_INFINITY;
    const hasFinishedTask = this.#tasks.some((task) => task.isDone(this.#machine.appliedIndex));
    return hasFinishedTask && !this.#hasSkipped ? 0 : this.#nextCheckAt;
  }

  get #hasDeadlines(): boolean {
    return this.#machine.leaseCount > 0 || this.#machine.sessionCount > 0;
  }

  /**
   * Proposes the expiry of leases and sessions that are due. Called once per event-loop turn, before proposals go to
   * the Raft core. `pausedMs` is how long the process was paused since the last turn.
   */
  turn(now: Millis, pausedMs: Millis): void {
    const term = this.#view.isLeader ? this.#view.term : null;
    if (term !== this.#term) {
      this.#term = term;
      this.#nextCheckAt = now;
      for (const task of this.#tasks) task.reset();
    }
    if (term === null) return;
    const { appliedIndex, isUnfinished } = this.#machine;
    // Postpone the check for expired leases while a large log entry is being applied.
    if (isUnfinished) return;
    const due = now >= this.#nextCheckAt;
    if (due) {
      this.#nextCheckAt = now + EXPIRY_CHECK_INTERVAL_MS;
      this.#hasSkipped = pausedMs >= EXPIRY_CHECK_INTERVAL_MS && !this.#hasSkipped;
    }
    if (this.#hasSkipped || !this.#hasDeadlines) return;
    const timeMs = this.#clock.stamp(now);
    for (const task of this.#tasks) {
      if (task.isDone(appliedIndex) || (due && task.isIdle)) task.run(timeMs, term, this.#propose);
    }
  }

  /** Returns an empty lease renewal, which only writes the cluster time to the log, or null if none is due. */
  #timeCheckpoint(timeMs: Millis): Operation | null {
    const { leaseCount, clusterTimeMs } = this.#machine;
    if (leaseCount === 0 || timeMs < clusterTimeMs + TIME_CHECKPOINT_INTERVAL_MS) return null;
    return { type: 'leaseRenew', ids: [] };
  }
}

function toExpiryOperation(
  type: 'leaseExpire' | 'sessionExpire',
  ids: readonly bigint[],
  term: Term,
): Operation | null {
  return ids.length === 0 ? null : { type, ids, term };
}

/** One recurring task of the leader, such as expiring leases. It has at most one log entry in progress. */
class RecurringProposal {
  readonly #findDue: FindDueOperation;
  #entry: LogIndex | 'proposed' | null = null;
  /** Incremented by `reset`, so that the callback of a forgotten proposal is ignored. */
  #round = 0;

  constructor(findDue: FindDueOperation) {
    this.#findDue = findDue;
  }

  get isIdle(): boolean {
    return this.#entry === null;
  }

  isDone(appliedIndex: LogIndex): boolean {
    return typeof this.#entry === 'number' && this.#entry <= appliedIndex;
  }

  reset(): void {
    this.#entry = null;
    this.#round += 1;
  }

  run(timeMs: Millis, term: Term, propose: Propose): void {
    const operation = this.#findDue(timeMs, term);
    this.reset();
    if (operation === null) return;
    this.#entry = 'proposed';
    const round = this.#round;
    propose(operation, (index) => {
      if (round === this.#round) this.#entry = index;
    });
  }
}
