/**
 * Prefixes an encoded operation with the client's acknowledgement of earlier replies in its session. The prefix is part
 * of the operation's bytes, so it reaches every node's log unchanged. Requests without a session omit it.
 *
 *   offset 0   1 byte: always 2. A plain operation (operation-codec.ts) begins with 1.
 *          1   2 bytes: the request's sequence number minus the last acknowledged one; 1 to 65,535
 *          3   the operation
 *
 * An operation without this prefix acknowledges nothing. A session stores at most 1,024 replies, so 2 bytes are enough.
 */
import type { Operation } from '../../kv/contract/operation.ts';
import { allocate } from '../bytes/allocate.ts';
import { ByteReader } from '../bytes/byte-reader.ts';
import type { Decoded, OperationLimits } from './decoded.ts';
import { refuse } from './decoded.ts';
import { QuorateError } from '../errors.ts';
import { ACKNOWLEDGED_FORMAT as FORMAT, ACKNOWLEDGEMENT_BYTES as HEADER_BYTES } from './header.ts';
import { readOperation } from './operation-codec.ts';

const BACK_MAX = 0xffff;

/**
 * Prefixes an encoded operation with an acknowledgement. `back` is the request's sequence number minus the sequence
 * number up to which the client has received all replies.
 */
export function withAcknowledgement(back: number, operation: Uint8Array): Uint8Array {
  if (!Number.isInteger(back) || back < 1 || back > BACK_MAX) {
    throw new QuorateError('INVALID_ARGUMENT', `${back} sequences back; 1 to ${BACK_MAX} can be said`);
  }
  const bytes = allocate(HEADER_BYTES + operation.length);
  bytes[0] = FORMAT;
  bytes[1] = back >>> 8;
  bytes[2] = back;
  bytes.set(operation, HEADER_BYTES);
  return bytes;
}

export interface AcknowledgedOperation {
  /** The request's sequence number minus the last acknowledged sequence number; null if nothing is acknowledged. */
  readonly back: number | null;
  readonly operation: Operation;
}

/**
 * Decodes the operation in the range [from, end) of `bytes`, with its optional acknowledgement prefix. Keys and values
 * in the result are views of `bytes`.
 */
export function decodeAcknowledged(
  bytes: Uint8Array,
  limits: OperationLimits,
  from = 0,
  end: number = bytes.length,
): Decoded<AcknowledgedOperation> {
  if (bytes[from] !== FORMAT || from === end)
    return withBack(null, readOperation(new ByteReader(bytes, from, end), limits));
  if (from + HEADER_BYTES > end) return refuse('INVALID_ARGUMENT', 'an acknowledgement is cut short');
  const back = 256 * (bytes[from + 1] ?? 0) + (bytes[from + 2] ?? 0);
  if (back === 0) return refuse('INVALID_ARGUMENT', 'a request cannot acknowledge its own reply');
  return withBack(back, readOperation(new ByteReader(bytes, from + HEADER_BYTES, end), limits));
}

function withBack(back: number | null, decoded: Decoded<Operation>): Decoded<AcknowledgedOperation> {
  return decoded.ok ? { ok: true, value: { back, operation: decoded.value } } : decoded;
}
