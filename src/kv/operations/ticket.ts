import { keyText, textBytes } from '../tables/key-text.ts';
import type { Condition, WriteOperation } from '../contract/operation.ts';
import type { State } from '../state/state.ts';

/** Width of a ticket's number. The highest revision has 16 digits, and zero padding makes keys sort by revision. */
const DIGITS = 16;
const ABSENT: readonly Condition[] = [{ type: 'absent' }];

/**
 * For a ticket put, appends the next revision to the key; returns other operations unchanged. Execute the result before
 * anything else creates a revision.
 */
export function numbered(state: State, operation: WriteOperation): WriteOperation {
  if (operation.type !== 'put' || operation.ticket === undefined) return operation;
  const number = String(state.nextRevision).padStart(DIGITS, '0');
  return { ...operation, key: textBytes(keyText(operation.key) + number), conditions: ABSENT };
}
