/**
 * Every stored record begins with a checksum and a format version. This header lets a reader
 * tell corruption from an unknown version before parsing the body. The header is the same in every version:
 *
 *   offset 0   CRC-32   4 bytes, of all that follows
 *          4   version  1 byte
 *          5   body
 */
import { crc32 } from 'node:zlib';

export const CHECKSUM_HEADER_BYTES = 5;

export type ChecksumStatus =
  | { readonly kind: 'valid' }
  /** The checksum does not match, so nothing in the record can be trusted. */
  | { readonly kind: 'corrupt' }
  /** The record is intact, but was written by another version of Quorate. */
  | { readonly kind: 'unsupported'; readonly version: number };

/**
 * Writes the checksum and version into the record's header. The body must already be in place at offset
 * `CHECKSUM_HEADER_BYTES`.
 */
export function writeChecksumHeader(record: Uint8Array, version: number): void {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  view.setUint8(4, version);
  view.setUint32(0, crc32(record.subarray(4)));
}

/** Returns the version of a record; null if it is corrupt. */
export function intactVersionOf(record: Uint8Array): number | null {
  if (record.length < CHECKSUM_HEADER_BYTES) return null;
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  return view.getUint32(0) === crc32(record.subarray(4)) ? view.getUint8(4) : null;
}

/** `versions` are those that the caller can read. */
export function verifyChecksumHeader(record: Uint8Array, ...versions: readonly number[]): ChecksumStatus {
  const version = intactVersionOf(record);
  if (version === null) return { kind: 'corrupt' };
  return versions.includes(version) ? { kind: 'valid' } : { kind: 'unsupported', version };
}
