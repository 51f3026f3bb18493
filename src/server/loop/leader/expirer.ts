/**
 * Expires leases, sessions and keys with a TTL. Only the leader runs this, and it deletes nothing itself: it
 * compares the deadlines with the current cluster time (cluster-clock.ts), and proposes a `leaseExpire`,
 * `sessionExpire` or `keyExpire` operation for those that are due. Every node then applies that operation.
 *
 * After the loss of a node, a lease or session is due only some time after its deadline (fleet-grace.ts).
 *
 * At most one operation of each kind is in progress, and each has a size limit. So even while a million keys
 * expire together, other writes are served and leases expire on time.
 *
 *   check ─► nothing due: check again 50 ms before the earliest deadline, and from then on every 50 ms
 *         ├► the process was paused: check again in 50 ms
 *         └► propose an entry ─► it is in the log ─► it is applied: check again immediately
 *
 * A lease may be renewed before its expiry is applied, so the state machine checks the deadline again. An
 * expiry takes effect only if its entry has the term in which it was proposed. One that is already in the log
 * still takes effect if the next leader commits it. A leader that steps down forgets its pending expiries,
 * and the next leader finds the remaining due leases itself.
 */
import type { Millis } from '../../../base/clock.ts';
import type { Operation } from '../../../kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { LogIndex, Term } from '../../../raft/contract/types.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { NodeMetrics } from '../../metrics/node-metrics.ts';
import { NEVER, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';
import type { ClusterClock } from './cluster-clock.ts';
import type { FleetGrace } from './fleet-grace.ts';
import type { RealTimeRecorder } from './real-time-recorder.ts';

export const EXPIRY_CHECK_INTERVAL_MS = 50;
/**
 * Limits the size of one log entry that expires leases: the number of leases plus the number of their keys. A
 * single lease always expires as a whole, however many keys it has. The limit is high because each entry
 * costs a commit, which is slow on a busy disk. For example, 20,000 leases with one key each need five
 * entries. A client's write waits for at most one such entry (writes/write-batches.ts).
 */
const MAX_LEASE_EXPIRY_ITEMS = 8_192;
/** Limits the keys that one entry expires by their own deadlines, for the same reasons. */
export const MAX_KEYS_PER_EXPIRY = 8_192;
const MAX_SESSIONS_PER_EXPIRY = 256;
/**
 * While there are leases or keys that expire, the leader writes the cluster time to the log at least this
 * often. Heartbeats carry the time in between, but nodes keep that only in memory. After a restart of all
 * nodes, cluster time continues from the last entry, so this interval limits how much the restart extends
 * each lease.
 */
export const TIME_CHECKPOINT_INTERVAL_MS = 10_000;

/**
 * Proposes an operation. The callback `onAppended` gets the index of its entry, or null if it was not added
 * to the log.
 */
export type ProposeOperation = (operation: Operation, onAppended: (index: LogIndex | null) => void) => void;

/** Returns the operation that is due at this cluster time, or null. */
type FindDueOperation = (timeMs: Millis, term: Term, now: Millis) => Operation | null;

interface ExpirerParts {
  readonly machine: StateMachine;
  readonly view: LeaderView;
  readonly clock: ClusterClock;
  readonly realTime: Pick<RealTimeRecorder, 'next' | 'isEntryDue'>;
  readonly grace: Pick<FleetGrace, 'allowedOverdueMs'>;
  readonly meters: NodeMetrics;
  readonly timers: TimerQueue;
  readonly propose: ProposeOperation;
  /**
   * Returns true if the cluster has other members, in which case heartbeats wake the leader's loop regularly.
   */
  readonly hasPeers: () => boolean;
}

export class Expirer {
  readonly #parts: ExpirerParts;
  readonly #timer: Timer;
  readonly #tasks: readonly RecurringProposal[];
  /** The term in which this node leads; null while it does not lead. */
  #term: Term | null = null;
  #nextCheckAt: Millis = 0;
  /**
   * The cluster time of the last periodic check. A `keyExpire` is proposed only if a key was already due at
   * that time. Otherwise, with a steady stream of deadlines, a few more keys would be due whenever an expiry
   * is applied, and the leader would write one small entry after another.
   */
  #checkedTimeMs: Millis = 0;
  /**
   * True if the last check for expired leases was skipped, because the process had been paused. Lease
   * renewals may then be waiting unread in the sockets, and must be read first. The next check always runs,
   * because some machines pause the process before every check.
   */
  #hasSkipped = false;

  constructor(parts: ExpirerParts) {
    const { machine, timers, grace } = parts;
    this.#parts = parts;
    this.#timer = timers.add((now, pausedMs) => this.#proposeDueExpiries(now, pausedMs));
    const finders: readonly FindDueOperation[] = [
      (timeMs, term) => toExpiryOperation('leaseExpire', this.#findDueLeases(timeMs), term),
      (timeMs, term) =>
        toExpiryOperation(
          'sessionExpire',
          machine.sessionsDue(timeMs - grace.allowedOverdueMs(timeMs), MAX_SESSIONS_PER_EXPIRY),
          term,
        ),
      (timeMs, _, now) =>
        this.#checkedTimeMs < this.#keyDueMs(timeMs, now)
          ? null
          : { type: 'keyExpire', limit: MAX_KEYS_PER_EXPIRY },
      (timeMs, _, now) => this.#timeCheckpointIfDue(timeMs, now),
    ];
    this.#tasks = finders.map((findDue) => new RecurringProposal(findDue));
  }

  onLeadershipChanged(now: Millis): void {
    const { view } = this.#parts;
    const term = view.isLeader ? view.term : null;
    if (term === this.#term) return;
    this.#term = term;
    this.#parts.meters.overdueLease = null;
    this.#nextCheckAt = now;
    this.#timer.at = term === null ? NEVER : now;
    for (const task of this.#tasks) task.reset();
  }

  /** Called after entries were applied. They may have set an earlier deadline, or completed an expiry. */
  onApplied(now: Millis, appliedIndex: LogIndex): void {
    if (this.#term === null) return;
    const mayProposeNext = !this.#hasSkipped && this.#tasks.some((task) => task.isDone(appliedIndex));
    this.#timer.runBy(mayProposeNext ? now : now + EXPIRY_CHECK_INTERVAL_MS);
  }

  /** Checks in the next turn. A node that stops calls it, so that a clock that was just set is in the log. */
  checkNow(now: Millis): void {
    if (this.#term === null) return;
    this.#nextCheckAt = now;
    this.#timer.runBy(now);
  }

  /** Proposes the expiry of keys, leases and sessions that are due. */
  #proposeDueExpiries(now: Millis, pausedMs: Millis): void {
    const { machine, clock, propose, hasPeers } = this.#parts;
    const term = this.#term;
    if (term === null) return;
    // Looking for due leases would first finish a partly applied entry, which could block the loop for
    // seconds.
    if (machine.isUnfinished) return this.#timer.runBy(now);
    const isCheckDue = now >= this.#nextCheckAt;
    if (isCheckDue) {
      this.#nextCheckAt = now + EXPIRY_CHECK_INTERVAL_MS;
      this.#hasSkipped = pausedMs >= EXPIRY_CHECK_INTERVAL_MS && !this.#hasSkipped;
    }
    if (this.#hasSkipped) return this.#timer.runBy(this.#nextCheckAt);
    const timeMs = clock.stamp(now);
    if (isCheckDue) this.#checkedTimeMs = timeMs;
    for (const task of this.#tasks) {
      if (task.isDone(machine.appliedIndex) || (isCheckDue && task.isIdle)) {
        task.run(timeMs, term, now, propose);
      }
    }
    // Leases must not age while the process is paused, but the loop detects a pause only by waking
    // up late (pause-detector.ts). Heartbeats wake a leader with peers often enough; one without needs this
    // timer. While keys expire, every leader needs it to notice a pause or a jump of the time of day.
    if (machine.expiringKeyCount > 0 || (this.#hasAgingData && !hasPeers())) {
      this.#timer.runBy(this.#nextCheckAt);
    }
    // Sleep until one interval before the next deadline. Cluster time never runs faster than this node's
    // clock, so the deadline cannot come sooner. Because the timer is early, a pause that lasts beyond the
    // deadline delays it by at least one interval, which is enough to skip a check (`#hasSkipped`).
    const dueMs = Math.min(machine.earliestDeadlineMs, this.#timeCheckpointDueMs(timeMs, now));
    this.#timer.runBy(Math.max(this.#nextCheckAt, now + dueMs - timeMs - EXPIRY_CHECK_INTERVAL_MS));
  }

  #findDueLeases(timeMs: Millis): readonly bigint[] {
    const { machine, grace, meters } = this.#parts;
    const allowedMs = grace.allowedOverdueMs(timeMs);
    if (!Number.isFinite(allowedMs)) return [];
    const ids = machine.leasesDue(timeMs - allowedMs, MAX_LEASE_EXPIRY_ITEMS);
    const overdueMs = timeMs - machine.earliestLeaseDeadlineMs;
    meters.overdueLease = overdueMs > 0 ? { overdueMs, isInGrace: allowedMs > 0 } : null;
    return ids;
  }

  /**
   * Returns the cluster time at which a key is due, given the pause that the next entry will report. A pause gets no
   * entry of its own, because on a slow disk that entry would cause the next pause.
   */
  #keyDueMs(timeMs: Millis, now: Millis): Millis {
    const { machine, realTime } = this.#parts;
    if (machine.expiringKeyCount === 0) return NEVER;
    return machine.earliestKeyDeadlineAfter(realTime.next(now, timeMs)?.realTime.pausedMs ?? 0);
  }

  /** Whether the store has leases, or keys that expire. */
  get #hasAgingData(): boolean {
    const { leaseCount, expiringKeyCount } = this.#parts.machine;
    return leaseCount > 0 || expiringKeyCount > 0;
  }

  /** The cluster time at which the next time checkpoint is due; infinite if none is needed. */
  #timeCheckpointDueMs(timeMs: Millis, now: Millis): Millis {
    const { machine, realTime } = this.#parts;
    const next = machine.expiringKeyCount > 0 ? realTime.next(now, timeMs) : undefined;
    if (next !== undefined && realTime.isEntryDue(now, next.realTime)) return timeMs;
    return this.#hasAgingData ? machine.clusterTimeMs + TIME_CHECKPOINT_INTERVAL_MS : NEVER;
  }

  /**
   * Returns an empty lease renewal, which only writes the time to the log, or null if none is due.
   */
  #timeCheckpointIfDue(timeMs: Millis, now: Millis): Operation | null {
    return timeMs < this.#timeCheckpointDueMs(timeMs, now) ? null : { type: 'leaseRenew', ids: [] };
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
  /** The index of the operation in progress, or 'proposed' until it is appended. Null if there is none. */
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

  run(timeMs: Millis, term: Term, now: Millis, propose: ProposeOperation): void {
    const operation = this.#findDue(timeMs, term, now);
    this.reset();
    if (operation === null) return;
    this.#entry = 'proposed';
    const round = this.#round;
    propose(operation, (index) => {
      if (round === this.#round) this.#entry = index;
    });
  }
}
