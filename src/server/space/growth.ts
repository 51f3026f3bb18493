import type { Bytes, Operation, TxnStep } from '../../kv/contract/operation.ts';

/**
 * Whether the operation may increase the amount of stored data: a put, an increment of a missing key, or a transaction
 * with one of them in any branch. Operations on leases, sessions and fenced prefixes do not count, because these are
 * small and have their own limits.
 */
export function grows(operation: Operation | TxnStep, isThere: (key: Bytes) => boolean): boolean {
  switch (operation.type) {
    case 'put':
      return true;
    case 'increment':
      return !isThere(operation.key);
    case 'txn':
      return [...operation.do, ...operation.otherwise].some((step) => grows(step, isThere));
    case 'delete':
    case 'compact':
    case 'leaseGrant':
    case 'leaseRenew':
    case 'leaseRevoke':
    case 'leaseExpire':
    case 'fenceSet':
    case 'fenceRemove':
    case 'sessionOpen':
    case 'sessionRenew':
    case 'sessionClose':
    case 'sessionExpire':
    case 'resolve':
    case 'get':
    case 'scan':
    case 'past':
      return false;
  }
}
