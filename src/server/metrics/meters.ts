import type { Failure } from '../../kv/contract/operation.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { Histogram } from './histogram.ts';
import { RecentTimes } from './recent-times.ts';
import { StageClock } from './stage-clock.ts';

/** A channel of `node:diagnostics_channel`. */
export interface RequestChannel {
  readonly hasSubscribers: boolean;
  publish(message: AnsweredRequest): void;
}

/** The message published for each answered request: its duration, or its error code if it failed. */
export type AnsweredRequest =
  | { readonly kind: 'read' | 'write'; readonly ms: Millis }
  | { readonly code: ErrorCode };

/**
 * The counters and histograms of one `NodeCore`. They restart at 0 when the node installs a snapshot from a peer,
 * because that creates a new `NodeCore`.
 */
export class Meters {
  readonly writes = new Histogram();
  readonly reads = new Histogram();
  /** The duration of log writes, from passing a batch to the log store until it is durable. */
  readonly logWrites = new Histogram();
  /** The durations of the most recent log writes, including the sync. */
  readonly syncs = new RecentTimes();
  /** Recent delays of the event loop's wake-up timer: the time at which it fired minus the planned time. */
  readonly wakes = new RecentTimes();
  readonly stages: StageClock;
  readonly #refusals = new Map<ErrorCode, number>();
  readonly #channel: RequestChannel | null;
  #leaderChanges = 0;

  /**
   * `preciseNow` is a high-resolution clock for timing the stages of the event loop; without it, all stage times stay
   * 0. If `channel` has subscribers, a message is published on it for each answered request.
   */
  constructor(preciseNow: () => Millis = () => 0, channel: RequestChannel | null = null) {
    this.#channel = channel;
    this.stages = new StageClock(preciseNow);
  }

  get leaderChanges(): number {
    return this.#leaderChanges;
  }

  /** The number of failed requests by error code. Conditional writes whose condition was false count as failed. */
  get refusals(): ReadonlyMap<ErrorCode, number> {
    return this.#refusals;
  }

  logWritten(ms: Millis, now: Millis): void {
    this.logWrites.observe(ms);
    this.syncs.observe(ms, now);
  }

  answered(kind: 'read' | 'write', ms: Millis): void {
    (kind === 'write' ? this.writes : this.reads).observe(ms);
    if (this.#channel?.hasSubscribers === true) this.#channel.publish({ kind, ms });
  }

  refused(code: ErrorCode): void {
    this.#refusals.set(code, (this.#refusals.get(code) ?? 0) + 1);
    if (this.#channel?.hasSubscribers === true) this.#channel.publish({ code });
  }

  /** Counts a failed operation by error code. For a transaction, uses the code of the operation in it that failed. */
  failed(failure: Failure): void {
    this.refused(failure.code === 'TXN_FAILED' ? failure.cause.code : failure.code);
  }

  leaderChanged(): void {
    this.#leaderChanges += 1;
  }
}
