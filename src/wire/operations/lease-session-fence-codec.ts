/**
 * The binary format of operations on leases, sessions and fenced prefixes, after the header (operation-codec.ts).
 *
 *   leaseGrant      id (0: generate one), 8 bytes time to live in milliseconds (100 to 2^40)
 *   leaseRenew      2 bytes count, ids
 *   leaseRevoke     id
 *   leaseExpire     8 bytes term, 2 bytes count, ids
 *   sessionOpen     8 bytes time to live in milliseconds (100 to 2^40), 8 bytes secret (highest bit 0)
 *   sessionRenew    2 bytes count, ids
 *   sessionClose    id
 *   sessionExpire   8 bytes term, 2 bytes count, ids
 *   resolve         session id, 8 bytes sequence number
 *   fenceSet        the prefix to fence, the prefix of the lock's wait queue; neither may start with the other
 *   fenceRemove     the fenced prefix
 *
 * An id is a signed 8-byte integer. A prefix is a 2-byte length followed by its bytes.
 */
import type { Bytes, FenceOperation, LeaseOperation, SessionOperation } from '../../kv/contract/operation.ts';
import type { ByteReader } from '../bytes/byte-reader.ts';
import type { ByteWriter } from '../bytes/byte-writer.ts';
import { checkKey, refuse } from './decoded.ts';
import type { Decoded, OperationLimits } from './decoded.ts';

/** The operations whose encoding has neither flags nor conditions. */
export type BareOperation = LeaseOperation | SessionOperation | FenceOperation;

const TTL_MS_MIN = 100;
/** The longest time to live in milliseconds, about 34 years. With this limit every deadline is a safe integer. */
const TTL_MS_MAX = 2 ** 40;

export function writeBareOperation(writer: ByteWriter, operation: BareOperation): void {
  switch (operation.type) {
    case 'leaseGrant':
      writer.int64(operation.id);
      writer.uint53(operation.ttlMs);
      break;
    case 'sessionOpen':
      writer.uint53(operation.ttlMs);
      writer.int64(operation.secret ?? 0n);
      break;
    case 'leaseRenew':
    case 'sessionRenew':
      writeIds(writer, operation.ids);
      break;
    case 'leaseRevoke':
    case 'sessionClose':
      writer.int64(operation.id);
      break;
    case 'leaseExpire':
    case 'sessionExpire':
      writer.uint53(operation.term);
      writeIds(writer, operation.ids);
      break;
    case 'resolve':
      writer.int64(operation.session);
      writer.uint53(operation.sequence);
      break;
    case 'fenceSet':
      writer.key(operation.prefix);
      writer.key(operation.line);
      break;
    case 'fenceRemove':
      writer.key(operation.prefix);
      break;
  }
}

/** Decodes the body of a lease, session or fence operation. The caller must check that no bytes follow. */
export function decodeBareOperation(
  reader: ByteReader,
  type: BareOperation['type'],
  limits: OperationLimits,
): Decoded<BareOperation> {
  switch (type) {
    case 'leaseGrant': {
      const id = reader.int64();
      const ttlMs = reader.uint53();
      return checkTtl(ttlMs) ?? { ok: true, value: { type, id, ttlMs } };
    }
    case 'sessionOpen': {
      const ttlMs = reader.uint53();
      const secret = reader.int64();
      if (secret < 0n) return refuse('INVALID_ARGUMENT', 'the session secret must fit in 63 bits');
      const open = secret === 0n ? { type, ttlMs } : { type, ttlMs, secret };
      return checkTtl(ttlMs) ?? { ok: true, value: open };
    }
    case 'leaseRenew':
    case 'sessionRenew':
      return { ok: true, value: { type, ids: readIds(reader) } };
    case 'leaseRevoke':
    case 'sessionClose':
      return { ok: true, value: { type, id: reader.int64() } };
    case 'leaseExpire':
    case 'sessionExpire': {
      const term = reader.uint53();
      if (term < 0) return refuse('INVALID_ARGUMENT', 'the term must be less than 2^53');
      return { ok: true, value: { type, ids: readIds(reader), term } };
    }
    case 'resolve': {
      const session = reader.int64();
      const sequence = reader.uint53();
      if (sequence < 0) return refuse('INVALID_ARGUMENT', 'the sequence number must be less than 2^53');
      return { ok: true, value: { type, session, sequence } };
    }
    case 'fenceSet': {
      const prefix = reader.bytes16();
      const line = reader.bytes16();
      const flaw = checkKey(prefix, limits, false) ?? checkKey(line, limits, false);
      if (flaw !== null) return flaw;
      if (!beginAlike(prefix, line)) return { ok: true, value: { type, prefix, line } };
      return refuse(
        'INVALID_ARGUMENT',
        'the fenced prefix must not overlap the keys of its own lock or election',
      );
    }
    case 'fenceRemove': {
      const prefix = reader.bytes16();
      return checkKey(prefix, limits, false) ?? { ok: true, value: { type, prefix } };
    }
  }
}

function checkTtl(ttlMs: number): ReturnType<typeof refuse> | null {
  if (ttlMs >= TTL_MS_MIN && ttlMs <= TTL_MS_MAX) return null;
  return refuse('INVALID_ARGUMENT', `the time to live must be from ${TTL_MS_MIN} ms to 2^40 ms`);
}

/** Whether one of the two byte strings is a prefix of the other. */
function beginAlike(one: Bytes, other: Bytes): boolean {
  const length = Math.min(one.length, other.length);
  return one.subarray(0, length).every((byte, at) => byte === other[at]);
}

function writeIds(writer: ByteWriter, ids: readonly bigint[]): void {
  writer.length16(ids.length);
  for (const id of ids) writer.int64(id);
}

/** Reads a list of ids. Stops at the end of the input, so a forged length cannot cause a long loop. */
function readIds(reader: ByteReader): readonly bigint[] {
  const ids: bigint[] = [];
  const length = reader.uint16();
  while (ids.length < length && !reader.short) ids.push(reader.int64());
  return ids;
}
