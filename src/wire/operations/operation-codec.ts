/**
 * The binary format of an operation. The client encodes an operation once, and every node's log stores the same bytes.
 * Operations have their own format instead of MessagePack, because they are the most frequently encoded data.
 *
 *   offset 0   format version    1 byte, now 1
 *          1   kind              1 byte: 1 put, 2 delete, 3 increment, 4 compact, 5 txn, 6 sessionOpen,
 *                                7 sessionRenew, 8 sessionClose, 9 sessionExpire, 10 resolve, 11 leaseGrant,
 *                                12 leaseRenew, 13 leaseRevoke, 14 leaseExpire, 15 fenceSet, 16 fenceRemove
 *          2   flags             1 byte: 1 return previous, 2 the target is a range, 4 a lease follows,
 *                                8 keep the lease, 16 append the revision to the key (`ticket`),
 *                                32 a fencing token follows, 64 keep the value (the value field is then empty)
 *          3   conditions        1 byte: how many follow
 *          4   each condition    1 byte type, 8 bytes number (0 for absent and present)
 *              then  put         key, value; with flag 4: 8 bytes lease id, signed, not 0
 *                    delete      key; with flag 2: the end of the range
 *                    increment   key, 8 bytes signed amount
 *                    all three   with flag 32: the lock's key prefix (encoded like a key), 8 bytes fencing token
 *                    compact     8 bytes revision
 *                    txn         see txn-codec.ts
 *                    others      see lease-session-fence-codec.ts
 *
 * A key has a 2-byte length prefix, and a value has a 4-byte length prefix. Numbers are big-endian. Decoded keys and
 * values are views of the input.
 */
import type {
  Bytes,
  CompactOperation,
  Condition,
  Fence,
  KeyRange,
  Operation,
  PutOperation,
  TxnOperation,
  WriteOperation,
} from '../../kv/contract/operation.ts';
import { decodeBareOperation, writeBareOperation } from './lease-session-fence-codec.ts';
import { ByteReader } from '../bytes/byte-reader.ts';
import { ByteWriter } from '../bytes/byte-writer.ts';
import { CONDITION_BYTES, CONDITIONS_MAX, decodeConditions, writeCondition } from './condition-codec.ts';
import { checkKey, checkValue, refuse } from './decoded.ts';
import type { Decoded, OperationLimits, Refused } from './decoded.ts';
import { QuorateError } from '../errors.ts';
import { isBare, KIND, TYPE_OF_KIND } from './operation-kinds.ts';
import { decodeTxn, writeTxn } from './txn-codec.ts';
import { TxnRoom } from './txn-room.ts';
import { UINT53_BYTES } from '../bytes/uint53.ts';

export type { Decoded, OperationLimits } from './decoded.ts';

const FORMAT = 1;
const HEADER_BYTES = 4;
const FLAG_PREVIOUS = 1;
export const FLAG_RANGE = 2;
const FLAG_LEASE = 4;
const FLAG_KEEP_LEASE = 8;
const LEASE_BYTES = 8;
export const FLAG_TICKET = 16;
const FLAG_FENCE = 32;
const FLAG_KEEP_VALUE = 64;
const FLAGS_PUT = FLAG_PREVIOUS | FLAG_LEASE | FLAG_KEEP_LEASE | FLAG_FENCE | FLAG_KEEP_VALUE;
const FLAGS_TICKET = FLAG_TICKET | FLAG_LEASE | FLAG_FENCE;
const FLAGS_DELETE = FLAG_PREVIOUS | FLAG_RANGE | FLAG_FENCE;
/** Number of bytes that the state machine appends to the key of a put with the `ticket` flag: a 16-digit revision. */
const TICKET_BYTES = 16;
const AMOUNT_BYTES = 8;
const KEY_HEADER_BYTES = 2;
const VALUE_HEADER_BYTES = 4;
const CUT_SHORT = 'the operation is cut short, or something follows it';
const NOT_TAKEN = 'invalid flags or conditions for this kind of operation';

/**
 * Encodes an operation. It does not check the configured size limits; the receiving node does. It throws only if the
 * format cannot represent the operation, with KEY_TOO_LARGE, TOO_MANY_OPERATIONS or INVALID_ARGUMENT.
 */
export function encodeOperation(operation: Operation): Uint8Array {
  if (operation.type === 'txn') {
    const writer = writerWithHeader(operation, 0, 0);
    writeTxn(writer, operation, encodeOperation);
    return writer.bytes;
  }
  if (!hasFlags(operation)) {
    const writer = writerWithHeader(operation, 0, 0);
    writeBareOperation(writer, operation);
    return writer.bytes;
  }
  const conditions = conditionsOf(operation);
  if (conditions.length > CONDITIONS_MAX) {
    throw new QuorateError('INVALID_ARGUMENT', `a write takes at most ${CONDITIONS_MAX} conditions`);
  }
  const bytes = encodedBytes(operation, conditions);
  const writer = writerWithHeader(operation, flagsOf(operation), conditions.length, bytes);
  for (const condition of conditions) writeCondition(writer, condition);
  switch (operation.type) {
    case 'put':
      writer.key(operation.key);
      writer.value(writtenValue(operation));
      if (hasLease(operation)) writer.int64(operation.lease);
      break;
    case 'delete':
      writer.key(operation.target.start);
      if (operation.target.end !== null) writer.key(operation.target.end);
      break;
    case 'increment':
      writer.key(operation.key);
      writer.int64(operation.by);
      break;
    case 'compact':
      writer.uint53(operation.revision);
      break;
  }
  const fence = fenceOf(operation);
  if (fence !== undefined) {
    writer.key(fence.line);
    writer.uint53(fence.token);
  }
  return writer.bytes;
}

