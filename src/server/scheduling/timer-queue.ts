/**
 * The deadlines of a node's event loop. A component sets its timer when it gets work or a deadline, so a turn
 * runs only the components whose time has come, and the loop sleeps until the earliest timer.
 *
 *   const retry = timers.add((now) => this.#retry(now));
 *   retry.runBy(now + 50);     runs once, in the first turn at or after that time
 *
 * The queue reads no clock. There are about a dozen timers, so a scan is cheaper than a heap.
 */
import type { Millis } from '../../base/clock.ts';

/** A time that has always passed. A timer with this time runs in the next turn, which follows immediately. */
export const IMMEDIATELY: Millis = Number.NEGATIVE_INFINITY;
/** The time of a timer that is not set. */
export const NEVER: Millis = Number.POSITIVE_INFINITY;

/** `pausedMs` is how long the process was paused since the last turn (loop/pause-detector.ts). */
export type TimerTask = (now: Millis, pausedMs: Millis) => void;

export class Timer {
  /** When the task is due. `runDue` resets it to `NEVER` before it runs the task. */
  at: Millis = NEVER;
  readonly task: TimerTask;

  constructor(task: TimerTask) {
    this.task = task;
  }

  /** Makes the task due at `at`, unless it is due earlier. */
  runBy(at: Millis): void {
    if (at < this.at) this.at = at;
  }
}

export class TimerQueue {
  readonly #timers: Timer[] = [];

  /** Creates a timer that is not set. Timers that are due together run in the order of their creation. */
  add(task: TimerTask): Timer {
    const timer = new Timer(task);
    this.#timers.push(timer);
    return timer;
  }

  /** The time of the earliest timer; `NEVER` if none is set. */
  get nextAt(): Millis {
    let nextAt = NEVER;
    for (const { at } of this.#timers) if (at < nextAt) nextAt = at;
    return nextAt;
  }

  /** Runs each timer that is due, at most once. */
  runDue(now: Millis, pausedMs: Millis = 0): void {
    for (const timer of this.#timers) {
      if (timer.at > now) continue;
      timer.at = NEVER;
      timer.task(now, pausedMs);
    }
  }
}
