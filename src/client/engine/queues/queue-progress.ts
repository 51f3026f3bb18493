/**
 * Records when the client's queue has moved. For a waiting request, only the responses to requests that were
 * submitted before its wait count. Otherwise a stream of local reads would keep a write waiting through an
 * outage.
 */
import type { Millis } from '../../../base/clock.ts';

/** Responses within this time share a record. The records span more than the default timeout. */
export const RESOLUTION_MS = 50;
export const MAX_RECORDS = 128;

export class QueueProgress {
  /** Both times increase from each record to the next. */
  readonly #records: { readonly submittedAt: Millis; readonly respondedAt: Millis }[] = [];

  answered(submittedAt: Millis, now: Millis): void {
    const records = this.#records;
    while ((records.at(-1)?.submittedAt ?? -Infinity) > submittedAt) records.pop();
    if (now - (records.at(-1)?.respondedAt ?? -Infinity) < RESOLUTION_MS) return;
    if (records.push({ submittedAt, respondedAt: now }) > MAX_RECORDS) records.shift();
  }

  /** Returns when a request that was submitted by this time was last served; -Infinity if none was. */
  movedAt(submittedBy: Millis): Millis {
    return this.#records.findLast(({ submittedAt }) => submittedAt <= submittedBy)?.respondedAt ?? -Infinity;
  }
}
