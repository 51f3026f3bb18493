/**
 * Everything that the state machine takes and returns: the operations of `src/ops`, the queries, and their
 * responses.
 */
import type { Failure } from '../../ops/failures.ts';
import type { ReadTxn, TxnResponse } from '../../ops/index.ts';
import type { MetadataQuery, MetadataResult } from '../../ops/queries.ts';
import type { Read, ReadResult } from '../../ops/reads.ts';

export type * from '../../ops/failures.ts';
export type * from '../../ops/index.ts';
export type * from '../../ops/queries.ts';
export type * from '../../ops/query-spec.ts';
export type * from '../../ops/reads.ts';
export type * from '../../ops/records.ts';
export type { Txn } from '../../ops/txn.ts';

export type Query = Read | ReadTxn;
/** Every query that a node serves. */
export type AnyQuery = Query | MetadataQuery;
export type AnyQueryResult = QueryResult | MetadataResult;

export type QueryResult = ReadResult | TxnResponse | { readonly type: 'failure'; readonly failure: Failure };
