/** Linearizable queries that are not about ranges of keys. */
import type { FenceQuery, FenceResult, LeaseQuery, LeaseResult } from '../../kv/contract/operation.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Call } from '../contract/call.ts';
import { hasType } from './kv/has-type.ts';

type Result = LeaseResult | FenceResult;

export interface Answer<Type extends Result['type']> {
  readonly result: Extract<Result, { type: Type }>;
  readonly revision: number;
  readonly term: number;
}

export async function ask<Type extends Result['type']>(
  type: Type,
  query: LeaseQuery | FenceQuery,
  { link, timeoutMs }: Call,
): Promise<Answer<Type>> {
  const { result, revision, term } = await link.read({
    timeoutMs,
    level: 'linearizable',
    minRevision: 0,
    query,
  });
  if (hasType(result, type)) return { result, revision, term };
  throw new QuorateError('INTERNAL', `${type} was answered with ${result.type}`);
}
