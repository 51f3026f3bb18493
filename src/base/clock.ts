/** Time and timers as interfaces. They are injected, so that tests and the simulator can replace them. */

/** A duration in milliseconds, or a reading of a monotonic clock. Never wall-clock time. */
export type Millis = number;

/** The longest delay that `setTimeout` supports, about 24.8 days. With a longer one, it fires immediately. */
export const MAX_TIMER_MS: Millis = 2 ** 31 - 1;

/** Cancels a scheduled task. Has no effect once the task has run. */
export type Cancel = () => void;

export interface Timers {
  /** Runs `task` once after `delayMs`, which must not exceed `MAX_TIMER_MS`. */
  schedule(this: void, delayMs: Millis, task: () => void): Cancel;
}

/** A monotonic clock with timers. */
export interface Clock extends Timers {
  now(this: void): Millis;
}
