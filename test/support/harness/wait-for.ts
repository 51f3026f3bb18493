const POLL_MS = 10;
/**
 * The pause between polls, as a fraction of the time waited so far. Polling slows down because it takes CPU
 * time from a node that is starting.
 */
const POLL_SHARE = 0.02;
/**
 * A generous timeout, not a bound that tests assert. Most waits include the start of a process, which can
 * take ten seconds on two busy cores.
 */
const WAIT_TIMEOUT_MS = 30_000;

/**
 * Polls until `probe` returns a value other than undefined. Errors of the probe are ignored until the
 * timeout. Then rejects with the description and the last error. The probe is called once more after the
 * timeout, in case this process was delayed.
 */
export async function waitFor<T>(
  what: string,
  probe: () => T | undefined | Promise<T | undefined>,
  timeoutMs = WAIT_TIMEOUT_MS,
): Promise<T> {
  const startedAt = performance.now();
  const deadline = startedAt + timeoutMs;
  let lastError: unknown = null;
  for (;;) {
    const isLast = performance.now() >= deadline;
    try {
      const found = await probe();
      if (found !== undefined) return found;
    } catch (error) {
      lastError = error;
    }
    if (isLast) break;
    const pauseMs = Math.max(POLL_MS, POLL_SHARE * (performance.now() - startedAt));
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
  throw new Error(
    `${what}: not within ${timeoutMs} ms`,
    lastError === null ? undefined : { cause: lastError },
  );
}
