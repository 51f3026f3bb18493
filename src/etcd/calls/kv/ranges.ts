/** Converts key ranges and records between etcd's representation and Quorate's. */
import type { Bytes, KeyRange, KvRecord } from '../../../kv/contract/operation.ts';
import type { Draft } from '../../protobuf/message.ts';
import type { KeyValue } from '../../schema/kv.ts';
import { etcdError } from '../../contract/status.ts';

/** Estimated memory overhead of one record or watch event, in addition to its key and value. */
export const RECORD_BYTES = 256;

const TO_THE_END: Bytes = new Uint8Array(0);

/**
 * Converts etcd's `key` and `range_end` to a key range. An empty `end` selects only `key`. An `end` of one zero byte
 * selects all keys from `key` on. Returns null if the range is empty.
 */
export function rangeOf(key: Bytes, end: Bytes): KeyRange | null {
  if (key.length === 0) throw etcdError('emptyKey');
  if (end.length === 0) return { start: key, end: null };
  if (end.length === 1 && end[0] === 0) return { start: key, end: TO_THE_END };
  return Buffer.compare(end, key) > 0 ? { start: key, end } : null;
}

/** Like `rangeOf`, but returns an empty range instead of null. */
export function rangeOrNothing(key: Bytes, end: Bytes): KeyRange {
  return rangeOf(key, end) ?? { start: key, end: key };
}

export function overlap(one: KeyRange, other: KeyRange): boolean {
  return startsWithin(one, other) || startsWithin(other, one);
}

function startsWithin({ start }: KeyRange, { start: from, end }: KeyRange): boolean {
  const order = Buffer.compare(start, from);
  if (order <= 0 || end === null) return order === 0;
  return end.length === 0 || Buffer.compare(start, end) < 0;
}

export function keyValue({
  key,
  value,
  createRevision,
  modRevision,
  version,
  lease,
}: KvRecord): Draft<KeyValue> {
  return { key, value, create_revision: createRevision, mod_revision: modRevision, version, lease };
}
