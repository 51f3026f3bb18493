import { performance } from 'node:perf_hooks';
import { onTestFinished } from 'vitest';

const MAX_STEP_MS = 10;

/**
 * For tests in which something must happen in this process before a short timeout of the SDK expires. Until
 * the test ends, `performance.now` does not count stalls of the machine: it advances by at most 10 ms between
 * two readings. So a timeout of 300 ms leaves the sockets of the test many turns of the event loop.
 */
export function ignoreStalls(): void {
  const realNow = performance.now.bind(performance);
  let readAtMs = realNow();
  let nowMs = readAtMs;
  performance.now = () => {
    const realMs = realNow();
    nowMs += Math.min(realMs - readAtMs, MAX_STEP_MS);
    readAtMs = realMs;
    return nowMs;
  };
  const timer = setInterval(() => performance.now(), MAX_STEP_MS / 2);
  onTestFinished(() => {
    clearInterval(timer);
    Reflect.deleteProperty(performance, 'now');
  });
}
