/**
 * Limits the history, the past revisions that are kept for reads and watches. The leader proposes `compact`
 * operations, which raise the oldest readable revision. Each node then frees the older history in small
 * pieces, so that no request waits for it.
 *
 *   `compact` was applied        ─►  free a piece every millisecond, until all compacted history is freed
 *   every ten seconds, if leader ─►  if history exceeds its limits, propose a `compact`, which is a normal write
 *   after many bytes, if leader  ─►  the same, because large values can fill a disk within seconds
 */
import type { Millis } from '../../../base/clock.ts';
import type { Operation } from '../../../kv/contract/operation-and-query-types.ts';
import type { HistoryRetention } from '../../../kv/history/compaction.ts';
import { autoCompactionRevision } from '../../../kv/history/compaction.ts';
import type { ChangePosition } from '../../../kv/records/change-log.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import { IMMEDIATELY, NEVER, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';

/**
 * The number of compacted key changes (history events) that an idle node frees in one turn. Freeing one takes
 * about 0.1 µs, so the total is about the cost of one request.
 */
export const FREED_EVENTS_PER_TURN = 1_000;
/**
 * One more event is freed for this many bytes of log that were applied since the last turn. A node that
 * replays a log adds keys much faster than the cluster did, and must free the keys that they replace at least
 * as fast.
 */
const APPLIED_BYTES_PER_EVENT = 8;
/**
 * The interval between event-loop turns while compacted history is being freed. This frees a million events a
 * second, more than a cluster can create.
 */
const FREE_INTERVAL_MS = 1;
/** When to try again to free compacted history that a watch or a snapshot in progress still needs. */
const PINNED_RETRY_MS = 50;
/**
 * How often the leader checks whether to compact the history. Checking more often would gain little, because
 * the state machine records the time of revisions only at this interval (kv/history/revision-times.ts).
 */
const COMPACTION_CHECK_INTERVAL_MS = 10_000;
/**
 * How long history is kept while the cluster rejects writes for lack of space. The time is short, because
 * deleted keys take up space until their history is compacted.
 */
const RETENTION_WHEN_FULL_MS = 30_000;
/** The leader checks the size of history whenever it has grown by this share of its limit. */
const CHECKED_GROWTH = 1 / 8;
/**
 * History takes up to eight times its size on disk (measured): in three snapshots, the scratch file of
 * values, and a log that grows with the snapshots. So it is limited to this share of the disk space above the
 * reserve.
 */
const SHARE_OF_DISK = 1 / 8;
/** A full disk or heap leaves this much history, so that a watch that is a moment behind does not fail. */
const MIN_RETAINED_BYTES = 16 * 1_024 * 1_024;

export interface CompactionPolicy extends HistoryRetention {
  /** Returns true while the cluster is low on space and rejects writes that increase the amount of data. */
  isFull(this: void): boolean;
  /** Returns the free disk space above the reserve; Infinity if it is unknown. */
  usableDiskBytes(this: void): number;
}

interface AutoCompactorParts {
  readonly machine: StateMachine;
  readonly view: LeaderView;
  readonly policy: CompactionPolicy;
  readonly timers: TimerQueue;
  /** Returns the cluster time, which advances without writes. */
  readonly clusterTimeMs: () => Millis;
  readonly propose: (operation: Operation) => void;
  /** Returns the position of the first change not yet sent to watches. History from there on is kept. */
  readonly firstUnsent: () => ChangePosition;
}

export class AutoCompactor {
  readonly #parts: AutoCompactorParts;
  readonly #cleanUpTimer: Timer;
  readonly #retentionTimer: Timer;
  /** `StateMachine.addedHistoryBytes` when the size of history was last checked. */
  #checkedAtBytes = 0;
  #nextCheckAt: Millis;
  #appliedBytes = 0;

  constructor(parts: AutoCompactorParts, now: Millis) {
    this.#parts = parts;
    this.#nextCheckAt = now + COMPACTION_CHECK_INTERVAL_MS;
    this.#cleanUpTimer = parts.timers.add((at) => this.#freeCompactedHistory(at, 0));
    this.#retentionTimer = parts.timers.add((at) => this.#enforceRetention(at));
  }

