import type { Millis } from '../../base/clock.ts';
import type { Failure } from '../../kv/contract/operation-and-query-types.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { Histogram } from './histogram.ts';
import { RecentDurations } from './recent-durations.ts';
import { StageTimer } from './stage-timer.ts';

/** A channel of `node:diagnostics_channel`. */
export interface RequestDiagnosticsChannel {
  readonly hasSubscribers: boolean;
  publish(message: RequestEvent): void;
}

/** The message published for each completed request: its duration, or its error code if it failed. */
export type RequestEvent =
  { readonly kind: 'read' | 'write'; readonly ms: Millis } | { readonly code: ErrorCode };

/**
 * The counters and histograms of one `NodeRuntime`. They restart at 0 when the node installs a snapshot from
 * a peer, because that creates a new `NodeRuntime`.
 */
export class NodeMetrics {
  readonly writes = new Histogram();
  readonly reads = new Histogram();
  /** The duration of log writes, from passing a batch to the log store until it is durable. */
  readonly logWrites = new Histogram();
  /** The durations of the most recent log writes, including the sync. */
  readonly syncs = new RecentDurations();
  /** Recent delays of the event loop's wake-up timer: the time at which it fired minus the planned time. */
  readonly wakes = new RecentDurations();
  readonly stages: StageTimer;
  /** The most overdue lease at the leader's last check. Null if there was none, or this node does not lead. */
  overdueLease: { readonly overdueMs: Millis; readonly isInGrace: boolean } | null = null;
  /** How often this follower has reached its limit of open requests for a read index. */
  readIndexLimitHits = 0;
  readonly #rejections = new Map<ErrorCode, number>();
  readonly #channel: RequestDiagnosticsChannel | null;
  #leaderChanges = 0;
  #failedWrites = 0;
  #clusterTimePausedMs = 0;

  /**
   * `preciseNow` is a high-resolution clock for timing the stages of the event loop; without it, all stage
   * times stay 0. If `channel` has subscribers, a message is published on it for each completed request.
   */
  constructor(preciseNow: () => Millis = () => 0, channel: RequestDiagnosticsChannel | null = null) {
    this.#channel = channel;
    this.stages = new StageTimer(preciseNow);
  }

  get leaderChanges(): number {
    return this.#leaderChanges;
  }

  /** How long cluster time has paused while this node led, and during the elections that it won. */
  get clusterTimePausedMs(): Millis {
    return this.#clusterTimePausedMs;
  }

  get failedWrites(): number {
    return this.#failedWrites;
  }

  /**
   * The number of failed requests by error code. Conditional writes whose condition was false count as
   * failed.
   */
  get rejections(): ReadonlyMap<ErrorCode, number> {
    return this.#rejections;
  }

  recordLogWrite(ms: Millis, now: Millis): void {
    this.logWrites.observe(ms);
    this.syncs.observe(ms, now);
  }

  recordResponse(kind: 'read' | 'write', ms: Millis): void {
    (kind === 'write' ? this.writes : this.reads).observe(ms);
    if (this.#channel?.hasSubscribers === true) this.#channel.publish({ kind, ms });
  }

  recordRejection(code: ErrorCode): void {
    this.#rejections.set(code, (this.#rejections.get(code) ?? 0) + 1);
    if (this.#channel?.hasSubscribers === true) this.#channel.publish({ code });
  }

  /**
   * Counts a failed operation by error code. For a transaction, uses the code of the operation in it that
   * failed.
   */
  recordFailure(failure: Failure): void {
    this.recordRejection(failure.code === 'TXN_FAILED' ? failure.cause.code : failure.code);
  }

  /** Counts a write that has failed with this code, unless the request itself or a limit is the cause. */
  recordWriteFailure(code: ErrorCode): void {
    if (code === 'TIMEOUT' || code === 'NO_QUORUM' || code === 'UNAVAILABLE') this.#failedWrites += 1;
  }

  recordClusterTimePause(ms: Millis): void {
    this.#clusterTimePausedMs += ms;
  }

  recordLeaderChange(): void {
    this.#leaderChanges += 1;
  }
}
