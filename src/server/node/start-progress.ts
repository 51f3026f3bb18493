/** Logs how far a slow start has come. */

import type { Logger } from '../host/logger.ts';
import type { HostClock } from '../host/node-host.ts';

export const PROGRESS_INTERVAL_MS = 2_000;

/**
 * Logs what `describe` returns every two seconds, until it returns null or the returned function is called.
 */
export function logStartProgress(
  clock: Pick<HostClock, 'schedule'>,
  log: Pick<Logger, 'info'>,
  describe: () => string | null,
): () => void {
  const report = (): void => {
    const step = describe();
    if (step === null) return;
    log.info({}, `starting: ${step}`);
    cancel = clock.schedule(PROGRESS_INTERVAL_MS, report);
  };
  let cancel = clock.schedule(PROGRESS_INTERVAL_MS, report);
  return () => cancel();
}
