/** Records with a checksum header (checksum-header.ts) and a JSON body, which an operator can read. */
import { CHECKSUM_HEADER_BYTES, writeChecksumHeader } from './checksum-header.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

export function encodeChecksummedJson(value: object, version: number): Uint8Array {
  const body = Buffer.from(JSON.stringify(value), 'utf8');
  const record = Buffer.concat([new Uint8Array(CHECKSUM_HEADER_BYTES), body]);
  writeChecksumHeader(record, version);
  return record;
}

/** Parses the body of a record whose checksum was verified. Returns null if the body is not a JSON object. */
export function parseChecksummedJson(record: Uint8Array): JsonObject | null {
  try {
    const value: unknown = JSON.parse(Buffer.from(record.subarray(CHECKSUM_HEADER_BYTES)).toString('utf8'));
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
