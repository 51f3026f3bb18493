/**
 * The binary format of a transaction, after the operation header (operation-codec.ts). It has three lists,
 * each with a 2-byte count: the comparisons, the `do` steps and the `otherwise` steps.
 *
 *   compare   1 byte field: 1 value, 2 version, 3 createRevision, 4 modRevision, 5 lease, 6 count
 *             1 byte operator: 1 =, 2 !=, 3 <, 4 >
 *             1 byte flags: 2 the target is a range
 *             key, the range's end (with flag 2), and the operand: a value or an 8-byte number
 *   step      1 byte kind: 1 operation: 4 bytes length, and a write or a transaction in its usual
 *                            format; txn-decode-budget.ts limits the nesting
 *                          2 get: 2 bytes count, keys
 *                          3 scan: 1 byte flags (2 range, 4 reverse, 8 keys only, 16 count only), key, the range's
 *                            end (with flag 2), 8 bytes limit
 *                          4 read at a past revision: 8 bytes revision, then a step of kind 2 or 3
 *                          5 filtered read: 4 × 8 bytes revision bounds, then a step of kind 4
 */
import type {
  Bytes,
  Compare,
  GetQuery,
  HistoricalQuery,
  KeyRange,
  Operand,
  Operation,
  ScanQuery,
  TxnOperation,
  TxnStep,
} from '../../kv/contract/operation-and-query-types.ts';
import { isRead, isWrite } from '../../ops/index.ts';
import type { ByteReader } from '../bytes/byte-reader.ts';
import type { ByteWriter } from '../bytes/byte-writer.ts';
import { limitedPartOfBound } from '../keys/ranges.ts';
import type { DecodeOutcome, OperationLimits } from './decode-result.ts';
import { checkKeyLength, checkValueSize, decodeFailure } from './decode-result.ts';
import { REVISION_BOUNDS } from './revision-bounds.ts';
import type { TxnDecodeBudget } from './txn-decode-budget.ts';

const FLAG_RANGE = 2;
const FLAG_REVERSE = 4;
const FLAG_KEYS_ONLY = 8;
const FLAG_COUNT_ONLY = 16;

const OPERAND = {
  value: 1,
  version: 2,
  createRevision: 3,
  modRevision: 4,
  lease: 5,
  count: 6,
} as const satisfies Record<Operand['type'], number>;
const OPERATOR = { '=': 1, '!=': 2, '<': 3, '>': 4 } as const satisfies Record<Compare['operator'], number>;
const KIND_OPERATION = 1;
const KIND_GET = 2;
const KIND_SCAN = 3;
const KIND_HISTORICAL = 4;
const KIND_FILTERED = 5;

/**
 * Appends an operation. A nested transaction is not encoded apart, or each level would copy all that it
 * contains.
 */
export type OperationEncoder = (writer: ByteWriter, operation: Operation) => void;

export function writeCompare(writer: ByteWriter, { target, operator, operand }: Compare): void {
  writer.byte(OPERAND[operand.type]);
  writer.byte(OPERATOR[operator]);
  writer.byte(target.end === null ? 0 : FLAG_RANGE);
  writeRange(writer, target);
  if (operand.type === 'value') writer.value(operand.value);
  else if (operand.type === 'lease') writer.int64(operand.lease);
  else writer.uint53(operand.number);
}

export function writeRange(writer: ByteWriter, { start, end }: KeyRange): void {
  writer.key(start);
  if (end !== null) writer.key(end);
}

export function writeStep(writer: ByteWriter, step: TxnStep, encode: OperationEncoder): void {
  if (step.type === 'historical') return writeHistoricalRead(writer, step);
  if (isRead(step)) return writeGetOrScan(writer, step);
  writer.byte(KIND_OPERATION);
  writer.valueInPlace(() => encode(writer, step));
}

function writeHistoricalRead(writer: ByteWriter, { revision, read, filter }: HistoricalQuery): void {
  if (filter !== undefined) {
    writer.byte(KIND_FILTERED);
    for (const bound of REVISION_BOUNDS) writer.uint53(filter[bound]);
  }
  writer.byte(KIND_HISTORICAL);
  writer.uint53(revision);
  writeGetOrScan(writer, read);
}

