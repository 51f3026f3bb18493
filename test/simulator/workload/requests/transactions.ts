/**
 * Generates transactions of the kinds that applications use. random-transaction.ts generates fully random
 * transactions.
 *
 *   swap       if two registers are unchanged, both get a new value; otherwise both are read
 *   transfer   moves an amount from one counter to the other, unless the source is 0 or missing
 *   nested     a transaction in a transaction, with a delete, a scan and a step that may fail
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type {
  Compare,
  Query,
  ReadTxn,
  TxnOperation,
  TxnStep,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { KnownState } from './client-observed-state.ts';
import { bytes, getQuery, SET_KEY_RANGE, singleKey } from './keys.ts';

export function generateTxn(draws: RandomStream, known: KnownState, unique: string): TxnOperation {
  const kind = draws.below(3);
  if (kind === 0) return generateCompareAndSwap(draws, known, unique);
  return kind === 1 ? generateTransfer(draws) : generateNestedTxn(draws, known, unique);
}

function generateCompareAndSwap(draws: RandomStream, known: KnownState, unique: string): TxnOperation {
  const first = draws.below(4);
  const a = `r${first}`;
  const b = `r${(first + draws.between(1, 3)) % 4}`;
  return {
    type: 'txn',
    when: [
      compareWithKnown(a, draws, known),
      ...(draws.chance(50) ? [compareWithKnown(b, draws, known)] : []),
    ],
    do: [put(a, `${unique}a`), put(b, `${unique}b`)],
    otherwise: draws.chance(50) ? [getQuery(a, b)] : [],
  };
}

/**
 * Draws a transaction condition that compares the key with the record that the client last saw. The condition
 * is usually "the key is unchanged", and sometimes "the key has a newer version".
 */
function compareWithKnown(key: string, draws: RandomStream, { records }: KnownState): Compare {
  const known = records.get(key);
  if (known === undefined) return compare(key, '=', { type: 'version', number: 0 });
  if (draws.chance(20)) return compare(key, '>', { type: 'version', number: known.version });
  return compare(key, '=', { type: 'modRevision', number: known.modRevision });
}

function generateTransfer(draws: RandomStream): TxnOperation {
  const [from, to] = draws.chance(50) ? ['n0', 'n1'] : ['n1', 'n0'];
  const amount = BigInt(draws.between(1, 4));
  return {
    type: 'txn',
    when: [
      compare(from, '>', { type: 'version', number: 0 }),
      compare(from, '!=', { type: 'value', value: bytes('0') }),
    ],
    do: [increment(from, -amount), increment(to, amount), getQuery(from, to)],
    otherwise: [increment(from, amount)],
  };
}

function generateNestedTxn(draws: RandomStream, known: KnownState, unique: string): TxnOperation {
  const register = `r${draws.below(4)}`;
  const member = `s${draws.below(6)}`;
  const inner: TxnOperation = {
    type: 'txn',
    when: [
      { target: SET_KEY_RANGE, operator: '<', operand: { type: 'version', number: draws.between(2, 4) } },
    ],
    do: [deleteStep(member), SCAN],
    otherwise: [put(member, `${unique}m`)],
  };
  // Sometimes increment a key that usually holds text. That step then fails, and the earlier steps must be
  // rolled back.
  const risky = increment(draws.chance(15) ? register : 'n0', 1n);
  return {
    type: 'txn',
    when: draws.chance(70) ? [] : [compareWithKnown(register, draws, known)],
    do: [inner, risky],
    otherwise: [put(register, `${unique}r`), inner],
  };
}

export function generateReadTxn(draws: RandomStream, known: KnownState): ReadTxn {
  const register = `r${draws.below(4)}`;
  return {
    type: 'txn',
    when: [compareWithKnown(register, draws, known)],
    do: [getQuery(register, 'n0', 'n1')],
    otherwise: [getQuery(register), SCAN],
  };
}

const SCAN = {
  type: 'scan',
  range: SET_KEY_RANGE,
  limit: 0,
  reverse: false,
  keysOnly: false,
  countOnly: false,
} as const satisfies Query;

function compare(key: string, operator: Compare['operator'], operand: Compare['operand']): Compare {
  return { target: singleKey(key), operator, operand };
}

function put(key: string, value: string): TxnStep {
  return { type: 'put', key: bytes(key), value: bytes(value), conditions: [], returnPrevious: false };
}

function deleteStep(key: string): TxnStep {
  return { type: 'delete', target: singleKey(key), conditions: [], returnPrevious: true };
}

function increment(key: string, by: bigint): TxnStep {
  return { type: 'increment', key: bytes(key), by };
}
