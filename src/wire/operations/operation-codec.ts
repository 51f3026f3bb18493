/**
 * The binary format of an operation. The client encodes an operation once, and every node's log stores the
 * same bytes. Operations have their own format instead of MessagePack, because they are the most frequently
 * encoded data.
 *
 *   offset 0   format version    1 byte, now 1
 *          1   tag               1 byte, from the operation's description in src/ops
 *          2   flags             1 byte, set by the fields (header-layout.ts)
 *          3   conditions        1 byte: how many follow
 *          4   each condition    1 byte type, 8 bytes number (0 for absent and present)
 *              then              the other fields, in the order of the description (field-writers.ts)
 *
 * A plain put, which has neither flags nor conditions, is the most frequent operation and takes a shortcut in
 * both directions. Decoded keys and values are views of the input.
 */
import { checkRequest } from '../../ops/checks.ts';
import { OPS, type Operation, type PutOperation } from '../../ops/index.ts';
import { ByteReader } from '../bytes/byte-reader.ts';
import { ByteWriter } from '../bytes/byte-writer.ts';
import { isBytes } from '../bytes/is-bytes.ts';
import { invalidArgumentError } from '../errors.ts';
import { decodeConditions, MAX_CONDITIONS, writeCondition } from './condition-codec.ts';
import type { DecodeOutcome, OperationLimits } from './decode-result.ts';
import { checkKeyLength, checkValueSize, decodeFailure } from './decode-result.ts';
import { INVALID_FLAGS, readFields } from './field-readers.ts';
import { writeFields } from './field-writers.ts';
import { operationTypeFromTag } from './header.ts';
import { FLAGS_OFFSET, HEADER_BYTES, OPERATION_FORMAT } from './header-layout.ts';
import { decodeTxn } from './txn-codec.ts';
import { TxnDecodeBudget } from './txn-decode-budget.ts';

/** The length prefixes of a key and a value. */
const PUT_LENGTHS_BYTES = 6;
/**
 * The initial space for an operation apart from its keys and values. The buffer grows if that is too little.
 */
const INITIAL_BUFFER_BYTES = 64;
const WRONG_LENGTH_MESSAGE = 'the operation is truncated or has trailing bytes';

/**
 * Encodes an operation. It does not check the configured size limits; the receiving node does. It throws only
 * if the format cannot represent the operation, with TOO_MANY_OPERATIONS or INVALID_ARGUMENT.
 */
export function encodeOperation(operation: Operation): Uint8Array {
  if (operation.type === 'put' && isPlainPut(operation)) {
    const { key, value } = operation;
    const writer = new ByteWriter(HEADER_BYTES + PUT_LENGTHS_BYTES + key.length + value.length);
    writeHeader(writer, operation, 0);
    writer.key(key);
    writer.value(value);
    return writer.bytes;
  }
  let expectedBytes = INITIAL_BUFFER_BYTES;
  for (const field of Object.values(operation)) if (isBytes(field)) expectedBytes += field.length;
  const writer = new ByteWriter(expectedBytes);
  writeOperation(writer, operation);
  return writer.bytes;
}

function writeOperation(writer: ByteWriter, operation: Operation): void {
  const conditions = 'conditions' in operation ? operation.conditions : [];
  if (conditions.length > MAX_CONDITIONS) {
    throw invalidArgumentError(`a write can have at most ${MAX_CONDITIONS} conditions`);
  }
  const start = writer.length;
  writeHeader(writer, operation, conditions.length);
  for (const condition of conditions) writeCondition(writer, condition);
  writer.replaceByte(start + FLAGS_OFFSET, writeFields(writer, operation, writeOperation));
}

function isPlainPut(put: PutOperation): put is PutOperation & { readonly value: Uint8Array } {
  const hasOptions =
    put.returnPrevious || (put.lease ?? put.ttlMs ?? put.sequential ?? put.fence) !== undefined;
  return !hasOptions && put.conditions.length === 0 && put.value !== 'keep';
}

/** Writes the header, with no flag set. */
function writeHeader(writer: ByteWriter, { type }: Operation, conditions: number): void {
  writer.byte(OPERATION_FORMAT);
  writer.byte(OPS[type].tag);
  writer.byte(0);
  writer.byte(conditions);
}

/** Decodes and validates an operation. Keys and values of the result are views of `bytes`. */
export function decodeOperation(bytes: Uint8Array, limits: OperationLimits): DecodeOutcome<Operation> {
  return readOperation(new ByteReader(bytes), limits);
}

/**
 * Decodes one operation, which must fill the rest of the reader's input. `outer` is passed if the operation
 * is a step of a transaction. It enforces the limits on that transaction's size and nesting depth.
 */
export function readOperation(
  reader: ByteReader,
  limits: OperationLimits,
  outer?: TxnDecodeBudget,
): DecodeOutcome<Operation> {
  const format = reader.byte();
  if (format !== OPERATION_FORMAT) {
    return decodeFailure('INVALID_ARGUMENT', `unknown operation format ${format}`);
  }
  const tag = reader.byte();
  const type = operationTypeFromTag(tag);
  if (type === undefined) return decodeFailure('INVALID_ARGUMENT', `unknown operation kind ${tag}`);
  const flags = reader.byte();
  const conditions = decodeConditions(reader);
  if (conditions === null) return decodeFailure('INVALID_ARGUMENT', WRONG_LENGTH_MESSAGE);
  const isBare = flags === 0 && conditions.length === 0;
  if (type === 'put' && isBare) {
    const key = reader.key();
    const value = reader.bytes32();
    if (!reader.isComplete) return decodeFailure('INVALID_ARGUMENT', WRONG_LENGTH_MESSAGE);
    const put = { type, key, value, conditions, returnPrevious: false };
    return checkKeyLength(key, limits, false) ?? checkValueSize(value, limits) ?? { ok: true, value: put };
  }
  if (type === 'txn') {
    if (!isBare) return decodeFailure('INVALID_ARGUMENT', INVALID_FLAGS);
    const budget = outer ?? new TxnDecodeBudget();
    const txn = decodeTxn(reader, limits, budget, (nested) =>
      readOperation(new ByteReader(nested), limits, budget),
    );
    return txn.ok && !reader.isComplete ? decodeFailure('INVALID_ARGUMENT', WRONG_LENGTH_MESSAGE) : txn;
  }
  const decoded = readFields(type, { reader, limits, flags, conditions });
  if (!reader.isComplete) return decodeFailure('INVALID_ARGUMENT', WRONG_LENGTH_MESSAGE);
  const problem = decoded.ok ? checkRequest(decoded.value.type, decoded.value, limits) : null;
  return problem === null ? decoded : decodeFailure('INVALID_ARGUMENT', problem);
}
