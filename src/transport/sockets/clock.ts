import { performance } from 'node:perf_hooks';

/** Cancels a scheduled task. Has no effect once the task has run. */
export type Cancel = () => void;

/** The clock that this folder uses: monotonic, in milliseconds, and provided by the caller. */
export interface Clock {
  now(this: void): number;
  schedule(this: void, delayMs: number, task: () => void): Cancel;
}

export const systemClock: Clock = {
  now: () => performance.now(),
  schedule: (delayMs, task) => {
    const timer = setTimeout(task, delayMs);
    return () => clearTimeout(timer);
  },
};
