/** The notation for operations on leases and their keys; notation.ts describes the grammar. */
import type {
  LeaseOperation,
  OperationResponse,
  PutOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Words } from './words.ts';

export const LEASE_VERBS: readonly string[] = ['grant', 'renew', 'revoke', 'expire'];

/** Each entry of a drawn log takes a millisecond. */
const TTL_MS = 1;

export function leaseWanted(words: Words): Pick<PutOperation, 'lease'> {
  if (words.takeIf('keep')) return { lease: 'keep' };
  return words.takeIf('on') ? { lease: BigInt(words.take()) } : {};
}

export function leaseStep(verb: string, words: Words): LeaseOperation {
  const id = BigInt(words.take());
  switch (verb) {
    case 'grant':
      return { type: 'leaseGrant', id, ttlMs: TTL_MS };
    case 'renew':
      return { type: 'leaseRenew', ids: [id] };
    case 'revoke':
      return { type: 'leaseRevoke', id };
    default:
      return { type: 'leaseExpire', ids: [id], term: 1 };
  }
}

export function leaseResponse(
  operation: Exclude<LeaseOperation, { type: 'leaseExpire' }>,
  words: Words,
  revision: number,
): OperationResponse {
  const { type } = operation;
  if (type === 'leaseGrant') return { type, revision, lease: operation.id, ttlMs: TTL_MS };
  if (type === 'leaseRevoke') return { type, revision, deleted: words.number() };
  const isGone = words.takeIf('gone');
  if (!isGone) words.skip('lives');
  return { type, revision, ttlsMs: [isGone ? 0 : TTL_MS] };
}
