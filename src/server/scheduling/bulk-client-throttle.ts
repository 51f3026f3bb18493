/**
 * Pauses principals that send more than the node can handle, so that other principals get an idle node
 * for a part of the time. With round-robin service alone, a client that sends one request after another would
 * still be slow: each write needs several event-loop turns on several nodes, and the busy principal's work
 * lengthens every turn. Linux's BFQ disk scheduler idles for the same reason.
 *
 * A *bulk principal* is a principal that had a backlog for half of the last 50 ms. The length of its pause
 * grows with the number of frames that the other principals send. So there is no pause if no other principal
 * uses the node.
 *
 *   frames of other principals   bulk principals are served   and paused for
 *   none                         always
 *   20 per second                50 ms                        2 ms
 *   250 per second or more       50 ms                        50 ms; less if the bulk principals have more weight
 */
import type { Cancel, Clock, Millis } from '../../base/clock.ts';
import { type Principal, type PrincipalWeights, quotaWeightOf } from '../../kv/contract/principal.ts';

/**
 * How long bulk principals are served between two pauses. No pause is longer than this.
 */
const WINDOW_MS = 50;
/**
 * A principal that has had a backlog for this long within one `WINDOW_MS` is a bulk principal, and may be
 * paused.
 */
const MIN_BACKLOG_MS = WINDOW_MS / 2;
/**
 * Each frame from another principal lengthens the next pause of the bulk principals by this
 * much. This is about the time that an idle cluster needs for a write.
 */
const PAUSE_MS_PER_FRAME = 2;

interface WindowUsage {
  frames: number;
  backlogMs: Millis;
}

interface BulkPause {
  readonly principals: ReadonlySet<Principal>;
  readonly waiting: Set<() => void>;
  readonly cancel: Cancel;
}

export class BulkClientThrottle {
  readonly #clock: Clock;
  readonly #weights: PrincipalWeights | undefined;
  /**
   * The frame count and backlog time of each principal in the current measurement period. A period lasts
   * `WINDOW_MS`, plus the length of any pause that precedes it. Measuring starts only when some principal has
   * a backlog.
   */
  readonly #usage = new Map<Principal, WindowUsage>();
  #windowEndsAt: Millis | null = null;
  #pause: BulkPause | null = null;

  constructor(clock: Clock, weights: PrincipalWeights | undefined) {
    this.#clock = clock;
    this.#weights = weights;
  }

  isPaused(principal: Principal): boolean {
    return this.#pause?.principals.has(principal) ?? false;
  }

  /**
   * Runs `task` when the current pause ends. A task that is passed several times runs only once. Does nothing
   * if there is no pause.
   */
  afterPause(task: () => void): void {
    this.#pause?.waiting.add(task);
  }

  recordFrame(principal: Principal): void {
    if (this.#windowEndsAt === null) return;
    this.#usageOf(principal).frames += 1;
    this.#closeWindowIfDue(this.#windowEndsAt);
  }

  /**
   * Records that the principal was served in an event-loop turn that took `turnMs`, and still has work
   * waiting.
   */
  recordBacklog(principal: Principal, turnMs: Millis): void {
    this.#windowEndsAt ??= this.#clock.now() + WINDOW_MS;
    this.#usageOf(principal).backlogMs += turnMs;
    this.#closeWindowIfDue(this.#windowEndsAt);
  }

  /** Ends a pause immediately, so that paused work can finish when the node closes its connections. */
  end(): void {
    this.#usage.clear();
    this.#windowEndsAt = null;
    this.#pause?.cancel();
    this.#resume();
  }

  readonly #resume = (): void => {
    const waiting = this.#pause?.waiting ?? [];
    this.#pause = null;
    for (const task of waiting) task();
  };

  #usageOf(principal: Principal): WindowUsage {
    return this.#usage.getOrInsertComputed(principal, () => ({ frames: 0, backlogMs: 0 }));
  }

  #closeWindowIfDue(endsAt: Millis): void {
    const now = this.#clock.now();
    if (now < endsAt || this.#pause !== null) return;
    const principals = new Set<Principal>();
    let bulkWeight = 0;
    let otherWeight = 0;
    let otherFrames = 0;
    for (const [principal, { frames, backlogMs }] of this.#usage) {
      if (backlogMs >= MIN_BACKLOG_MS) {
        principals.add(principal);
        bulkWeight += quotaWeightOf(this.#weights, principal);
      } else {
        otherWeight += quotaWeightOf(this.#weights, principal);
        otherFrames += frames;
      }
    }
    this.#usage.clear();
    this.#windowEndsAt = null;
    if (principals.size === 0 || otherFrames === 0) return;
    const shareMs = WINDOW_MS * Math.min(1, otherWeight / bulkWeight);
    const pauseMs = Math.ceil(Math.min(shareMs, otherFrames * PAUSE_MS_PER_FRAME));
    this.#windowEndsAt = now + pauseMs + WINDOW_MS;
    this.#pause = { principals, waiting: new Set(), cancel: this.#clock.schedule(pauseMs, this.#resume) };
  }
}
