/**
 * Draws writes on six records with long keys and large values. Together they have about 12 KiB, so that a
 * transaction that reads them a few times exceeds the scaled-down limits of swarm/plan/generate-plan.ts.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type {
  Compare,
  KeyRange,
  Operation,
  PutOperation,
  Revision,
  TxnStep,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import { bytes } from './keys.ts';

const KEYS = [4, 4, 100, 300, 700, 1_500].map((length, at) => bytes(`b10${at}`.padEnd(length, 'k')));
const ALL: KeyRange = { start: bytes('b100'), end: bytes('b110') };
const MAX_VALUE_BYTES = 4_000;
/** Holds for every record, so that it reads all values. */
const COMPARE_ALL: Compare = { target: ALL, operator: '!=', operand: { type: 'value', value: bytes('') } };

/** `unique` is a text that no other write of the run uses. `revision` is a recent revision of the store. */
export function generateLargeWrite(draws: RandomStream, unique: string, revision: Revision): Operation {
  const kind = draws.below(100);
  if (kind < 5) return generateDelete(draws);
  if (kind < 40) return generatePut(draws, unique);
  // The write comes first, so that a failure of a later step must undo it.
  const write = kind < 45 ? generateDelete(draws) : generatePut(draws, unique);
  const reads = Array.from({ length: draws.between(1, 5) }, () => generateRead(draws, revision));
  const when = Array.from({ length: draws.pick([0, 0, 1, 3, 8]) }, () => COMPARE_ALL);
  return { type: 'txn', when, do: [write, ...reads], otherwise: [write] };
}

function generatePut(draws: RandomStream, unique: string): PutOperation {
  const value = draws.chance(35) ? 'keep' : bytes(unique.padEnd(draws.below(MAX_VALUE_BYTES), ` ${unique}`));
  return { type: 'put', key: draws.pick(KEYS), value, conditions: [], returnPrevious: draws.chance(50) };
}

function generateDelete(draws: RandomStream): Extract<Operation, { type: 'delete' }> {
  const target = { start: draws.pick(KEYS), end: draws.chance(50) ? ALL.end : null };
  return { type: 'delete', target, conditions: [], returnPrevious: draws.chance(70) };
}

function generateRead(draws: RandomStream, revision: Revision): TxnStep {
  if (draws.chance(30)) return { type: 'get', keys: [draws.pick(KEYS), draws.pick(KEYS)] };
  const page = { limit: draws.pick([0, 0, 1, 3]), reverse: draws.chance(30), keysOnly: draws.chance(20) };
  const read = { type: 'scan', range: ALL, countOnly: false, ...page } as const;
  return draws.chance(50)
    ? read
    : { type: 'historical', revision: Math.max(1, revision - draws.below(5)), read };
}
