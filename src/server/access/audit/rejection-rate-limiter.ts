/**
 * Limits how many rejections of a principal are written to the audit log. An application that lacks a
 * permission may repeat its request thousands of times a second. Rejections above the limit are counted, and
 * written as one record at the end of each one-minute interval.
 */
import type { Cancel, Clock, Millis } from '../../../base/clock.ts';
import type { AuditRecord } from '../../host/audit.ts';
import { counterKeyFor } from './counter-key.ts';

export const RATE_LIMIT_WINDOW_MS: Millis = 60_000;
/**
 * The maximum number of rejected requests per principal and minute that each get an audit record of their
 * own.
 */
export const MAX_RECORDED_REJECTIONS = 10;

interface RejectionCounts {
  recorded: number;
  omitted: number;
  last: AuditRecord;
}

export class RejectionRateLimiter {
  readonly #clock: Pick<Clock, 'schedule'>;
  readonly #record: (record: AuditRecord) => void;
  readonly #principals = new Map<string, RejectionCounts>();
  #cancelEnd: Cancel = () => {};

  constructor(clock: Pick<Clock, 'schedule'>, record: (record: AuditRecord) => void) {
    this.#clock = clock;
    this.#record = record;
  }

  add(rejection: AuditRecord): void {
    if (this.#principals.size === 0) {
      this.#cancelEnd = this.#clock.schedule(RATE_LIMIT_WINDOW_MS, () => this.endInterval());
    }
    const rejections = this.#countsFor(rejection);
    if (rejections.recorded < MAX_RECORDED_REJECTIONS) {
      rejections.recorded += 1;
      return this.#record(rejection);
    }
    rejections.omitted += 1;
    rejections.last = rejection;
  }

  #countsFor(rejection: AuditRecord): RejectionCounts {
    const principal = counterKeyFor(rejection.principal, this.#principals);
    return this.#principals.getOrInsert(principal, { recorded: 0, omitted: 0, last: rejection });
  }

  /**
   * Ends the current rate-limit interval. Writes one summary record for each principal that had more
   * rejections than were recorded. The next rejection begins a new interval.
   */
  endInterval(): void {
    this.#cancelEnd();
    for (const [principal, { omitted, last }] of this.#principals) {
      if (omitted === 0) continue;
      // `*` stands for all principals that are not tracked separately. Its summary record omits the address
      // and keys, which would describe only one of those principals.
      const { audit, operation, outcome, code = 'PERMISSION_DENIED' } = last;
      const record: AuditRecord = principal === '*' ? { audit, principal, operation, outcome, code } : last;
      this.#record({ ...record, count: omitted });
    }
    this.#principals.clear();
  }
}
