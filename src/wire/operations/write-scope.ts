/**
 * The scope of a write: the keys and ranges that it changes or reads. Two writes of a client take effect in
 * call order if their scopes overlap (WRITE-5).
 *
 * Each lease has a range of its own, above all keys. A grant or revocation covers that range, and a put with
 * the lease one key in it. So such puts are ordered with the grant and the revocation, but not with each
 * other.
 */
import { partitionPoint } from '../../base/binary-search.ts';
import type { Operation, TxnStep } from '../../ops/index.ts';
import { type TouchedKeys, touchedKeysOf } from '../../ops/touched-keys.ts';
import { prefixRange } from '../keys/ranges.ts';
import { toLatin1 } from './txn-check.ts';

/** The keys [start, end), as Latin-1 text. */
export interface ScopePart {
  readonly start: string;
  readonly end: string;
  /** Set if `start` is known to be the only key. */
  readonly isKey?: boolean | undefined;
}

export interface WriteScope {
  /** Sorted, disjoint and not empty. */
  readonly parts: readonly ScopePart[];
  /** Whether the write deletes keys and stores none, so that it can free space in a full store. */
  readonly onlyDeletes: boolean;
  /** The lease that the write attaches a key to; the first, if there are several. */
  readonly lease?: bigint | undefined;
}

/** This character is no byte value, so it sorts after every key. */
const ABOVE_ALL_KEYS = '\u0100';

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
  const lease = addLeases(operation, parts);
  return { parts: union(parts), onlyDeletes: deletes && !stores, lease };
}

function toScopePart({ key, end: rangeEnd = null, isPrefix }: TouchedKeys): ScopePart {
  const end = isPrefix === true ? prefixRange(key).end : rangeEnd;
  const start = toLatin1(key);
  return end === null ? singleKey(start) : { start, end: toLatin1(end) || ABOVE_ALL_KEYS };
}

function singleKey(key: string): ScopePart {
  return { start: key, end: `${key}\0`, isKey: true };
}

/** Adds the parts for the leases that the step names. Returns the first lease that it attaches a key to. */
function addLeases(step: Operation | TxnStep, parts: ScopePart[]): bigint | undefined {
  if (step.type === 'txn') {
    const leases = [...step.do, ...step.otherwise].map((each) => addLeases(each, parts));
    return leases.find((lease) => lease !== undefined);
  }
  if (step.type === 'put' && typeof step.lease === 'bigint') {
    parts.push(singleKey(`${ABOVE_ALL_KEYS}${step.lease}/${toLatin1(step.key)}`));
    return step.lease;
  }
  if ((step.type === 'leaseGrant' || step.type === 'leaseRevoke') && step.id !== 0n) {
    const start = `${ABOVE_ALL_KEYS}${step.id}/`;
    parts.push({ start, end: start + ABOVE_ALL_KEYS });
  }
  return undefined;
}

/** Returns the same keys as sorted parts, of which no two overlap or touch. */
export function union(parts: readonly ScopePart[]): readonly ScopePart[] {
  if (parts.length === 1 && parts[0]?.isKey === true) return parts;
  const merged: ScopePart[] = [];
  for (const part of parts.toSorted((one, other) => (one.start < other.start ? -1 : 1))) {
    const last = merged.at(-1);
    if (last === undefined || last.end < part.start) {
      if (part.start < part.end) merged.push(part);
    } else if (last.end < part.end) {
      merged[merged.length - 1] = { start: last.start, end: part.end };
    }
  }
  return merged;
}

/** Returns those of the sorted, disjoint `parts` that have a key in common with `range`. */
export function overlapping<Part extends ScopePart>(parts: readonly Part[], range: ScopePart): Part[] {
  return parts.slice(
    partitionPoint(parts, ({ end }) => end <= range.start),
    partitionPoint(parts, ({ start }) => start < range.end),
  );
}
