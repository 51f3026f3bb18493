// A named import would fail to load on a Node.js without `crc32c`, before the check of its version.
import zlib from 'node:zlib';

/** @types/node lacks this function. */
declare module 'node:zlib' {
  function crc32c(data: Uint8Array): number;
}

const MASK_DELTA = 0xa282ead8;

/**
 * Returns the CRC-32C of the bytes as LevelDB stores it in its files: masked (rotated, plus a constant),
 * because a CRC is weak over data that itself contains CRCs.
 */
export function maskedCrc(bytes: Uint8Array): number {
  const crc = zlib.crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}
