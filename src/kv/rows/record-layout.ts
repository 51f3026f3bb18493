/**
 * The layout of a record in a row of 64 bytes, one cache line. Both current records and the old records that
 * history saves use this layout.
 *
 *   byte  0  createRevision   float64        byte 32  hash                        4 × int32
 *         8  modRevision      float64             48  offset of the value          uint32
 *        16  version          float64             52  length of the value          uint32
 *        24  lease            int64               56  number of its key's last event float64
 *
 * A record that expires has no lease. Its deadline takes the place of the lease, as a float64, and its
 * version is stored with a minus sign to say so.
 *
 * The row contains neither the key nor the value. The value is in a shared block (value-blocks.ts). The row
 * has the value's offset within that block, and the block's number is stored in a separate array.
 */
import { NO_LEASE } from '../../ops/records.ts';
import type { Bytes, KvRecord } from '../contract/operation-and-query-types.ts';
import { type Hash128, writeHash128 } from '../digest/murmur128.ts';
import type { BlockNumber, ValueBlocks, ValueReadMode } from './value-blocks.ts';

export const ROW_BYTES = 64;
export const CREATE_REVISION_OFFSET = 0;
export const MOD_REVISION_OFFSET = 8;
const VERSION_OFFSET = 16;
const LEASE_OFFSET = 24;
export const HASH_OFFSET = 32;
export const VALUE_START_OFFSET = 48;
export const VALUE_LENGTH_OFFSET = 52;
export const LAST_EVENT_OFFSET = 56;

/** Writes a record's revisions, version, lease or deadline, and hash. Leaves its other fields unchanged. */
export function writeRecord(fields: DataView, at: number, record: KvRecord, hash: Hash128): void {
  fields.setFloat64(at + CREATE_REVISION_OFFSET, record.createRevision, true);
  fields.setFloat64(at + MOD_REVISION_OFFSET, record.modRevision, true);
  const { version, lease, deadlineMs } = record;
  fields.setFloat64(at + VERSION_OFFSET, deadlineMs === undefined ? version : -version, true);
  if (deadlineMs === undefined) fields.setBigInt64(at + LEASE_OFFSET, lease, true);
  else fields.setFloat64(at + LEASE_OFFSET, deadlineMs, true);
  writeHash128(fields, at + HASH_OFFSET, hash);
}

export function readRecord(fields: DataView, at: number, key: Bytes, value: Bytes): KvRecord {
  const record = {
    key,
    value,
    createRevision: fields.getFloat64(at + CREATE_REVISION_OFFSET, true),
    modRevision: fields.getFloat64(at + MOD_REVISION_OFFSET, true),
    version: readVersion(fields, at),
    lease: readLease(fields, at),
  };
  return withDeadline(record, readDeadline(fields, at));
}

/** Adds the field only if there is a deadline. It names each field, which is twice as fast as a spread. */
export function withDeadline(record: KvRecord, deadlineMs: number | undefined): KvRecord {
  if (deadlineMs === undefined) return record;
  const { key, value, createRevision, modRevision, version, lease } = record;
  return { key, value, createRevision, modRevision, version, lease, deadlineMs };
}

export function readVersion(fields: DataView, at: number): number {
  return Math.abs(fields.getFloat64(at + VERSION_OFFSET, true));
}

export function readLease(fields: DataView, at: number): bigint {
  return hasDeadline(fields, at) ? NO_LEASE : fields.getBigInt64(at + LEASE_OFFSET, true);
}

export function readDeadline(fields: DataView, at: number): number | undefined {
  return hasDeadline(fields, at) ? fields.getFloat64(at + LEASE_OFFSET, true) : undefined;
}

function hasDeadline(fields: DataView, at: number): boolean {
  return fields.getFloat64(at + VERSION_OFFSET, true) < 0;
}

export function readValue(
  fields: DataView,
  at: number,
  values: ValueBlocks,
  block: BlockNumber,
  wanted: ValueReadMode = 'value',
): Bytes {
  const length = wanted === 'nothing' ? 0 : fields.getUint32(at + VALUE_LENGTH_OFFSET, true);
  if (wanted !== 'value') return values.zeroFilledValue(length);
  return values.read(block, fields.getUint32(at + VALUE_START_OFFSET, true), length);
}

/**
 * Moves a record's value from the block `from` to the newest value block, and returns that block's number.
 */
export function moveValue(
  fields: DataView,
  at: number,
  values: ValueBlocks,
  from: BlockNumber,
  value: Bytes = readValue(fields, at, values, from),
): BlockNumber {
  const { block, offset } = values.move(from, value);
  fields.setUint32(at + VALUE_START_OFFSET, offset, true);
  return block;
}

/**
 * Copies a record's 64-byte row. The lease, hash, value offset and value length are copied as int32, because
 * copying them as float64 could change bit patterns that look like NaN.
 */
export function copyRow(from: DataView, fromAt: number, to: DataView, toAt: number): void {
  to.setFloat64(toAt + CREATE_REVISION_OFFSET, from.getFloat64(fromAt + CREATE_REVISION_OFFSET, true), true);
  to.setFloat64(toAt + MOD_REVISION_OFFSET, from.getFloat64(fromAt + MOD_REVISION_OFFSET, true), true);
  to.setFloat64(toAt + VERSION_OFFSET, from.getFloat64(fromAt + VERSION_OFFSET, true), true);
  for (let byte = LEASE_OFFSET; byte < LAST_EVENT_OFFSET; byte += 4) {
    to.setInt32(toAt + byte, from.getInt32(fromAt + byte, true), true);
  }
  to.setFloat64(toAt + LAST_EVENT_OFFSET, from.getFloat64(fromAt + LAST_EVENT_OFFSET, true), true);
}
