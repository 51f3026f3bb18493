/**
 * The scope of a write: the keys, ranges and leases that it names. Two writes of a client take effect in call
 * order if their scopes overlap (WRITE-5).
 */
import type { TextRange } from '../../kv/tables/key-text.ts';
import type { Operation, TxnStep } from '../../ops/index.ts';
import { type TouchedKeys, touchedKeysOf } from '../../ops/touched-keys.ts';
import { prefixRange } from '../keys/ranges.ts';
import { isInRange, toLatin1, toLatin1Range } from './txn-check.ts';

/** A key as Latin-1 text, a lease ID, or a range of keys. */
export type ScopePart = string | bigint | TextRange;

export interface WriteScope {
  /** May contain duplicates. */
  readonly parts: readonly ScopePart[];
  /** Whether the write deletes keys and stores none, so that it can free space in a full store. */
  readonly onlyDeletes: boolean;
}

export function writeScopeOf(operation: Operation): WriteScope {
  const parts: ScopePart[] = [];
  let deletes = operation.type === 'leaseRevoke';
  let stores = false;
  for (const touched of touchedKeysOf(operation)) {
    // Skip the lock's wait queue, which a fenced write reads: the write need not follow pending lock calls.
    if (touched.does === 'read' && touched.isPrefix === true) continue;
    parts.push(toScopePart(touched));
    deletes ||= touched.does === 'delete';
    stores ||= touched.does === 'write';
  }
  addLeases(operation, parts);
  return { parts, onlyDeletes: deletes && !stores };
}

function toScopePart({ key, end = null, isPrefix }: TouchedKeys): ScopePart {
  if (isPrefix === true) return toLatin1Range(prefixRange(key));
  return end === null ? toLatin1(key) : toLatin1Range({ start: key, end });
}

function addLeases(step: Operation | TxnStep, parts: ScopePart[]): void {
  if (step.type === 'txn') for (const each of [...step.do, ...step.otherwise]) addLeases(each, parts);
  const isOnLease = step.type === 'leaseGrant' || step.type === 'leaseRevoke';
  const lease = isOnLease ? step.id : step.type === 'put' ? step.lease : undefined;
  if (typeof lease === 'bigint' && lease !== 0n) parts.push(lease);
}

/** Whether the two parts have a key or a lease in common. */
export function overlaps(one: ScopePart, other: ScopePart): boolean {
  if (typeof other !== 'object') return typeof one === 'object' ? overlaps(other, one) : one === other;
  if (typeof one !== 'object') return typeof one === 'string' && isInRange(one, other);
  return isInRange(one.start, other) || isInRange(other.start, one);
}
