/**
 * Decides when an idle watch gets a progress message. Watches are grouped by due time, and each watch is
 * examined only when its time comes, not at every event. So even a hundred thousand idle watches cost little.
 *
 *   due at (ms)   1,000   1,100   …   5,900
 *   watches       a, b    c           d
 *
 * Suppose that watch b has a progress interval of 5,000 ms and was sent a change at 700. At 1,000 it gets no
 * progress message, and is rescheduled to 5,700.
 */
import type { Millis } from '../../../base/clock.ts';
import { IdMap } from '../../../base/id-map.ts';
import { NEVER, type Timer } from '../../scheduling/timer-queue.ts';
import type { ServerWatch } from './watch-types.ts';

/** The due times of progress messages are rounded up to a multiple of this. */
const STEP_MS = 100;
/**
 * The most watches that one event-loop turn checks for a due progress message. After a pause of the process a
 * hundred thousand may be due together, and checking them all would block the loop for 0.3 s.
 */
const MAX_CHECKS_PER_TURN = 1_000;

export class ProgressTimers {
  readonly #due = new IdMap<Millis, Set<ServerWatch>>();
  readonly #dueAt = new Map<ServerWatch, Millis>();
  readonly #timer: Timer;
  #nextAt: Millis = NEVER;

  /** `timer` is kept at the earliest due time. Its task must lead to a call of `takeDue`. */
  constructor(timer: Timer) {
    this.#timer = timer;
  }

  /**
   * Schedules the watch's next progress message for `progressMs` after its last message, unless one is
   * scheduled.
   */
  schedule(watch: ServerWatch): void {
    if (watch.progressMs === 0 || this.#dueAt.has(watch)) return;
    const at = Math.ceil((watch.lastSentAt + watch.progressMs) / STEP_MS) * STEP_MS;
    const bucket = this.#due.get(at);
    if (bucket === undefined) this.#due.set(at, new Set([watch]));
    else bucket.add(watch);
    this.#dueAt.set(watch, at);
    this.#nextAt = Math.min(this.#nextAt, at);
    this.#timer.runBy(at);
  }

  cancel(watch: ServerWatch): void {
    const at = this.#dueAt.get(watch);
    if (at === undefined) return;
    this.#dueAt.delete(watch);
    const bucket = this.#due.get(at);
    bucket?.delete(watch);
    if (bucket?.size === 0) this.#due.delete(at);
  }

  /**
   * Removes and returns the watches that are due for a progress message, a limited number in each call.
   * Watches that have got a message meanwhile are rescheduled.
   */
  takeDue(now: Millis): readonly ServerWatch[] {
    if (now < this.#nextAt) return [];
    const candidates: ServerWatch[] = [];
    this.#nextAt = NEVER;
    for (const [at, together] of this.#due) {
      if (at <= now) moveUpToLimit(together, candidates);
      if (together.size === 0) this.#due.delete(at);
      else this.#nextAt = Math.min(this.#nextAt, at);
    }
    this.#timer.at = this.#nextAt;
    for (const watch of candidates) this.#dueAt.delete(watch);
    return candidates.filter((watch) => {
      const isDue = now - watch.lastSentAt >= watch.progressMs;
      if (!isDue) this.schedule(watch);
      return isDue;
    });
  }
}

/** Moves watches from `from` to `to`, until `to` has `MAX_CHECKS_PER_TURN` of them. */
function moveUpToLimit(from: Set<ServerWatch>, to: ServerWatch[]): void {
  for (const watch of from) {
    if (to.length >= MAX_CHECKS_PER_TURN) return;
    from.delete(watch);
    to.push(watch);
  }
}