  onLeadershipChanged(): void {
    this.#retentionTimer.at = this.#parts.view.isLeader ? this.#nextCheckAt : NEVER;
  }

  /** Called when requests have arrived, because reads can fragment the storage of values. */
  scheduleCleanUpIfFragmented(): void {
    if (this.#parts.machine.isFragmented) this.#cleanUpTimer.runBy(IMMEDIATELY);
  }

  /**
   * Frees some compacted history, and proposes a `compact` if history exceeds its limit of bytes. Called
   * after entries were applied, while none is partly applied. `appliedBytes` is the size of all entries that
   * this loop has applied.
   */
  onApplied(now: Millis, appliedBytes: number): void {
    const { machine, view } = this.#parts;
    const newBytes = appliedBytes - this.#appliedBytes;
    this.#appliedBytes = appliedBytes;
    if (machine.hasCompactedEvents || machine.isFragmented) this.#freeCompactedHistory(now, newBytes);
    if (view.isLeader) this.#enforceByteLimit();
    // With a backlog of long entries, the timer finds one of them partly applied in every turn.
    if (this.#retentionTimer.at <= now) this.#enforceRetention(now);
  }

  #freeCompactedHistory(now: Millis, newBytes: number): void {
    const { machine, firstUnsent } = this.#parts;
    // `onApplied` follows when the entry is complete.
    if (machine.isUnfinished) return;
    const before = firstUnsent();
    let freed = machine.cleanUp(FREED_EVENTS_PER_TURN, before);
    let dueEvents = newBytes / APPLIED_BYTES_PER_EVENT;
    for (
      ;
      freed === FREED_EVENTS_PER_TURN && dueEvents >= FREED_EVENTS_PER_TURN;
      dueEvents -= FREED_EVENTS_PER_TURN
    ) {
      freed = machine.cleanUp(FREED_EVENTS_PER_TURN, before);
    }
    if ((freed > 0 && machine.hasCompactedEvents) || machine.isFragmented) {
      this.#cleanUpTimer.at = now + FREE_INTERVAL_MS;
    } else {
      this.#cleanUpTimer.at = machine.hasCompactedEvents ? now + PINNED_RETRY_MS : NEVER;
    }
  }

  /** Proposes a `compact` if history is older, longer or larger than the policy allows. */
  #enforceRetention(now: Millis): void {
    const { machine, policy, propose, clusterTimeMs } = this.#parts;
    if (machine.isUnfinished) return this.#retentionTimer.runBy(now);
    this.#nextCheckAt = now + COMPACTION_CHECK_INTERVAL_MS;
    this.#retentionTimer.at = this.#nextCheckAt;
    const { retentionMs, isFull } = policy;
    const kept = {
      ...policy,
      retentionMs: isFull() ? Math.min(retentionMs, RETENTION_WHEN_FULL_MS) : retentionMs,
      retainedBytes: this.#retainedBytes,
    };
    const revision = autoCompactionRevision(machine.history, kept, clusterTimeMs());
    if (revision !== null) propose({ type: 'compact', revision });
  }

  #enforceByteLimit(): void {
    const { machine, propose } = this.#parts;
    const retainedBytes = this.#retainedBytes;
    if (machine.addedHistoryBytes - this.#checkedAtBytes < CHECKED_GROWTH * retainedBytes) return;
    this.#checkedAtBytes = machine.addedHistoryBytes;
    const { history } = machine;
    const revision = history.revisionKeeping(retainedBytes);
    if (revision > history.compactRevision) propose({ type: 'compact', revision });
  }

  get #retainedBytes(): number {
    const { retainedBytes, usableDiskBytes, isFull } = this.#parts.policy;
    // The writes that a full store still accepts add history too.
    if (isFull()) return Math.min(retainedBytes, MIN_RETAINED_BYTES);
    return Math.min(retainedBytes, Math.max(MIN_RETAINED_BYTES, SHARE_OF_DISK * usableDiskBytes()));
  }
}
