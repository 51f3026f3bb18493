import type { Bytes, Operation, TxnStep } from '../../kv/contract/operation.ts';
import { touchesOf } from '../../ops/access.ts';

/**
 * Whether the operation may increase the amount of stored data: it writes a key, in any branch. A write that keeps
 * the size of a record, such as an increment, counts only if its key is missing. Operations on leases, sessions and
 * fenced prefixes do not count, because these are small and have their own limits.
 */
export function grows(operation: Operation | TxnStep, isThere: (key: Bytes) => boolean): boolean {
  return touchesOf(operation).some(
    (touch) => touch.does === 'write' && !(touch.keepsSize && isThere(touch.key)),
  );
}
