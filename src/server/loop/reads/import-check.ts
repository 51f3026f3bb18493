/** Keeps clients from reading an unfinished import. */
import type { AnyQuery } from '../../../kv/contract/operation-and-query-types.ts';
import type { ImportProgress } from '../../../kv/contract/state-row.ts';
import { IMPORTING_MESSAGE } from '../../../wire/messages/failure-to-error.ts';
import type { RequestRejection } from '../../access/authorization/rejections.ts';

/**
 * A read of no keys is allowed: requests about members, status and access use one to catch up with the
 * leader.
 */
export function checkImportForQuery(query: AnyQuery, last: ImportProgress | null): RequestRejection | null {
  const readsData = query.type !== 'get' || query.keys.length > 0;
  return readsData && last?.phase === 'running' ? { code: 'IMPORTING', message: IMPORTING_MESSAGE } : null;
}
