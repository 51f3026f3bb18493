/**
 * Serves bounded-staleness reads, which accept a state up to a maximum age. Any node serves them if it can
 * prove how old its state is:
 *
 *   ask the leader ──────► it returns: read index i ────► applied ≥ i ────► serve the read
 *   └─────────────────── age ───────────────────────────────────────────────┘
 *
 * Index i covers every write that was acknowledged before the node asked the leader. So the age counts from
 * the request, not from the leader's response, which may have been delayed. This file calls that response a
 * proof.
 *
 * Every linearizable read on this node also provides a proof. The node asks for an extra proof only if a
 * bounded read arrives and the last request is older than half of that read's maximum age, or if a waiting
 * read needs a newer proof. In a cluster that may have replicas, it also asks regularly, so that it can
 * always report its staleness.
 */
import type { Millis } from '../../../base/clock.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import { IMMEDIATELY, NEVER, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';
import type { ReadRequest } from '../requests/request-table.ts';

/** How often a node that measures the age of its state asks for a proof. */
const MEASURE_INTERVAL_MS: Millis = 250;

export interface BoundedReadDeps {
  respond(request: ReadRequest, ageMs: Millis): void;
  rejectTooStale(request: ReadRequest, ageMs: Millis | null): void;
  /** Returns the time after which the leader counts as unreachable, so that waiting reads are rejected. */
  leaderTimeoutAt(): Millis;
}

interface FreshnessProof {
  readonly requestedAt: Millis;
  readonly index: LogIndex;
}

interface WaitingRead {
  readonly request: ReadRequest;
  readonly boundMs: Millis;
  /**
   * The time at which the waiting read is rejected as too stale: after it has waited for `boundMs`, or at the
   * request's deadline, whichever comes first.
   */
  readonly until: Millis;
}

export class BoundedReads {
  readonly #deps: BoundedReadDeps;
  readonly #timer: Timer;
  /** Set while the node measures the age of its state. */
  readonly #measureTimer: Timer;
  #isMeasuring = false;
  /**
   * When the newest applied proof was requested. The state is at least that recent. Null before the first
   * one.
   */
  #provenAt: Millis | null = null;
  /**
   * Read indexes from the leader that are not applied yet. At most two are kept: the oldest and the newest.
   */
  #unappliedProofs: readonly FreshnessProof[] = [];
  #waiting: WaitingRead[] = [];
  /**
   * True if the last call of `#rejectOverdueReads` postponed rejecting stale reads. This prevents two
   * postponements in a row.
   */
  #hasPostponed = false;
  /** When the last read index request was sent; -Infinity if no response to that request can be expected. */
  #requestedAt = Number.NEGATIVE_INFINITY;
  #needsReadIndex = false;

  constructor(deps: BoundedReadDeps, timers: TimerQueue) {
    this.#timer = timers.add((now, pausedMs) => this.#rejectOverdueReads(now, pausedMs));
    this.#measureTimer = timers.add((now) => {
      this.#needsReadIndex = true;
      this.#measureTimer.at = now + MEASURE_INTERVAL_MS;
    });
    this.#deps = deps;
  }

  /** Begins or ends the regular requests for proofs. */
  measureAge({ isOn }: { readonly isOn: boolean }): void {
    if (isOn !== this.#isMeasuring) this.#measureTimer.at = isOn ? IMMEDIATELY : NEVER;
    this.#isMeasuring = isOn;
  }

  /** Returns an upper bound for the age of the state; null if the age is not measured, or not known yet. */
  measuredAgeMs(now: Millis): Millis | null {
    return this.#isMeasuring ? this.#stalenessMs(now) : null;
  }

  /** Whether bounded reads need a new read index from the leader to prove that the state is recent. */
  get needsReadIndex(): boolean {
    return this.#needsReadIndex;
  }

  /** When the first waiting read must be rejected. */
  get #rejectAt(): Millis {
    if (this.#waiting.length === 0) return NEVER;
    return this.#waiting.reduce((at, { until }) => Math.min(at, until), this.#deps.leaderTimeoutAt());
  }

  admit(request: ReadRequest, boundMs: Millis, now: Millis): void {
    if (now - this.#requestedAt > boundMs / 2) this.#needsReadIndex = true;
    const ageMs = this.#stalenessMs(now);
    if (ageMs !== null && ageMs <= boundMs) return this.#deps.respond(request, ageMs);
    this.#waiting.push({ request, boundMs, until: Math.min(now + boundMs, request.deadline) });
    this.#timer.runBy(IMMEDIATELY);
  }

  /** Called when the leader has changed or disconnected, which can make `leaderTimeoutAt` earlier. */
  onLeaderChanged(): void {
    if (this.#waiting.length > 0) this.#timer.runBy(IMMEDIATELY);
  }

  /**
   * Records that a read index was requested from the leader. Call this for every request that this node makes
   * for its own reads, of any kind.
   */
  onReadIndexRequested(now: Millis): void {
    this.#requestedAt = now;
    this.#needsReadIndex = false;
  }

  onReadIndexReceived(requestedAt: Millis, index: LogIndex, applied: LogIndex, now: Millis): void {
    const [oldest] = this.#unappliedProofs;
    const newest = { requestedAt, index };
    this.#unappliedProofs = oldest === undefined ? [newest] : [oldest, newest];
    this.applied(applied, now);
  }

  /**
   * Records that a read index request was rejected or lost. If reads are waiting, a new request is then due.
   */
  onReadIndexFailed(): void {
    this.#requestedAt = Number.NEGATIVE_INFINITY;
    this.#needsReadIndex = this.#isMeasuring || this.#waiting.length > 0;
  }

  applied(applied: LogIndex, now: Millis): void {
    if (this.#unappliedProofs.length === 0) return;
    const reached = this.#unappliedProofs.filter(({ index }) => index <= applied);
    if (reached.length === 0) return;
    this.#unappliedProofs = this.#unappliedProofs.filter(({ index }) => index > applied);
    for (const { requestedAt } of reached) {
      this.#provenAt = Math.max(this.#provenAt ?? requestedAt, requestedAt);
    }
    if (this.#waiting.length > 0) this.#serveWaiting(now);
    if (this.#waiting.length > 0) this.#needsReadIndex = true;
  }

  /**
   * Rejects the reads that cannot be served in time. If the process was paused since the last turn, the
   * rejection is postponed to the next call, because the leader's response may be waiting unread in the
   * socket.
   */
  #rejectOverdueReads(now: Millis, pausedMs: Millis): void {
    const isDue = now >= this.#rejectAt;
    this.#hasPostponed = isDue && pausedMs > 0 && !this.#hasPostponed;
    if (isDue && !this.#hasPostponed) this.#serveWaiting(now);
    this.#timer.runBy(this.#rejectAt);
  }

  #serveWaiting(now: Millis): void {
    const ageMs = this.#stalenessMs(now);
    const isLeaderUnreachable = now >= this.#deps.leaderTimeoutAt();
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const each of waiting) {
      const { request, boundMs, until } = each;
      if (request.settled) continue;
      if (ageMs !== null && ageMs <= boundMs) this.#deps.respond(request, ageMs);
      else if (isLeaderUnreachable || now >= until) this.#deps.rejectTooStale(request, ageMs);
      else this.#waiting.push(each);
    }
  }

  /**
   * Returns an upper bound for how stale this node's state is, or null if that is unknown. Adds 1 ms, because
   * the clock is rounded down to whole milliseconds.
   */
  #stalenessMs(now: Millis): Millis | null {
    return this.#provenAt === null ? null : now - this.#provenAt + 1;
  }
}
