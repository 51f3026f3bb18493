/**
 * Every stored record begins with a checksum and a format version; this header is called the "seal". It lets a reader
 * tell damage from an unknown version before parsing the body. The header is the same in every version:
 *
 *   offset 0   CRC-32   4 bytes, of all that follows
 *          4   version  1 byte
 *          5   body
 */
import { crc32 } from 'node:zlib';

export const SEAL_BYTES = 5;

export type SealState =
  | { readonly kind: 'sound' }
  /** The checksum does not match, so nothing in the record can be trusted. */
  | { readonly kind: 'damaged' }
  /** The record is intact, but was written by another version of Quorate. */
  | { readonly kind: 'unsupported'; readonly version: number };

/**
 * Writes the checksum and version into the record's header. The body must already be in place at offset `SEAL_BYTES`.
 */
export function seal(record: Uint8Array, version: number): void {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  view.setUint8(4, version);
  view.setUint32(0, crc32(record.subarray(4)));
}

export function sealState(record: Uint8Array, version: number): SealState {
  if (record.length < SEAL_BYTES) return { kind: 'damaged' };
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  if (view.getUint32(0) !== crc32(record.subarray(4))) return { kind: 'damaged' };
  const found = view.getUint8(4);
  return found === version ? { kind: 'sound' } : { kind: 'unsupported', version: found };
}
