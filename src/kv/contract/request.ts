import type { Caller } from './caller.ts';
import type { Operation } from './operation.ts';

/** A committed request from the log. */
export interface Request {
  /** The id of the request's session; 0n for a request without a session. */
  readonly session: bigint;
  /** The request's number within its session, from 1. Requests may arrive in any order. */
  readonly sequence: number;
  /** The client has received all replies of its session up to this sequence, which is below `sequence`; 0 for none. */
  readonly acknowledgedThrough: number;
  readonly caller: Caller;
  /** If true, this request treats the leases and sessions of other callers as nonexistent. @default false */
  readonly isConfined?: boolean;
  /** The caller's weight for quotas: how many shares it gets (`CallerWeights`). @default 1 */
  readonly weight?: number;
  readonly operation: Operation;
}

export interface PageLimits {
  readonly pageRecordsMax: number;
  readonly pageBytesMax: number;
}
