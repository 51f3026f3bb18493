import type { Operation, OperationResponse } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientOperation } from '../history/history.ts';

/**
 * One executed request from the log, with the response that the replay checker computed for it. `position` is
 * its rank in the linearization order (see `linearizationRankOfWrite`).
 */
export interface ReplayedRequest {
  readonly index: number;
  readonly ordinal: number;
  readonly operation: Operation;
  readonly response: OperationResponse;
  readonly position: number;
  /** True if the request changed a key and so created a new revision of the store. */
  readonly changed: boolean;
  /** The recorded client operation that sent this request; null until a matching operation is found. */
  owner: ClientOperation | null;
}
