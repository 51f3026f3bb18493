/** Evaluates the comparisons of a transaction against the current state. */
import { unreachable } from '../contract/assert.ts';
import { keyText, textRange } from '../tables/key-text.ts';
import type { Bytes, Compare, KvRecord, Operand } from '../contract/operation.ts';
import type { RecordTable } from './record-table.ts';

/** Placeholder key for reading a record; comparisons never look at the record's key. */
const NO_KEY = new Uint8Array(0);

/** Returns whether a comparison holds. For a range, which may be huge, returns a generator that yields per key. */
export function compareHolds(records: RecordTable, compare: Compare): boolean | Generator<unknown, boolean> {
  const { start, end } = compare.target;
  return end === null ? holdsAt(records, keyText(start), compare) : holdsInRange(records, compare);
}

function* holdsInRange(records: RecordTable, compare: Compare): Generator<unknown, boolean> {
  const range = textRange(compare.target);
  if (records.count(range) === 0) return holdsForNothing(compare);
  for (const text of records.eachKey(range)) {
    if (!holdsAt(records, text, compare)) return false;
    yield;
  }
  return true;
}

function holdsAt(records: RecordTable, text: string, compare: Compare): boolean {
  const row = records.find(text);
  if (row === undefined) return holdsForNothing(compare);
  const { operator, operand } = compare;
  const record = records.read(row, NO_KEY, operand.type === 'value' ? 'value' : 'nothing');
  return accepts(operator, order(record, operand));
}

/**
 * Evaluates a comparison for a key that does not exist. As in etcd, the key's version, revisions and lease count as 0,
 * and every comparison of its value is false.
 */
function holdsForNothing({ operator, operand }: Compare): boolean {
  return operand.type !== 'value' && accepts(operator, sign(0, zeroOf(operand)));
}

function zeroOf(operand: Exclude<Operand, { type: 'value' }>): number | bigint {
  return operand.type === 'lease' ? operand.lease : operand.number;
}

/**
 * Compares the record's field with the operand. The result is negative if the field is less, 0 if it is equal, and
 * positive if it is greater.
 */
function order(record: KvRecord, operand: Operand): number {
  switch (operand.type) {
    case 'value':
      return compareBytes(record.value, operand.value);
    case 'lease':
      return sign(record.lease, operand.lease);
    case 'version':
    case 'createRevision':
    case 'modRevision':
      return sign(record[operand.type], operand.number);
    default:
      return unreachable(operand);
  }
}

function accepts(operator: Compare['operator'], difference: number): boolean {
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

/** Compares two numbers and returns -1, 0 or 1. Avoids `===`, which is always false for a number and a bigint. */
function sign(left: number | bigint, right: number | bigint): number {
  return Number(left > right) - Number(left < right);
}

function compareBytes(left: Bytes, right: Bytes): number {
  return Buffer.compare(left, right);
}
