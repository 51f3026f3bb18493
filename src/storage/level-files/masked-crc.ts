// `zlib.crc32c` would require Node.js 26.14.
import crc32c from 'crc-32/crc32c.js';

const MASK_DELTA = 0xa282ead8;

/**
 * Returns the CRC-32C of the bytes as LevelDB stores it in its files: masked (rotated, plus a constant),
 * because a CRC is weak over data that itself contains CRCs.
 */
export function maskedCrc(bytes: Uint8Array): number {
  const crc = crc32c.buf(bytes);
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}
