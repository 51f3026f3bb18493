/** Everything that the state machine takes and returns: the operations of `src/ops`, the queries, and their replies. */
import type { Failure } from '../../ops/failures.ts';
import type { ReadTxn, TxnReply } from '../../ops/index.ts';
import type { Read, ReadResult } from '../../ops/reads.ts';
import type {
  FenceQuery,
  FenceResult,
  LeaseQuery,
  LeaseResult,
  SessionQuery,
  SessionResult,
} from './queries.ts';

export type * from '../../ops/failures.ts';
export type * from '../../ops/index.ts';
export type * from '../../ops/reads.ts';
export type * from '../../ops/records.ts';
export type { Txn } from '../../ops/txn.ts';
export type * from './queries.ts';

export type Query = Read | ReadTxn;
/** Every query that a node answers. */
export type AnyQuery = Query | FactQuery;
export type AnyQueryResult = QueryResult | FactResult;
/** Queries about leases, fences and sessions. */
export type FactQuery = LeaseQuery | FenceQuery | SessionQuery;
export type FactResult = LeaseResult | FenceResult | SessionResult;

export type QueryResult = ReadResult | TxnReply | { readonly type: 'failure'; readonly failure: Failure };
