/**
 * Implements the client's `timeoutMs`, which limits how long a request waits without progress. Progress is a
 * final response to a request that was queued earlier. Later requests do not count, or a stream of local
 * reads would keep a write waiting through an outage. Every wait ends, because the earlier requests run out.
 */
import type { Millis } from '../../../base/clock.ts';

/** Progress is recorded to within 1 % of the timeout, and remembered for one timeout. */
const RECORDS_PER_TIMEOUT = 100;

export class QueueProgress {
  /** Both fields increase from each record to the next. */
  readonly #records: { readonly arrival: number; readonly at: Millis }[] = [];
  /** The longest timeout that progress restarts. */
  timeoutMs: Millis = 0;

  /** Restarts the timeouts of the requests from `arrival` on. */
  record(arrival: number, now: Millis): void {
    const records = this.#records;
    while ((records.at(-1)?.arrival ?? -Infinity) > arrival) records.pop();
    if (now - (records.at(-1)?.at ?? -Infinity) <= this.timeoutMs / RECORDS_PER_TIMEOUT) return;
    if (records.push({ arrival, at: now }) > RECORDS_PER_TIMEOUT) records.shift();
  }

  /** Returns when a wait at this position in the queue times out, unless there is further progress. */
  deadlineOf(arrival: number, startedAt: Millis, timeoutMs: Millis): Millis {
    const last = this.#records.findLast((record) => record.arrival <= arrival);
    return Math.max(startedAt, last?.at ?? startedAt) + timeoutMs;
  }
}
