/**
 * The names of the rules that the replay checker verifies. Keep them stable, because reports and tests use
 * them.
 */
export type ReplayInvariant =
  /** From one log entry to the next, the index increases, and the term and the timestamp never decrease. */
  | 'log in order'
  /** Every acknowledged write is in the log, at its revision. */
  | 'acknowledged is in the log'
  /** Every response that a client got equals the response that the replay of the log calculates. */
  | 'response as replayed'
  /** No two writes claim to have created the same revision. */
  | 'revision used once'
  /** A client's write is applied at most once. */
  | 'applied once'
  /** A write that was reported as not applied is not in the log. */
  | 'failed is not applied'
  /** Every request in the log was sent by a client in the history, except for the nodes' own writes. */
  | 'every applied write was requested'
  /** A read returns the data that replaying the log up to the read's revision produces. */
  | 'read as replayed'
  /** A read never reflects a write that was called after the read returned. */
  | 'no read of a later revision'
  /** A read is served at least at the requested consistency level and minimum revision. */
  | 'read contract'
  /** An operation is ordered after all operations that had returned before it was called. */
  | 'real-time order';

export interface ReplayViolation {
  readonly invariant: ReplayInvariant;
  readonly message: string;
  readonly callIds: readonly number[];
}

/** Counts all violations and keeps the first 20 for the report. */
export class ViolationCollector {
  readonly violations: ReplayViolation[] = [];
  count = 0;

  add(invariant: ReplayInvariant, message: string, callIds: readonly number[] = []): void {
    this.count += 1;
    if (this.violations.length < MAX_REPORTED) this.violations.push({ invariant, message, callIds });
  }
}

const MAX_REPORTED = 20;
