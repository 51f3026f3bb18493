/** Evaluates the comparisons of a transaction against the current state. */
import { unreachable } from '../../base/assert.ts';
import type { Compare, KeyRange, KvRecord, Operand } from '../contract/operation-and-query-types.ts';
import { keyToLatin1, toLatin1Range } from '../tables/key-text.ts';
import type { RecordTable } from './record-table.ts';

type FieldOperand = Exclude<Operand, { type: 'count' }>;

/** A comparison that each key of the target must satisfy. */
interface FieldCompare extends Compare {
  readonly operand: FieldOperand;
}

/** Placeholder key for reading a record; comparisons never look at the record's key. */
const NO_KEY = new Uint8Array(0);

/**
 * Returns whether a comparison holds. For a range, which may be huge, returns a generator that yields
 * before each key.
 */
export function evaluateCompare(
  records: RecordTable,
  compare: Compare,
): boolean | Generator<unknown, boolean> {
  const { target, operator, operand } = compare;
  if (operand.type === 'count') {
    return satisfiesOperator(operator, countKeys(records, target) - operand.number);
  }
  const ofFields = { target, operator, operand };
  return target.end === null
    ? evaluateForKey(records, keyToLatin1(target.start), ofFields)
    : evaluateForRange(records, ofFields);
}

/** A single key is looked up, because counting needs the key order, which a node may not have sorted yet. */
function countKeys(records: RecordTable, target: KeyRange): number {
  if (target.end !== null) return records.count(toLatin1Range(target));
  return records.find(keyToLatin1(target.start)) === undefined ? 0 : 1;
}

function* evaluateForRange(records: RecordTable, compare: FieldCompare): Generator<unknown, boolean> {
  const range = toLatin1Range(compare.target);
  if (records.count(range) === 0) return evaluateForMissingKey(compare);
  for (const text of records.eachKey(range)) {
    yield;
    if (!evaluateForKey(records, text, compare)) return false;
  }
  return true;
}

function evaluateForKey(records: RecordTable, text: string, compare: FieldCompare): boolean {
  const row = records.find(text);
  if (row === undefined) return evaluateForMissingKey(compare);
  const { operator, operand } = compare;
  const record = records.read(row, NO_KEY, operand.type === 'value' ? 'value' : 'nothing');
  return satisfiesOperator(operator, compareField(record, operand));
}

/**
 * Evaluates a comparison for a key that does not exist. As in etcd, the key's version, revisions and lease
 * count as 0, and every comparison of its value is false.
 */
function evaluateForMissingKey({ operator, operand }: Compare): boolean {
  return operand.type !== 'value' && satisfiesOperator(operator, compareNumbers(0, numericOperand(operand)));
}

function numericOperand(operand: Exclude<Operand, { type: 'value' }>): number | bigint {
  return operand.type === 'lease' ? operand.lease : operand.number;
}

/**
 * Compares the record's field with the operand. The result is negative if the field is less, 0 if it is
 * equal, and positive if it is greater.
 */
function compareField(record: KvRecord, operand: FieldOperand): number {
  switch (operand.type) {
    case 'value':
      return Buffer.compare(record.value, operand.value);
    case 'lease':
      return compareNumbers(record.lease, operand.lease);
    case 'version':
    case 'createRevision':
    case 'modRevision':
      return compareNumbers(record[operand.type], operand.number);
    default:
      return unreachable(operand);
  }
}

function satisfiesOperator(operator: Compare['operator'], difference: number): boolean {
  switch (operator) {
    case '=':
      return difference === 0;
    case '!=':
      return difference !== 0;
    case '<':
      return difference < 0;
    case '>':
      return difference > 0;
    default:
      return unreachable(operator);
  }
}

/**
 * Compares two numbers and returns -1, 0 or 1. Avoids `===`, which is always false for a number and a bigint.
 */
function compareNumbers(left: number | bigint, right: number | bigint): number {
  return Number(left > right) - Number(left < right);
}
