/** Estimates the memory of a waiting query. */
import type { AnyQuery, Compare, KeyRange, ReadStep } from '../../kv/contract/operation.ts';
import { isLeaseQuery } from '../../kv/contract/query-kinds.ts';

/**
 * The estimated memory overhead of one key, condition or transaction step in a query, excluding its key and value
 * bytes.
 */
const ITEM_BYTES = 128;

export function queryBytes(query: AnyQuery): number {
  if (isLeaseQuery(query)) return ITEM_BYTES;
  switch (query.type) {
    case 'sessionList':
      return ITEM_BYTES;
    case 'fenceVerify':
      return ITEM_BYTES + query.line.length;
    case 'fenceList':
      return ITEM_BYTES + (query.after?.length ?? 0);
    case 'get':
    case 'scan':
    case 'past':
    case 'txn':
      return stepBytes(query);
  }
}

function stepBytes(step: ReadStep): number {
  if (step.type === 'past') return stepBytes(step.read);
  if (step.type === 'scan') return ITEM_BYTES + rangeBytes(step.range);
  if (step.type === 'get') return sum(step.keys, ({ length }) => ITEM_BYTES + length);
  return ITEM_BYTES + sum(step.when, compareBytes) + sum([...step.do, ...step.otherwise], stepBytes);
}

function compareBytes({ target, operand }: Compare): number {
  return ITEM_BYTES + rangeBytes(target) + (operand.type === 'value' ? ITEM_BYTES + operand.value.length : 0);
}

function rangeBytes({ start, end }: KeyRange): number {
  return start.length + (end?.length ?? 0);
}

function sum<T>(items: readonly T[], bytesOf: (item: T) => number): number {
  let bytes = 0;
  for (const item of items) bytes += bytesOf(item);
  return bytes;
}
