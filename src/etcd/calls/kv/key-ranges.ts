/** Converts key ranges and records between etcd's representation and Quorate's. */
import type { Bytes, Compare, KeyRange, KvRecord } from '../../../kv/contract/operation-and-query-types.ts';
import { etcdError } from '../../contract/etcd-errors.ts';
import type { PartialMessage } from '../../protobuf/message.ts';
import type { KeyValue } from '../../schema/kv.ts';

/** Estimated memory overhead of one record or watch event, in addition to its key and value. */
export const RECORD_OVERHEAD_BYTES = 256;

const TO_THE_END: Bytes = new Uint8Array(0);

/**
 * Converts etcd's `key` and `range_end` to a key range. An empty `end` selects only `key`. An `end` of one
 * zero byte selects all keys from `key` on. Returns null if no key can lie in the range.
 */
export function toKeyRange(key: Bytes, end: Bytes): KeyRange | null {
  if (key.length === 0) throw etcdError('emptyKey');
  if (end.length === 0) return { start: key, end: null };
  return isReversedRange(key, end) ? null : { start: key, end: isOpenEnd(end) ? TO_THE_END : end };
}

/** Whether `end` is the end of a range and does not lie after `key`. */
export function isReversedRange(key: Bytes, end: Bytes): boolean {
  return end.length > 0 && !isOpenEnd(end) && Buffer.compare(end, key) <= 0;
}

function isOpenEnd(end: Bytes): boolean {
  return end.length === 1 && end[0] === 0;
}

/** Like `toKeyRange`, but returns an empty range instead of null. */
export function toKeyRangeOrEmpty(key: Bytes, end: Bytes): KeyRange {
  return toKeyRange(key, end) ?? { start: key, end: key };
}

/** Returns the comparison that the key was created at `revision`; with 0, that the key does not exist. */
export function createRevisionEquals(key: Bytes, revision: number): Compare {
  const target = toKeyRangeOrEmpty(key, new Uint8Array(0));
  // No record has a negative revision, and none has the highest one.
  const number = revision < 0 ? Number.MAX_SAFE_INTEGER : revision;
  return { target, operator: '=', operand: { type: 'createRevision', number } };
}

export function rangesOverlap(one: KeyRange, other: KeyRange): boolean {
  return (startsWithin(one, other) || startsWithin(other, one)) && !isEmpty(one) && !isEmpty(other);
}

function isEmpty({ start, end }: KeyRange): boolean {
  return end !== null && end.length > 0 && Buffer.compare(end, start) <= 0;
}

function startsWithin({ start }: KeyRange, { start: from, end }: KeyRange): boolean {
  const order = Buffer.compare(start, from);
  if (order <= 0 || end === null) return order === 0;
  return end.length === 0 || Buffer.compare(start, end) < 0;
}

export function toKeyValue({
  key,
  value,
  createRevision,
  modRevision,
  version,
  lease,
}: KvRecord): PartialMessage<KeyValue> {
  return { key, value, create_revision: createRevision, mod_revision: modRevision, version, lease };
}
