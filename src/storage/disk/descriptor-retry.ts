/**
 * Repeats a file operation while the process or the system has no free file descriptor. Such a lack usually
 * passes: the node closes connections of clients within a second
 * (server/maintenance/space/descriptor-monitor.ts).
 */
import { systemClock } from '../../base/system-clock.ts';
import { errorCodeOf } from '../../base/thrown.ts';
import { sleep } from '../../base/wait.ts';

const RETRY_MS = 100;
/** 10 s in all. The operation then fails with its own error. */
const MAX_RETRIES = 100;

/**
 * Returns true if a file could not be opened because the process (EMFILE) or the system (ENFILE) has too many
 * open.
 */
export function isOutOfDescriptors(error: unknown): boolean {
  const code = errorCodeOf(error);
  return code === 'EMFILE' || code === 'ENFILE';
}

/** `attempt` must have no effect if it fails with an error for which `isRetryable` is true. */
export async function retryIfOutOfDescriptors<T>(
  attempt: () => Promise<T>,
  isRetryable: (error: unknown) => boolean = isOutOfDescriptors,
): Promise<T> {
  for (let retries = 0; ; retries += 1) {
    try {
      return await attempt();
    } catch (error) {
      if (retries === MAX_RETRIES || !isRetryable(error)) throw error;
    }
    await sleep(systemClock, RETRY_MS);
  }
}
