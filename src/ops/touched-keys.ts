/** Determines which keys a request reads and changes. */
import {
  isRead,
  isWrite,
  OPS,
  type Operation,
  type OperationOf,
  SPECS,
  type TxnStep,
  type WriteName,
  type WriteOperation,
} from './index.ts';
import type { Read } from './reads.ts';
import type { Bytes, KeyRange } from './records.ts';
import type { KeyAccess } from './spec.ts';

/**
 * An access that an operation declares, or a read of all keys under a prefix, such as the wait queue of a
 * lock.
 */
export type TouchedKeys =
  KeyAccess | { readonly does: 'read'; readonly key: Bytes; readonly end?: never; readonly isPrefix: true };

const WRITES: { readonly [N in WriteName]: { touches(request: OperationOf<N>): readonly KeyAccess[] } } = OPS;

/** Returns the accesses that the write's description declares. */
export function declaredKeyAccessesOf<N extends WriteName>(
  write: OperationOf<N> & { readonly type: N },
): readonly KeyAccess[] {
  return WRITES[write.type].touches(write);
}

/** Whether the keys that the write changes are known only once it has been executed. */
export function hasDynamicKeys(write: WriteOperation): boolean {
  return declaredKeyAccessesOf(write).some((access) => access.does === 'write' && access.hasDynamicKeys);
}

/** Returns everything that the request may read or change. Both branches of a transaction count. */
export function touchedKeysOf(step: Operation | TxnStep): readonly TouchedKeys[] {
  if (isRead(step)) return keysTouchedByRead(step);
  if (isWrite(step)) return keysTouchedByWrite(step);
  if (step.type !== 'txn') return SPECS[step.type].uses?.(step) ?? [];
  const touched = step.when.map(({ target }) => toReadAccess(target));
  // `flatMap` would take several times as long.
  for (const each of [...step.do, ...step.otherwise]) {
    for (const keys of touchedKeysOf(each)) touched.push(keys);
  }
  return touched;
}

function keysTouchedByWrite(write: WriteOperation): readonly TouchedKeys[] {
  const declared = declaredKeyAccessesOf(write);
  const touches: TouchedKeys[] = [...declared];
  if (returnsRecords(write)) touches.push(...declared.map((access) => toReadAccess(touchedRangeOf(access))));
  if (write.fence !== undefined) touches.push({ does: 'read', key: write.fence.waitQueue, isPrefix: true });
  return touches;
}

/**
 * Whether the response may contain stored records. A write with conditions counts: a CONFLICT has the current
 * record.
 */
function returnsRecords(write: WriteOperation): boolean {
  if ('returnPrevious' in write && write.returnPrevious) return true;
  return 'conditions' in write && write.conditions.length > 0;
}

function keysTouchedByRead(read: Read): readonly TouchedKeys[] {
  const present = read.type === 'historical' ? read.read : read;
  return present.type === 'get'
    ? present.keys.map((key) => ({ does: 'read', key }))
    : [toReadAccess(present.range)];
}

function toReadAccess({ start, end }: KeyRange): TouchedKeys {
  return { does: 'read', key: start, end };
}

/** Returns the key or range of an access. It ignores `isPrefix`. */
export function touchedRangeOf({ key, end = null }: TouchedKeys): KeyRange {
  return { start: key, end };
}
