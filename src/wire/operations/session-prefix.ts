/**
 * The prefix with which a request in a session refers to earlier requests of that session. It is part of the
 * operation's bytes, so it reaches every node's log unchanged. Each reference is a *distance*: the request's
 * own sequence number minus the other one, from 1 to 65,535. Both parts of the prefix are optional:
 *
 *   acknowledgement   1 byte: always 2. A plain operation (operation-codec.ts) begins with 1.
 *                     2 bytes: the distance of the last response that the client acknowledges
 *   order             1 byte: always 3
 *                     2 bytes: the number of predecessors; 2 bytes: the number of canceled writes
 *                     2 bytes each: their distances, in that order
 */
import type { Operation } from '../../kv/contract/operation-and-query-types.ts';
import type { RequestOrder } from '../../kv/contract/request.ts';
import { ByteReader } from '../bytes/byte-reader.ts';
import { ByteWriter } from '../bytes/byte-writer.ts';
import { invalidArgumentError } from '../errors.ts';
import { type DecodeOutcome, decodeFailure, type OperationLimits } from './decode-result.ts';
import { headerOffset, readUint16 } from './header.ts';
import {
  ACKNOWLEDGEMENT_BYTES,
  ACKNOWLEDGEMENT_FORMAT,
  ORDER_FORMAT,
  ORDER_HEADER_BYTES,
} from './header-layout.ts';
import { readOperation } from './operation-codec.ts';

export type { RequestOrder };

const MAX_DISTANCE = 0xffff;
/** The most predecessors and canceled writes together: as many as a session stores (kv/cost/limits.ts). */
export const MAX_ORDERED_WRITES = 1_024;

export interface SessionPrefix {
  /** Null if nothing is acknowledged. */
  readonly ackDistance: number | null;
  readonly order?: RequestOrder | undefined;
}

export interface PrefixedOperation extends SessionPrefix {
  readonly operation: Operation;
}

export function prependSessionPrefix(
  { ackDistance, order }: SessionPrefix,
  operation: Uint8Array,
): Uint8Array {
  if (ackDistance === null && order === undefined) return operation;
  const distances = order?.predecessors.concat(order.canceled) ?? [];
  const writer = new ByteWriter(
    ACKNOWLEDGEMENT_BYTES + ORDER_HEADER_BYTES + 2 * distances.length + operation.length,
  );
  if (ackDistance !== null) {
    writer.byte(ACKNOWLEDGEMENT_FORMAT);
    writeDistance(writer, ackDistance);
  }
  if (order !== undefined) {
    writer.byte(ORDER_FORMAT);
    writer.length16(order.predecessors.length);
    writer.length16(order.canceled.length);
    for (const distance of distances) writeDistance(writer, distance);
  }
  writer.append(operation);
  return writer.bytes;
}

function writeDistance(writer: ByteWriter, distance: number): void {
  if (!Number.isInteger(distance) || distance < 1 || distance > MAX_DISTANCE) {
    throw invalidArgumentError(`a sequence distance must be from 1 to ${MAX_DISTANCE}, not ${distance}`);
  }
  writer.length16(distance);
}

/**
 * Decodes the operation in the range [from, end) of `bytes`, with its optional prefix. Keys and values in the
 * result are views of `bytes`.
 */
export function decodePrefixedOperation(
  bytes: Uint8Array,
  limits: OperationLimits,
  from = 0,
  end: number = bytes.length,
): DecodeOutcome<PrefixedOperation> {
  const operationAt = headerOffset(bytes, from);
  if (operationAt > end) return decodeFailure('INVALID_ARGUMENT', 'the session prefix is truncated');
  const ackDistance = bytes[from] === ACKNOWLEDGEMENT_FORMAT ? readUint16(bytes, from + 1) : null;
  const order = peekOrder(bytes, from);
  if (ackDistance === 0 || order?.predecessors.includes(0) || order?.canceled.includes(0)) {
    return decodeFailure('INVALID_ARGUMENT', 'a request cannot acknowledge, follow or cancel itself');
  }
  if (order !== undefined && order.predecessors.length + order.canceled.length > MAX_ORDERED_WRITES) {
    return decodeFailure(
      'INVALID_ARGUMENT',
      `a write can follow and cancel at most ${MAX_ORDERED_WRITES} others`,
    );
  }
  const decoded = readOperation(new ByteReader(bytes, operationAt, end), limits);
  return decoded.ok ? { ok: true, value: { ackDistance, order, operation: decoded.value } } : decoded;
}

/** Returns the order in the prefix at `from`, which must not be truncated. */
export function peekOrder(bytes: Uint8Array, from = 0): RequestOrder | undefined {
  const orderAt = bytes[from] === ACKNOWLEDGEMENT_FORMAT ? from + ACKNOWLEDGEMENT_BYTES : from;
  if (bytes[orderAt] !== ORDER_FORMAT) return undefined;
  const end = headerOffset(bytes, from);
  const predecessors: number[] = [];
  const canceled: number[] = [];
  const predecessorCount = readUint16(bytes, orderAt + 1);
  for (let at = orderAt + ORDER_HEADER_BYTES; at < end; at += 2) {
    const list = predecessors.length < predecessorCount ? predecessors : canceled;
    list.push(readUint16(bytes, at));
  }
  return { predecessors, canceled };
}
