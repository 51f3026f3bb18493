/**
 * Prefixes an encoded operation with the client's acknowledgement of earlier responses in its session. The
 * prefix is part of the operation's bytes, so it reaches every node's log unchanged. Requests without a
 * session omit it.
 *
 *   offset 0   1 byte: always 2. A plain operation (operation-codec.ts) begins with 1.
 *          1   2 bytes: the request's sequence number minus the last acknowledged one; 1 to 65,535
 *          3   the operation
 *
 * An operation without this prefix acknowledges nothing. A session stores at most 1,024 responses, so 2 bytes
 * are enough.
 */
import type { Operation } from '../../kv/contract/operation-and-query-types.ts';
import { allocateUnsafe } from '../bytes/allocate.ts';
import { ByteReader } from '../bytes/byte-reader.ts';
import { invalidArgumentError } from '../errors.ts';
import { type DecodeOutcome, decodeFailure, type OperationLimits } from './decode-result.ts';
import { ACKNOWLEDGED_FORMAT as FORMAT, ACKNOWLEDGEMENT_BYTES as HEADER_BYTES } from './header.ts';
import { readOperation } from './operation-codec.ts';

const MAX_ACK_DISTANCE = 0xffff;

/**
 * Prefixes an encoded operation with an acknowledgement. `ackDistance` is the request's sequence number minus
 * the sequence number up to which the client has received all responses.
 */
export function prependSessionAck(ackDistance: number, operation: Uint8Array): Uint8Array {
  if (!Number.isInteger(ackDistance) || ackDistance < 1 || ackDistance > MAX_ACK_DISTANCE) {
    throw invalidArgumentError(
      `acknowledged sequence offset must be from 1 to ${MAX_ACK_DISTANCE}, not ${ackDistance}`,
    );
  }
  const bytes = allocateUnsafe(HEADER_BYTES + operation.length);
  bytes[0] = FORMAT;
  bytes[1] = ackDistance >>> 8;
  bytes[2] = ackDistance;
  bytes.set(operation, HEADER_BYTES);
  return bytes;
}

export interface OperationWithAck {
  /**
   * The request's sequence number minus the last acknowledged sequence number; null if nothing is
   * acknowledged.
   */
  readonly ackDistance: number | null;
  readonly operation: Operation;
}

/**
 * Decodes the operation in the range [from, end) of `bytes`, with its optional acknowledgement prefix. Keys
 * and values in the result are views of `bytes`.
 */
export function decodeOperationWithAck(
  bytes: Uint8Array,
  limits: OperationLimits,
  from = 0,
  end: number = bytes.length,
): DecodeOutcome<OperationWithAck> {
  if (bytes[from] !== FORMAT || from === end) {
    return withAckDistance(null, readOperation(new ByteReader(bytes, from, end), limits));
  }
  if (from + HEADER_BYTES > end) return decodeFailure('INVALID_ARGUMENT', 'an acknowledgement is truncated');
  const ackDistance = 256 * (bytes[from + 1] ?? 0) + (bytes[from + 2] ?? 0);
  if (ackDistance === 0) {
    return decodeFailure('INVALID_ARGUMENT', 'a request cannot acknowledge its own response');
  }
  return withAckDistance(ackDistance, readOperation(new ByteReader(bytes, from + HEADER_BYTES, end), limits));
}

function withAckDistance(
  ackDistance: number | null,
  decoded: DecodeOutcome<Operation>,
): DecodeOutcome<OperationWithAck> {
  return decoded.ok ? { ok: true, value: { ackDistance, operation: decoded.value } } : decoded;
}
