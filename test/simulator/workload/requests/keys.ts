/**
 * The small set of keys that all simulated clients share, and functions that draw random reads of those keys.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { GetQuery, KeyRange, ScanQuery } from '../../../../src/kv/contract/operation-and-query-types.ts';

/** The range of the keys s0 … s5, which clients use as the elements of a set. */
export const SET_KEY_RANGE: KeyRange = { start: bytes('s'), end: bytes('t') };

/**
 * The key ranges that clients use, in this order: all of the keys s0 … s5, two of those keys, a range without
 * an upper bound, a range with the counter n1 and the register r0, and a range that contains no keys.
 */
const RANGES: readonly KeyRange[] = [
  SET_KEY_RANGE,
  { start: bytes('s2'), end: bytes('s4') },
  { start: bytes('s4'), end: bytes('') },
  { start: bytes('n1'), end: bytes('r1') },
  { start: bytes('u'), end: bytes('v') },
];

export function randomRegisterKey(draws: RandomStream): string {
  return `r${draws.below(4)}`;
}

export function randomCounterKey(draws: RandomStream): string {
  return `n${draws.below(2)}`;
}

export function randomSetKey(draws: RandomStream): string {
  return `s${draws.below(6)}`;
}

export function randomWorkloadKey(draws: RandomStream): string {
  return draws.pick([randomRegisterKey, randomCounterKey, randomSetKey, randomSetKey])(draws);
}

export function randomRange(draws: RandomStream): KeyRange {
  return draws.pick(RANGES);
}

export function singleKey(key: string): KeyRange {
  return { start: bytes(key), end: null };
}

export function generateGet(draws: RandomStream): GetQuery {
  return getQuery(randomRegisterKey(draws), randomCounterKey(draws), randomSetKey(draws));
}

export function generateScan(draws: RandomStream): ScanQuery {
  return {
    type: 'scan',
    range: SET_KEY_RANGE,
    limit: draws.chance(50) ? 0 : draws.between(1, 4),
    reverse: draws.chance(30),
    keysOnly: draws.chance(20),
    countOnly: draws.chance(20),
  };
}

export function getQuery(...keys: readonly string[]): GetQuery {
  return { type: 'get', keys: keys.map(bytes) };
}

export function bytes(text: string): Uint8Array {
  return Buffer.from(text);
}
