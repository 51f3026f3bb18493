/** Linearizable queries that are not about ranges of keys. */

import { hasType } from '../../base/has-type.ts';
import type {
  MetadataQuery,
  MetadataResult,
  QueryName,
} from '../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { CallContext } from '../contract/call-context.ts';

export interface QueryResponse<Type extends QueryName> {
  readonly result: Extract<MetadataResult, { type: Type }>;
  readonly revision: number;
  readonly term: number;
}

export async function runLeaseOrFenceQuery<Type extends QueryName>(
  { link, timeoutMs }: CallContext,
  query: MetadataQuery & { readonly type: Type },
): Promise<QueryResponse<Type>> {
  const { result, revision, term } = await link.read({
    timeoutMs,
    level: 'linearizable',
    minRevision: 0,
    query,
  });
  if (hasType<typeof result, Type>(result, query.type)) return { result, revision, term };
  throw new QuorateError('INTERNAL', `unexpected response to ${query.type}: ${result.type}`);
}