/** Creates a writer and writes the 4-byte header that every operation begins with. */
function writerWithHeader(
  { type }: Operation,
  flags: number,
  conditions: number,
  bytes?: number,
): ByteWriter {
  const writer = new ByteWriter(bytes);
  writer.byte(FORMAT);
  writer.byte(KIND[type]);
  writer.byte(flags);
  writer.byte(conditions);
  return writer;
}

type Flagged = WriteOperation | CompactOperation;

function hasFlags(operation: Exclude<Operation, TxnOperation>): operation is Flagged {
  const { type } = operation;
  return type === 'put' || type === 'delete' || type === 'increment' || type === 'compact';
}

function conditionsOf(operation: Flagged): readonly Condition[] {
  return operation.type === 'put' || operation.type === 'delete' ? operation.conditions : [];
}

function fenceOf(operation: Flagged): Fence | undefined {
  return operation.type === 'compact' ? undefined : operation.fence;
}

function flagsOf(operation: Flagged): number {
  const fence = fenceOf(operation) === undefined ? 0 : FLAG_FENCE;
  if (operation.type !== 'put' && operation.type !== 'delete') return fence;
  const flags = operation.returnPrevious ? fence | FLAG_PREVIOUS : fence;
  if (operation.type === 'delete') return operation.target.end === null ? flags : flags | FLAG_RANGE;
  const ticket = operation.ticket === undefined ? 0 : FLAG_TICKET;
  const value = operation.value === 'keep' ? FLAG_KEEP_VALUE : 0;
  const lease = operation.lease === 'keep' ? FLAG_KEEP_LEASE : hasLease(operation) ? FLAG_LEASE : 0;
  return flags | ticket | value | lease;
}

const NO_VALUE: Bytes = new Uint8Array(0);

function writtenValue({ value }: PutOperation): Bytes {
  return value === 'keep' ? NO_VALUE : value;
}

/** Whether the put names a lease to attach its key to. A lease id of 0 means no lease. */
function hasLease(put: PutOperation): put is PutOperation & { readonly lease: bigint } {
  return typeof put.lease === 'bigint' && put.lease !== 0n;
}

function encodedBytes(operation: Flagged, conditions: readonly Condition[]): number {
  const fence = fenceOf(operation);
  const fenceBytes = fence === undefined ? 0 : keyBytes(fence.line) + UINT53_BYTES;
  const head = HEADER_BYTES + conditions.length * CONDITION_BYTES + fenceBytes;
  if (operation.type === 'put') {
    const lease = hasLease(operation) ? LEASE_BYTES : 0;
    return head + keyBytes(operation.key) + VALUE_HEADER_BYTES + writtenValue(operation).length + lease;
  }
  if (operation.type === 'increment') return head + keyBytes(operation.key) + AMOUNT_BYTES;
  if (operation.type === 'compact') return head + UINT53_BYTES;
  const { start, end } = operation.target;
  return head + keyBytes(start) + (end === null ? 0 : keyBytes(end));
}

function keyBytes(key: Bytes): number {
  return KEY_HEADER_BYTES + key.length;
}

/** Decodes and validates an operation. Keys and values of the result are views of `bytes`. */
export function decodeOperation(bytes: Uint8Array, limits: OperationLimits): Decoded<Operation> {
  return readOperation(new ByteReader(bytes), limits);
}

/**
 * Decodes one operation, which must fill the rest of the reader's input. `outer` is passed if the operation is a step
 * of a transaction. It enforces the limits on that transaction's size and nesting depth.
 */
