const POLL_MS = 10;
/**
 * The pause between polls, as a share of the time waited so far. Polling costs processor time that a starting node
 * needs.
 */
const POLL_SHARE = 0.02;
/**
 * Not a guarantee, only a timeout. Usually a process has to start first. On two cores with twenty other processes, that
 * alone took up to ten seconds.
 */
const WAIT_TIMEOUT_MS = 30_000;

/**
 * Polls until `probe` returns a value other than undefined. Errors of the probe are ignored until the timeout. Then
 * rejects with the description and the last error. The probe is called once more after the timeout, in case this
 * process was delayed.
 * @template T
 * @param {string} what
 * @param {() => T | undefined | Promise<T | undefined>} probe
 * @param {number} [timeoutMs]
 * @returns {Promise<T>}
 */
export async function waitFor(what, probe, timeoutMs = WAIT_TIMEOUT_MS) {
  const begunAt = performance.now();
  const deadline = begunAt + timeoutMs;
  /** @type {unknown} */
  let obstacle = null;
  for (;;) {
    const isLast = performance.now() >= deadline;
    try {
      const found = await probe();
      if (found !== undefined) return found;
    } catch (error) {
      obstacle = error;
    }
    if (isLast) break;
    const pauseMs = Math.max(POLL_MS, POLL_SHARE * (performance.now() - begunAt));
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
  throw new Error(`${what}: not within ${timeoutMs} ms`, obstacle === null ? undefined : { cause: obstacle });
}
