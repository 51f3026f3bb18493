/** The handlers of the queries in ops/queries.ts. A missing or wrongly typed handler does not compile. */
import type { MetadataQuery, MetadataResult, QueryName } from '../../ops/queries.ts';
import type { QueryContext } from '../contract/request.ts';
import { listFences, verifyFence } from '../fences/fence-operations.ts';
import { inspectLease, listLeases } from '../leases/lease-operations.ts';
import { runKeyHistoryQuery } from '../records/key-history.ts';
import { listSessions } from '../sessions/session-operations.ts';
import type { KvState } from '../state/state.ts';

const HANDLERS: {
  readonly [N in QueryName]: (
    state: KvState,
    query: MetadataQuery<N>,
    context: QueryContext,
  ) => MetadataResult<N>;
} = {
  leaseInspect: inspectLease,
  leaseList: listLeases,
  fenceVerify: verifyFence,
  fenceList: listFences,
  sessionList: listSessions,
  keyHistory: (state, query, { limits, nowMs }) =>
    runKeyHistoryQuery(state.readView('value', nowMs), query, limits),
  leaseLimit: ({ tables: { leases } }) => ({
    type: 'leaseLimit',
    maxLeases: leases.quotas.maxRows,
    leaseCount: leases.size,
  }),
  clusterTime: (_state, _query, { nowMs }) => ({ type: 'clusterTime', clusterTimeMs: Math.floor(nowMs) }),
};

/** Runs a query. The caller must have checked the permission that its description requires. */
export function runMetadataQuery<N extends QueryName>(
  state: KvState,
  query: MetadataQuery<N>,
  context: QueryContext,
): MetadataResult<N> {
  return HANDLERS[query.type](state, query, context);
}