function writeGetOrScan(writer: ByteWriter, read: GetQuery | ScanQuery): void {
  if (read.type === 'get') {
    writer.byte(KIND_GET);
    writer.length16(read.keys.length);
    for (const key of read.keys) writer.key(key);
    return;
  }
  writer.byte(KIND_SCAN);
  const { range, reverse, keysOnly, countOnly } = read;
  writer.byte(
    (range.end === null ? 0 : FLAG_RANGE) |
      (reverse ? FLAG_REVERSE : 0) |
      (keysOnly ? FLAG_KEYS_ONLY : 0) |
      (countOnly ? FLAG_COUNT_ONLY : 0),
  );
  writeRange(writer, range);
  writer.uint53(read.limit);
}

/** Decodes an operation in a transaction. */
export type OperationDecoder = (bytes: Uint8Array) => DecodeOutcome<Operation>;

/**
 * Decodes the body of a transaction. Stops at the first error, so a forged list length cannot cause a long
 * loop.
 */
export function decodeTxn(
  reader: ByteReader,
  limits: OperationLimits,
  budget: TxnDecodeBudget,
  decode: OperationDecoder,
): DecodeOutcome<TxnOperation> {
  const tooDeep = budget.enter();
  if (tooDeep !== null) return tooDeep;
  const source = { reader, limits, budget, decode };
  const when = readList(source, readCompare);
  if (!when.ok) return when;
  const first = readList(source, readStep);
  if (!first.ok) return first;
  const otherwise = readList(source, readStep);
  if (!otherwise.ok) return otherwise;
  budget.leave();
  return decodeSuccess({ type: 'txn', when: when.value, do: first.value, otherwise: otherwise.value });
}

interface TxnDecodeContext {
  readonly reader: ByteReader;
  readonly limits: OperationLimits;
  readonly budget: TxnDecodeBudget;
  readonly decode: OperationDecoder;
}

function readList<T>(
  source: TxnDecodeContext,
  read: (source: TxnDecodeContext) => DecodeOutcome<T>,
): DecodeOutcome<readonly T[]> {
  const items: T[] = [];
  const length = source.reader.uint16();
  const tooMany = source.budget.countItems(length);
  if (tooMany !== null) return tooMany;
  for (let number = 0; number < length; number += 1) {
    const item = read(source);
    if (!item.ok) return item;
    items.push(item.value);
  }
  return decodeSuccess(items);
}

function readCompare(source: TxnDecodeContext): DecodeOutcome<Compare> {
  const { reader } = source;
  const what = enumNameOfCode(OPERAND, reader.byte());
  const operator = enumNameOfCode(OPERATOR, reader.byte());
  const flags = reader.byte();
  if (what === null || operator === null || (flags | FLAG_RANGE) !== FLAG_RANGE) {
    return decodeFailure('INVALID_ARGUMENT', 'unknown field, operator or flag in comparison');
  }
  const target = readRange(source, (flags & FLAG_RANGE) !== 0);
  if (!target.ok) return target;
  const operand = readOperand(source, what);
  return operand.ok ? decodeSuccess({ target: target.value, operator, operand: operand.value }) : operand;
}

function readOperand({ reader, limits }: TxnDecodeContext, type: Operand['type']): DecodeOutcome<Operand> {
  if (type === 'lease') return decodeSuccess({ type, lease: reader.int64() });
  if (type === 'value') {
    const value = reader.bytes32();
    return checkValueSize(value, limits) ?? decodeSuccess({ type, value });
  }
  const number = reader.uint53();
  return number < 0
    ? decodeFailure('INVALID_ARGUMENT', `${type} must be less than 2^53`)
    : decodeSuccess({ type, number });
}

function readRange({ reader, limits }: TxnDecodeContext, isRange: boolean): DecodeOutcome<KeyRange> {
  const start = reader.key();
  const end = isRange ? reader.key() : null;
  const failure =
    end === null
      ? checkKeyLength(start, limits, false)
      : (checkKeyLength(limitedPartOfBound(start), limits, true) ??
        checkKeyLength(limitedPartOfBound(end), limits, true));
  return failure ?? decodeSuccess({ start, end });
}

