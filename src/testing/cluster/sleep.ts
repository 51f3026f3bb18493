import { systemClock } from '../../transport/index.ts';

/** Waits in real time, even if the test uses fake timers. */
export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => {
    systemClock.schedule(ms, resolve);
  });
}
