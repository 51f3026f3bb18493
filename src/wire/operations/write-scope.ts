/**
 * The scope of a write: the keys and ranges that it changes or reads. Two writes of a client take effect in
 * call order if their scopes overlap (WRITE-5).
 *
 * Each lease has a range of its own, above all keys. A grant or revocation covers that range, and a put with
 * the lease one key in it. So such puts are ordered with the grant and the revocation, but not with each
 * other.
 */
import type { Operation, TxnStep } from '../../ops/index.ts';
import { type TouchedKeys, touchedKeysOf } from '../../ops/touched-keys.ts';
import { prefixRange } from '../keys/ranges.ts';
import { toLatin1 } from './txn-check.ts';

/** A key, or the range [start, end), as Latin-1 text. */
export type ScopePart = string | { readonly start: string; readonly end: string };

export interface WriteScope {
  /** May contain duplicates. */
  readonly parts: readonly ScopePart[];
  /** Whether the write deletes keys and stores none, so that it can free space in a full store. */
  readonly onlyDeletes: boolean;
}

/** This character is no byte value, so it sorts after every key. */
export const ABOVE_ALL_KEYS = '\u0100';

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

function toScopePart({ key, end: rangeEnd = null, isPrefix }: TouchedKeys): ScopePart {
  const end = isPrefix === true ? prefixRange(key).end : rangeEnd;
  return end === null ? toLatin1(key) : { start: toLatin1(key), end: toLatin1(end) || ABOVE_ALL_KEYS };
}

function addLeases(step: Operation | TxnStep, parts: ScopePart[]): void {
  if (step.type === 'txn') {
    for (const each of [...step.do, ...step.otherwise]) addLeases(each, parts);
  } else if ((step.type === 'leaseGrant' || step.type === 'leaseRevoke') && step.id !== 0n) {
    const start = `${ABOVE_ALL_KEYS}${step.id}/`;
    parts.push({ start, end: start + ABOVE_ALL_KEYS });
  } else if (step.type === 'put' && typeof step.lease === 'bigint') {
    parts.push(`${ABOVE_ALL_KEYS}${step.lease}/${toLatin1(step.key)}`);
  }
}

/** Whether the two parts have a key in common. */
export function overlaps(one: ScopePart, other: ScopePart): boolean {
  if (typeof other === 'string') return typeof one === 'string' ? one === other : overlaps(other, one);
  if (typeof one === 'string') return one >= other.start && one < other.end;
  return one.start < other.end && other.start < one.end;
}