function readStep(source: TxnDecodeContext): DecodeOutcome<TxnStep> {
  const { reader, decode } = source;
  const kind = reader.byte();
  if (kind === KIND_OPERATION) {
    const operation = decode(reader.bytes32());
    if (!operation.ok) return operation;
    const step = operation.value;
    return isWrite(step) || step.type === 'txn'
      ? decodeSuccess(step)
      : decodeFailure('INVALID_ARGUMENT', `${step.type} is not allowed in a transaction`);
  }
  if (kind === KIND_FILTERED) return readRevisionFilteredQuery(source);
  return kind === KIND_HISTORICAL ? readHistoricalQuery(source) : readGetOrScan(source, kind);
}

function readHistoricalQuery(source: TxnDecodeContext): DecodeOutcome<HistoricalQuery> {
  const revision = source.reader.uint53();
  if (revision < 0) return decodeFailure('INVALID_ARGUMENT', 'the revision must be less than 2^53');
  const read = readGetOrScan(source, source.reader.byte());
  return read.ok ? decodeSuccess({ type: 'historical', revision, read: read.value }) : read;
}

function readRevisionFilteredQuery(source: TxnDecodeContext): DecodeOutcome<HistoricalQuery> {
  const { reader } = source;
  const filter = {
    minModRevision: reader.uint53(),
    maxModRevision: reader.uint53(),
    minCreateRevision: reader.uint53(),
    maxCreateRevision: reader.uint53(),
  };
  if (REVISION_BOUNDS.some((bound) => filter[bound] < 0)) {
    return decodeFailure('INVALID_ARGUMENT', 'a revision bound must be less than 2^53');
  }
  if (reader.byte() !== KIND_HISTORICAL) {
    return decodeFailure(
      'INVALID_ARGUMENT',
      'a revision filter must precede a read at a revision (step kind 4)',
    );
  }
  const historical = readHistoricalQuery(source);
  return historical.ok ? decodeSuccess({ ...historical.value, filter }) : historical;
}

function readGetOrScan(source: TxnDecodeContext, kind: number): DecodeOutcome<GetQuery | ScanQuery> {
  if (kind === KIND_SCAN) return readScan(source);
  if (kind !== KIND_GET) return decodeFailure('INVALID_ARGUMENT', `unknown step kind ${kind}`);
  const keys = readList(source, readKey);
  return keys.ok ? decodeSuccess({ type: 'get', keys: keys.value }) : keys;
}

function readKey({ reader, limits }: TxnDecodeContext): DecodeOutcome<Bytes> {
  const key = reader.key();
  return checkKeyLength(key, limits, false) ?? decodeSuccess(key);
}

function readScan(source: TxnDecodeContext): DecodeOutcome<ScanQuery> {
  const flags = source.reader.byte();
  if ((flags & ~(FLAG_RANGE | FLAG_REVERSE | FLAG_KEYS_ONLY | FLAG_COUNT_ONLY)) !== 0) {
    return decodeFailure('INVALID_ARGUMENT', 'a scan has unknown flags');
  }
  const range = readRange(source, (flags & FLAG_RANGE) !== 0);
  if (!range.ok) return range;
  const limit = source.reader.uint53();
  if (limit < 0) return decodeFailure('INVALID_ARGUMENT', 'the scan limit must be less than 2^53');
  return decodeSuccess({
    type: 'scan',
    range: range.value,
    limit,
    reverse: (flags & FLAG_REVERSE) !== 0,
    keysOnly: (flags & FLAG_KEYS_ONLY) !== 0,
    countOnly: (flags & FLAG_COUNT_ONLY) !== 0,
  });
}

function decodeSuccess<T>(value: T): DecodeOutcome<T> {
  return { ok: true, value };
}

function enumNameOfCode<K extends string>(table: Readonly<Record<K, number>>, number: number): K | null {
  for (const name in table) if (table[name] === number) return name;
  return null;
}
