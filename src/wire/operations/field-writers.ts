/**
 * Encodes the fields of an operation, by their types (ops/spec.ts). Numbers are big-endian.
 *
 *   key, fencedPrefix     2 bytes length, and the bytes. From 65,535 bytes on: ff ff, and a value
 *   queue, note           like a key
 *   bool                  1 byte: 0 or 1
 *   jobEnds               2 bytes count. For each: a note, 1 byte position in `JOB_OUTCOMES`, a number and a note
 *   value                 4 bytes length, and the bytes
 *   valueOrKeep           a value. With flag 64 it is empty, and the stored value is kept
 *   target                a key. With flag 2 it begins a range, and the end of the range follows
 *   numbers               8 bytes; signed if they are bigints
 *   ids, renewedIds       2 bytes count, and 8 bytes for each
 *   keys, records, leases 2 bytes count, and the items. Each item has its fields in the order of its type
 *   lease                 with flag 4: the id, which is not 0. Flag 8 keeps the lease
 *   keyTtlMs(OrKeep)      with flag 128: 8 bytes milliseconds. 0 keeps the deadline
 *   fence                 with flag 32: the lock's key prefix, encoded like a key, and 8 bytes fencing token
 *   returnPrevious        flag 1
 *   sequential, shared    flag 16
 *   conditions            in the header
 *   compares, steps       see txn-codec.ts
 */
import { type FieldTypes, type Operation, SPECS } from '../../ops/index.ts';
import { JOB_OUTCOMES, type OptionalFieldType } from '../../ops/spec.ts';
import type { ByteWriter } from '../bytes/byte-writer.ts';
import {
  FLAG_FENCE,
  FLAG_KEEP_LEASE,
  FLAG_KEEP_VALUE,
  FLAG_LEASE,
  FLAG_PREVIOUS,
  FLAG_RANGE,
  FLAG_SEQUENTIAL,
  FLAG_SHARED,
  FLAG_TTL,
} from './header-layout.ts';
import { type OperationEncoder, writeCompare, writeRange, writeStep } from './txn-codec.ts';

/** Writes a field, and returns the flags that it sets in the header, if any. */
type FieldWriter<T> = (to: ByteWriter, value: T, encode: OperationEncoder) => number | void;

const key: FieldWriter<Uint8Array> = (to, bytes) => to.key(bytes);
const count: FieldWriter<number> = (to, number) => to.uint53(number);
const int64: FieldWriter<bigint | undefined> = (to, number = 0n) => to.int64(number);

const keyTtlMs: FieldWriter<number | 'keep' | undefined> = (to, ttlMs) => {
  if (ttlMs === undefined) return 0;
  to.uint53(ttlMs === 'keep' ? 0 : ttlMs);
  return FLAG_TTL;
};

function listWriter<T>(writeItem: FieldWriter<T>): FieldWriter<readonly T[]> {
  return (to, items, encode) => {
    to.length16(items.length);
    for (const item of items) writeItem(to, item, encode);
  };
}

type FieldValue<T extends keyof FieldTypes> =
  FieldTypes[T] | (T extends OptionalFieldType ? undefined : never);

const WRITERS: { readonly [T in keyof FieldTypes]: FieldWriter<FieldValue<T>> } = {
  key,
  fencedPrefix: key,
  value: (to, value) => to.value(value),
  valueOrKeep: (to, value) => {
    to.value(value === 'keep' ? new Uint8Array(0) : value);
    return value === 'keep' ? FLAG_KEEP_VALUE : 0;
  },
  target: (to, target) => {
    writeRange(to, target);
    return target.end === null ? 0 : FLAG_RANGE;
  },
  count,
  revision: count,
  ttlMs: count,
  keyTtlMs,
  keyTtlMsOrKeep: keyTtlMs,
  sessionTtlMs: count,
  int64,
  secret: int64,
  ids: listWriter(int64),
  renewedIds: listWriter(int64),
  keys: listWriter(key),
  records: listWriter((to, record) => {
    to.key(record.key);
    to.value(record.value);
    to.uint53(record.createRevision);
    to.uint53(record.modRevision);
    to.uint53(record.version);
    to.int64(record.lease);
  }),
  leases: listWriter((to, { id, ttlMs }) => {
    to.int64(id);
    to.uint53(ttlMs);
  }),
  bool: (to, isSet) => to.byte(isSet ? 1 : 0),
  queue: key,
  note: key,
  delayMs: count,
  jobEnds: listWriter((to, { job, outcome, delayMs, failure }) => {
    to.key(job);
    to.byte(JOB_OUTCOMES.indexOf(outcome));
    to.uint53(delayMs);
    to.key(failure);
  }),
  lease: (to, lease = 0n) => {
    if (lease === 'keep') return FLAG_KEEP_LEASE;
    if (lease === 0n) return 0;
    to.int64(lease);
    return FLAG_LEASE;
  },
  fence: (to, fence) => {
    if (fence === undefined) return 0;
    to.key(fence.waitQueue);
    to.uint53(fence.token);
    return FLAG_FENCE;
  },
  returnPrevious: (_, isSet) => (isSet ? FLAG_PREVIOUS : 0),
  sequential: (_, isSet) => (isSet ? FLAG_SEQUENTIAL : 0),
  shared: (_, isSet) => (isSet ? FLAG_SHARED : 0),
  conditions: () => 0,
  compares: listWriter(writeCompare),
  steps: listWriter(writeStep),
};

/** Writes everything that follows the conditions, and returns the flags for the header. */
export function writeFields(to: ByteWriter, operation: Operation, encode: OperationEncoder): number {
  let flags = 0;
  const { request } = SPECS[operation.type];
  for (const name in request) {
    const type = request[name];
    if (type !== undefined) flags |= writeField(to, type, Reflect.get(operation, name), encode) ?? 0;
  }
  return flags;
}

function writeField<T extends keyof FieldTypes>(
  to: ByteWriter,
  type: T,
  value: FieldValue<T>,
  encode: OperationEncoder,
): number | void {
  return WRITERS[type](to, value, encode);
}
