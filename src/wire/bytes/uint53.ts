/**
 * Encodes safe integers (up to 53 bits) as 8 big-endian bytes. Log indexes, terms, revisions and times use
 * this format. A number is written as two 32-bit halves, because converting it to a BigInt would be slow.
 */
const TWO_32 = 0x1_0000_0000;
/** The largest value that the upper 32 bits of a safe integer can have. */
const MAX_HIGH = 0x1f_ffff;

export const UINT53_BYTES = 8;

export function setUint53(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / TWO_32));
  view.setUint32(at + 4, value % TWO_32);
}

/** Reads an 8-byte unsigned integer. Returns -1 if it exceeds `Number.MAX_SAFE_INTEGER`. */
export function getUint53(view: DataView, at: number): number {
  return uint53FromHalves(view.getUint32(at), view.getUint32(at + 4));
}

/** Combines the upper and lower 32 bits of a number. Returns -1 if the result is not a safe integer. */
export function uint53FromHalves(high: number, low: number): number {
  return high > MAX_HIGH ? -1 : high * TWO_32 + low;
}
