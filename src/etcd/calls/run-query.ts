/** Linearizable queries that are not about ranges of keys. */
import type {
  FenceQuery,
  FenceResult,
  LeaseQuery,
  LeaseResult,
} from '../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { CallContext } from '../contract/call-context.ts';
import { hasType } from './kv/has-type.ts';

type LeaseOrFenceResult = LeaseResult | FenceResult;

export interface QueryResponse<Type extends LeaseOrFenceResult['type']> {
  readonly result: Extract<LeaseOrFenceResult, { type: Type }>;
  readonly revision: number;
  readonly term: number;
}

export async function runLeaseOrFenceQuery<Type extends LeaseOrFenceResult['type']>(
  type: Type,
  query: LeaseQuery | FenceQuery,
  { link, timeoutMs }: CallContext,
): Promise<QueryResponse<Type>> {
  const { result, revision, term } = await link.read({
    timeoutMs,
    level: 'linearizable',
    minRevision: 0,
    query,
  });
  if (hasType(result, type)) return { result, revision, term };
  throw new QuorateError('INTERNAL', `unexpected response to ${type}: ${result.type}`);
}
