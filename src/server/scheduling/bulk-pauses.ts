/**
 * Pauses callers (client identities) that send more than the node can handle, so that other callers get an idle node
 * for a part of the time. With round-robin service alone, a client that sends one request after another would still be
 * slow: each write needs several event-loop turns on several nodes, and the busy caller's work lengthens every turn.
 * Linux's BFQ disk scheduler idles for the same reason.
 *
 * A *bulk caller* is a caller that had a backlog for half of the last 50 ms. The length of its pause grows with the
 * number of frames that the other callers send. So there is no pause if no other caller uses the node.
 *
 *   frames of other callers   bulk callers are served   and paused for
 *   none                      always
 *   20 per second             50 ms                     2 ms
 *   250 per second or more    50 ms                     50 ms, or less if the bulk callers have the greater weight
 */
import { type Caller, type CallerWeights, weightOf } from '../../kv/contract/caller.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { Cancel, Clock } from '../../transport/index.ts';

/**
 * How long bulk callers (callers with a lasting backlog) are served between two pauses. No pause is longer than this.
 */
const WINDOW_MS = 50;
/** A caller that has had a backlog for this long within one `WINDOW_MS` is a bulk caller, and may be paused. */
const BACKLOG_MS_MIN = WINDOW_MS / 2;
/**
 * Each frame from another caller lengthens the next pause of the bulk callers (callers with a lasting backlog) by this
 * much. This is about the time that an idle cluster needs for a write.
 */
const PAUSE_MS_PER_FRAME = 2;

interface Usage {
  frames: number;
  backlogMs: Millis;
}

interface Pause {
  readonly callers: ReadonlySet<Caller>;
  readonly waiting: Set<() => void>;
  readonly cancel: Cancel;
}

export class BulkPauses {
  readonly #clock: Clock;
  readonly #weights: CallerWeights | undefined;
  /**
   * The frame count and backlog time of each caller in the current measurement period. A period lasts `WINDOW_MS`, plus
   * the length of any pause that precedes it. Measuring starts only when some caller has a backlog.
   */
  readonly #usage = new Map<Caller, Usage>();
  #windowEndsAt: Millis | null = null;
  #pause: Pause | null = null;

  constructor(clock: Clock, weights: CallerWeights | undefined) {
    this.#clock = clock;
    this.#weights = weights;
  }

  isPaused(caller: Caller): boolean {
    return this.#pause?.callers.has(caller) ?? false;
  }

  /**
   * Runs `task` when the current pause ends. A task that is passed several times runs only once. Does nothing if there
   * is no pause.
   */
  afterPause(task: () => void): void {
    this.#pause?.waiting.add(task);
  }

  noteFrame(caller: Caller): void {
    if (this.#windowEndsAt === null) return;
    this.#usageOf(caller).frames += 1;
    this.#closeWindowIfDue(this.#windowEndsAt);
  }

  /** Records that the caller was served in an event-loop turn that took `turnMs`, and still has work waiting. */
  noteBacklog(caller: Caller, turnMs: Millis): void {
    this.#windowEndsAt ??= this.#clock.now() + WINDOW_MS;
    this.#usageOf(caller).backlogMs += turnMs;
    this.#closeWindowIfDue(this.#windowEndsAt);
  }

  /** Ends a pause at once, so that paused work can finish when the node closes its connections. */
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

  #usageOf(caller: Caller): Usage {
    const usage = this.#usage.get(caller) ?? { frames: 0, backlogMs: 0 };
    this.#usage.set(caller, usage);
    return usage;
  }

  #closeWindowIfDue(endsAt: Millis): void {
    const now = this.#clock.now();
    if (now < endsAt || this.#pause !== null) return;
    const callers = new Set<Caller>();
    let [bulkWeight, otherWeight, otherFrames] = [0, 0, 0];
    for (const [caller, { frames, backlogMs }] of this.#usage) {
      if (backlogMs >= BACKLOG_MS_MIN) {
        callers.add(caller);
        bulkWeight += weightOf(this.#weights, caller);
      } else {
        otherWeight += weightOf(this.#weights, caller);
        otherFrames += frames;
      }
    }
    this.#usage.clear();
    this.#windowEndsAt = null;
    if (callers.size === 0 || otherFrames === 0) return;
    const shareMs = WINDOW_MS * Math.min(1, otherWeight / bulkWeight);
    const pauseMs = Math.ceil(Math.min(shareMs, otherFrames * PAUSE_MS_PER_FRAME));
    this.#windowEndsAt = now + pauseMs + WINDOW_MS;
    this.#pause = { callers, waiting: new Set(), cancel: this.#clock.schedule(pauseMs, this.#resume) };
  }
}
