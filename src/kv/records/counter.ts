/**
 * Counters are signed 64-bit integers. They are stored as decimal text, so that a plain `get` shows a
 * readable number.
 */

import type { Bytes } from '../contract/operation-and-query-types.ts';
import { keyToLatin1, latin1ToBytes } from '../tables/key-text.ts';

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;
const MAX_DIGITS = INT64_MIN.toString().length;

/** Matches the canonical decimal form of an integer: no plus sign, no leading zeros, no minus zero. */
const CANONICAL = /^(?:0|-?[1-9][0-9]*)$/u;

/**
 * Parses a stored counter. Returns null unless the value is a signed 64-bit integer in canonical decimal
 * form.
 */
export function parseCounter(value: Bytes): bigint | null {
  if (value.length > MAX_DIGITS) return null;
  const digits = keyToLatin1(value);
  if (!CANONICAL.test(digits)) return null;
  const counter = BigInt(digits);
  return isInt64(counter) ? counter : null;
}

export function formatCounter(counter: bigint): Bytes {
  return latin1ToBytes(counter.toString());
}

export function isInt64(counter: bigint): boolean {
  return counter >= INT64_MIN && counter <= INT64_MAX;
}
