import type { AnyQuery, AnyQueryResult, QueryResult } from './operation-and-query-types.ts';
import type {
  FenceQuery,
  FenceResult,
  LeaseQuery,
  LeaseResult,
  SessionQuery,
  SessionResult,
} from './metadata-queries.ts';

/** Whether the result contains records, and is not about leases, fences, sessions or the history of a key. */
export function isRecordQueryResult(result: AnyQueryResult): result is QueryResult {
  return (
    !isLeaseResult(result) &&
    !isFenceResult(result) &&
    !isSessionResult(result) &&
    result.type !== 'keyHistory'
  );
}

export function isLeaseQuery(query: AnyQuery): query is LeaseQuery {
  return query.type === 'leaseInspect' || query.type === 'leaseList' || query.type === 'leaseLimit';
}

export function isLeaseResult(result: AnyQueryResult): result is LeaseResult {
  return result.type === 'leaseInspect' || result.type === 'leaseList' || result.type === 'leaseLimit';
}

export function isFenceQuery(query: AnyQuery): query is FenceQuery {
  return query.type === 'fenceVerify' || query.type === 'fenceList';
}

export function isFenceResult(result: AnyQueryResult): result is FenceResult {
  return result.type === 'fenceVerify' || result.type === 'fenceList';
}

export function isSessionQuery(query: AnyQuery): query is SessionQuery {
  return query.type === 'sessionList';
}

export function isSessionResult(result: AnyQueryResult): result is SessionResult {
  return result.type === 'sessionList';
}
