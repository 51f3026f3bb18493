/** Parses counters: signed 64-bit integers stored as decimal text, without leading zeros or a plus sign. */
const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;
const SPELLING = /^(?:0|-?[1-9][0-9]{0,18})$/u;

/** Parses a stored value as a counter. Returns null if it is not the canonical text of a signed 64-bit integer. */
export function counterOf(text: string): bigint | null {
  if (!SPELLING.test(text)) return null;
  const value = BigInt(text);
  return fitsCounter(value) ? value : null;
}

export function fitsCounter(value: bigint): boolean {
  return value >= INT64_MIN && value <= INT64_MAX;
}
