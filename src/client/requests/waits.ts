/** Waits that end early without an error, when their time has passed or their signal aborts. */
import { CLEANUP_TIMEOUT_MS } from '../engine/rules/timeouts-and-limits.ts';
import type { EngineDriver } from './driver.ts';

/**
 * Waits until `work` settles, and rejects only if `work` does. The default timeout is that of a cleanup, such as
 * revoking a lease, which must also run after the caller's timeout or abort.
 */
export async function waitAtMost(
  driver: EngineDriver,
  work: Promise<unknown>,
  timeoutMs = CLEANUP_TIMEOUT_MS,
  signal?: AbortSignal,
): Promise<void> {
  if (signal?.aborted === true) return;
  const undo: (() => void)[] = [];
  try {
    await new Promise<void>((resolve, reject) => {
      const goOn = (): void => resolve();
      undo.push(driver.schedule(timeoutMs, goOn), driver.onAbort(signal, goOn));
      work.then(goOn, reject);
    });
  } finally {
    for (const each of undo) each();
  }
}

export function pause(driver: EngineDriver, pauseMs: number, signal?: AbortSignal): Promise<void> {
  return waitAtMost(driver, new Promise(() => {}), pauseMs, signal);
}
