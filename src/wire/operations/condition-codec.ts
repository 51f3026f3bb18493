/**
 * Encodes and decodes the conditions of a write. Each condition is a type byte followed by an 8-byte number.
 */
import type { Condition } from '../../kv/contract/operation-and-query-types.ts';
import type { ByteReader } from '../bytes/byte-reader.ts';
import type { ByteWriter } from '../bytes/byte-writer.ts';

const CONDITION = { absent: 1, present: 2, revision: 3, version: 4 } as const satisfies Record<
  Condition['type'],
  number
>;
export const MAX_CONDITIONS = 8;

export function writeCondition(writer: ByteWriter, condition: Condition): void {
  writer.byte(CONDITION[condition.type]);
  if (condition.type === 'revision') writer.uint53(condition.modRevision);
  else if (condition.type === 'version') writer.uint53(condition.version);
  else writer.uint53(0);
}

const NONE: readonly Condition[] = [];

/**
 * Reads a count byte and that many conditions. Returns null if there are too many, or if a condition is
 * invalid.
 */
export function decodeConditions(reader: ByteReader): readonly Condition[] | null {
  const count = reader.byte();
  if (count === 0) return NONE;
  if (count > MAX_CONDITIONS) return null;
  const conditions: Condition[] = [];
  for (let i = 0; i < count; i += 1) {
    const condition = conditionOf(reader.byte(), reader.uint53());
    if (condition === null) return null;
    conditions.push(condition);
  }
  return conditions;
}

function conditionOf(type: number, number: number): Condition | null {
  if (number < 0) return null;
  switch (type) {
    case CONDITION.absent:
      return number === 0 ? { type: 'absent' } : null;
    case CONDITION.present:
      return number === 0 ? { type: 'present' } : null;
    case CONDITION.revision:
      return { type: 'revision', modRevision: number };
    case CONDITION.version:
      return { type: 'version', version: number };
    default:
      return null;
  }
}
