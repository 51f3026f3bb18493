import { performance } from 'node:perf_hooks';
import { clearTimeout, setTimeout } from 'node:timers';

/** Cancels a scheduled task. Has no effect once the task has run. */
export type Cancel = () => void;

/** A monotonic clock in milliseconds, with timers. It is injected, so that the simulator can replace it. */
export interface Clock {
  now(this: void): number;
  schedule(this: void, delayMs: number, task: () => void): Cancel;
}

/** Uses imported timers, because the test of an application that embeds a node may replace the global ones. */
export const systemClock: Clock = {
  now: () => performance.now(),
  schedule: (delayMs, task) => {
    const timer = setTimeout(task, delayMs);
    return () => clearTimeout(timer);
  },
};
