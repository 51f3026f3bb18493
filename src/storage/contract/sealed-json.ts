/** Records with a checksum header (sealed.ts) and a JSON body, which an operator can read. */
import { SEAL_BYTES, seal } from './sealed.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

export function sealJson(value: object, version: number): Uint8Array {
  const body = Buffer.from(JSON.stringify(value), 'utf8');
  const record = Buffer.concat([new Uint8Array(SEAL_BYTES), body]);
  seal(record, version);
  return record;
}

/** Parses the body of a record whose checksum was verified. Returns null if the body is not a JSON object. */
export function parseSealedJson(record: Uint8Array): JsonObject | null {
  try {
    const value: unknown = JSON.parse(Buffer.from(record.subarray(SEAL_BYTES)).toString('utf8'));
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function isHexId(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{32}$/u.test(value);
}
