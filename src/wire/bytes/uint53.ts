/**
 * The format of indexes, terms, revisions and times: 8 bytes big-endian, of which a safe integer uses at most 53 bits.
 * Written as two 32-bit halves, because BigInt would be slow for every entry.
 */
const TWO_32 = 0x1_0000_0000;
/** The largest value of the upper 32 bits with which the number is still a safe integer. */
const HIGH_MAX = 0x1f_ffff;

export const UINT53_BYTES = 8;

export function setUint53(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / TWO_32));
  view.setUint32(at + 4, value % TWO_32);
}

/** Returns -1 if the eight bytes are not a safe integer. */
export function getUint53(view: DataView, at: number): number {
  return uint53Of(view.getUint32(at), view.getUint32(at + 4));
}

/** Combines the upper and lower 32 bits of a number. Returns -1 if the result is not a safe integer. */
export function uint53Of(high: number, low: number): number {
  return high > HIGH_MAX ? -1 : high * TWO_32 + low;
}
