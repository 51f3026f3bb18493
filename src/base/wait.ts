/** Sleeping and polling on an injected clock. */
import type { Clock, Millis, Timers } from './clock.ts';

/** The global timers, for code that runs in browsers and therefore cannot import `systemClock`. */
export const globalTimers: Timers = {
  schedule: (delayMs, task) => {
    const timer = setTimeout(task, delayMs);
    return () => clearTimeout(timer);
  },
};

/**
 * Waits for `delayMs`, at most `MAX_TIMER_MS`. If `signal` aborts, cancels the timer and rejects with its
 * reason.
 */
export function sleep(timers: Timers, delayMs: Millis, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      cancel();
      reject(signal?.reason);
    };
    const cancel = timers.schedule(Math.max(0, delayMs), () => {
      signal?.removeEventListener('abort', abort);
      resolve();
    });
    signal?.addEventListener('abort', abort, { once: true });
  });
}

/** Waits like `sleep`, but returns false instead of rejecting if `signal` aborts. */
export async function sleepUnlessAborted(
  timers: Timers,
  delayMs: Millis,
  signal: AbortSignal,
): Promise<boolean> {
  await sleep(timers, delayMs, signal).catch(() => {});
  return !signal.aborted;
}

/**
 * Calls `probe` until its result satisfies `isDone` or `timeoutMs` has passed, and returns the last result.
 * Probes at least once, and sleeps for `intervalMs` between probes. Rejects if `probe` does.
 */
export async function pollUntil<T>(
  clock: Clock,
  { intervalMs, timeoutMs }: { readonly intervalMs: Millis; readonly timeoutMs: Millis },
  probe: () => T | Promise<T>,
  isDone: (result: T) => boolean,
): Promise<T> {
  const deadline = clock.now() + timeoutMs;
  for (;;) {
    const result = await probe();
    if (isDone(result) || clock.now() >= deadline) return result;
    await sleep(clock, intervalMs);
  }
}
