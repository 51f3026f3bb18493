import type { Operation } from './operation-and-query-types.ts';
import type { SenderIdentity } from './principal.ts';

/** A committed request from the log. */
export interface CommittedRequest extends SenderIdentity {
  /** The id of the request's session; 0n for a request without a session. */
  readonly session: bigint;
  /** The request's number within its session, from 1. Requests may arrive in any order. */
  readonly sequence: number;
  /**
   * The client acknowledges that it has received the responses to all requests of its session up to this
   * sequence number. Always less than `sequence`; 0 acknowledges nothing.
   */
  readonly acknowledgedThrough: number;
  /**
   * The client's quota weight. A client with weight n gets n times the usual quota (`PrincipalWeights`).
   * @default 1
   */
  readonly weight?: number;
  readonly operation: Operation;
}

export interface PageLimits {
  readonly maxPageRecords: number;
  readonly maxPageBytes: number;
  /**
   * A scan ends its page once it has waited this long for values on disk. The result then depends on the
   * node, so transactions must not set it.
   * @default Infinity
   */
  readonly maxPageDiskWaitUs?: number;
}

export interface QueryContext {
  readonly limits: PageLimits;
  /** The cluster time from which remaining TTLs are measured. */
  readonly nowMs: number;
  readonly sender: SenderIdentity;
}
