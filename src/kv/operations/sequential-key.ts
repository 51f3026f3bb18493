import type { Condition, WriteOperation } from '../contract/operation-and-query-types.ts';
import type { KvState } from '../state/state.ts';
import { keyToLatin1, latin1ToBytes } from '../tables/key-text.ts';

/**
 * Number of digits of the revision that is appended to a sequential key (a waiter's key in a lock's queue).
 * The highest possible revision has 16 digits, and zero padding makes the keys sort by revision.
 */
const DIGITS = 16;
const ABSENT: readonly Condition[] = [{ type: 'absent' }];

/**
 * If the operation is a put with the `sequential` flag, returns a copy with the next revision appended to its
 * key. Returns other operations unchanged. The caller must execute the result before anything else creates a
 * revision.
 */
export function withSequentialSuffix(state: KvState, operation: WriteOperation): WriteOperation {
  if (operation.type !== 'put' || operation.sequential === undefined) return operation;
  const number = String(state.nextRevision).padStart(DIGITS, '0');
  return { ...operation, key: latin1ToBytes(keyToLatin1(operation.key) + number), conditions: ABSENT };
}