export function readOperation(
  reader: ByteReader,
  limits: OperationLimits,
  outer?: TxnRoom,
): Decoded<Operation> {
  const format = reader.byte();
  if (format !== FORMAT) return refuse('INVALID_ARGUMENT', `operation format ${format} is not known here`);
  const kind = reader.byte();
  const flags = reader.byte();
  const conditions = decodeConditions(reader);
  if (kind === KIND.txn) {
    if (flags !== 0 || conditions?.length !== 0) return refuse('INVALID_ARGUMENT', NOT_TAKEN);
    const room = outer ?? new TxnRoom();
    const txn = decodeTxn(reader, limits, room, (nested) =>
      readOperation(new ByteReader(nested), limits, room),
    );
    return txn.ok && !reader.complete ? refuse('INVALID_ARGUMENT', CUT_SHORT) : txn;
  }
  if (kind === KIND.compact) return decodeCompact(reader, flags, conditions);
  const type = TYPE_OF_KIND.get(kind);
  if (type !== undefined && isBare(type)) {
    if (flags !== 0 || conditions?.length !== 0) return refuse('INVALID_ARGUMENT', NOT_TAKEN);
    const decoded = decodeBareOperation(reader, type, limits);
    return decoded.ok && !reader.complete ? refuse('INVALID_ARGUMENT', CUT_SHORT) : decoded;
  }
  const key = reader.bytes16();
  const range = (flags & FLAG_RANGE) !== 0;
  const end = kind === KIND.delete && range ? reader.bytes16() : null;
  const value = kind === KIND.put ? reader.bytes32() : null;
  const lease = kind === KIND.put ? decodeLease(reader, flags) : undefined;
  const by = kind === KIND.increment ? reader.int64() : 0n;
  const fence = (flags & FLAG_FENCE) === 0 ? undefined : { line: reader.bytes16(), token: reader.uint53() };
  if (conditions === null || !reader.complete) {
    return refuse('INVALID_ARGUMENT', CUT_SHORT);
  }
  const flaw = checkKeys(key, end, flags, limits) ?? checkFence(fence, limits);
  if (flaw !== null) return flaw;
  const returnPrevious = (flags & FLAG_PREVIOUS) !== 0;
  switch (kind) {
    case KIND.put:
      if (value === null || lease === null || !isPut(flags, conditions, value)) break;
      return (
        checkValue(value, limits) ?? {
          ok: true,
          value: fenced(putOf(key, value, conditions, flags, lease), fence),
        }
      );
    case KIND.delete: {
      if ((flags & ~FLAGS_DELETE) !== 0) break;
      if (range && conditions.length > 0) {
        return refuse('INVALID_ARGUMENT', 'a range delete cannot have conditions');
      }
      const target: KeyRange = { start: key, end };
      return { ok: true, value: fenced({ type: 'delete', target, conditions, returnPrevious }, fence) };
    }
    case KIND.increment:
      if ((flags & ~FLAG_FENCE) !== 0 || conditions.length > 0) break;
      return { ok: true, value: fenced({ type: 'increment', key, by }, fence) };
    default:
      return refuse('INVALID_ARGUMENT', `operation kind ${kind} is not known here`);
  }
  return refuse('INVALID_ARGUMENT', NOT_TAKEN);
}

function fenced<T extends WriteOperation>(operation: T, fence: Fence | undefined): T {
  return fence === undefined ? operation : { ...operation, fence };
}

function checkKeys(key: Bytes, end: Bytes | null, flags: number, limits: OperationLimits): Refused | null {
  const more = (flags & FLAG_TICKET) === 0 ? 0 : TICKET_BYTES;
  const flaw = checkKey(key, limits, (flags & FLAG_RANGE) !== 0, more);
  return flaw ?? (end === null ? null : checkKey(end, limits, true));
}

function checkFence(fence: Fence | undefined, limits: OperationLimits): Refused | null {
  if (fence === undefined) return null;
  return fence.token < 0
    ? refuse('INVALID_ARGUMENT', 'the fencing token must be less than 2^53')
    : checkKey(fence.line, limits, false);
}

function isPut(flags: number, conditions: readonly Condition[], value: Bytes): boolean {
  if ((flags & FLAG_KEEP_VALUE) !== 0 && value.length > 0) return false;
  if ((flags & FLAG_TICKET) === 0) return (flags & ~FLAGS_PUT) === 0;
  return (flags & ~FLAGS_TICKET) === 0 && conditions.length === 0;
}

/** Reads the `lease` field of a put. Returns null if it is invalid: the flags contradict each other or the id is 0. */
function decodeLease(reader: ByteReader, flags: number): PutOperation['lease'] | null {
  const keeps = (flags & FLAG_KEEP_LEASE) !== 0;
  if ((flags & FLAG_LEASE) === 0) return keeps ? 'keep' : undefined;
  const lease = reader.int64();
  return keeps || lease === 0n ? null : lease;
}

function putOf(
  key: Bytes,
  value: Bytes,
  conditions: readonly Condition[],
  flags: number,
  lease: PutOperation['lease'],
): PutOperation {
  const returnPrevious = (flags & FLAG_PREVIOUS) !== 0;
  const put = {
    type: 'put',
    key,
    value: (flags & FLAG_KEEP_VALUE) === 0 ? value : 'keep',
    conditions,
    returnPrevious,
  } as const;
  const withLease = lease === undefined ? put : { ...put, lease };
  return (flags & FLAG_TICKET) === 0 ? withLease : { ...withLease, ticket: true };
}

function decodeCompact(
  reader: ByteReader,
  flags: number,
  conditions: readonly Condition[] | null,
): Decoded<Operation> {
  const revision = reader.uint53();
  if (!reader.complete) return refuse('INVALID_ARGUMENT', CUT_SHORT);
  if (flags !== 0 || conditions === null || conditions.length > 0 || revision < 1) {
    return refuse('INVALID_ARGUMENT', 'compact needs a revision (1 to 2^53 - 1) and no flags or conditions');
  }
  return { ok: true, value: { type: 'compact', revision } };
}
