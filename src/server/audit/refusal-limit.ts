/**
 * Limits how many refusals of a caller are written to the audit trail. A program that lacks a right may repeat its
 * request thousands of times a second. Refusals above the limit are counted, and written as one record at the end of
 * each one-minute interval.
 */
import type { Millis } from '../../raft/contract/types.ts';
import type { Cancel, Clock } from '../../transport/index.ts';
import type { AuditRecord } from '../contract/audit.ts';
import { tallyName } from './tally-name.ts';

export const INTERVAL_MS: Millis = 60_000;
/** The maximum number of refused requests per caller and minute that each get an audit record of their own. */
export const RECORDED_MAX = 10;

interface Refusals {
  recorded: number;
  omitted: number;
  last: AuditRecord;
}

export class RefusalLimit {
  readonly #clock: Pick<Clock, 'schedule'>;
  readonly #record: (record: AuditRecord) => void;
  readonly #callers = new Map<string, Refusals>();
  #cancelEnd: Cancel = () => {};

  constructor(clock: Pick<Clock, 'schedule'>, record: (record: AuditRecord) => void) {
    this.#clock = clock;
    this.#record = record;
  }

  take(refusal: AuditRecord): void {
    if (this.#callers.size === 0) this.#cancelEnd = this.#clock.schedule(INTERVAL_MS, () => this.end());
    const refusals = this.#refusalsOf(refusal);
    if (refusals.recorded < RECORDED_MAX) {
      refusals.recorded += 1;
      return this.#record(refusal);
    }
    refusals.omitted += 1;
    refusals.last = refusal;
  }

  #refusalsOf(refusal: AuditRecord): Refusals {
    const caller = tallyName(refusal.caller, this.#callers);
    const known = this.#callers.get(caller);
    if (known !== undefined) return known;
    const refusals = { recorded: 0, omitted: 0, last: refusal };
    this.#callers.set(caller, refusals);
    return refusals;
  }

  /**
   * Ends the current rate-limit interval. Writes one summary record for each caller that had more refusals than were
   * recorded. The next refusal begins a new interval.
   */
  end(): void {
    this.#cancelEnd();
    for (const [caller, { omitted, last }] of this.#callers) {
      if (omitted === 0) continue;
      // `*` stands for all callers that are not tracked separately. Its summary record omits the address and keys,
      // which would describe only one of those callers.
      const { audit, operation, outcome, code = 'PERMISSION_DENIED' } = last;
      const record: AuditRecord = caller === '*' ? { audit, caller, operation, outcome, code } : last;
      this.#record({ ...record, count: omitted });
    }
    this.#callers.clear();
  }
}
