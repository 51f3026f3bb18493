/**
 * The one measure for the size of responses. It walks every field, so it also counts those that are added
 * later. The result is about the memory that a copy takes, and not less than the encoded size. Nodes reject
 * requests by it, so the constants must be the same on all of them.
 */
import type { Bytes, KvRecord } from './records.ts';

/** A record without the bytes of its key and value. It consists of three objects. */
const RECORD_BYTES = 256;
/** An object, a list or an array of bytes, without its content. */
const OBJECT_BYTES = 64;
/** The longest number in MessagePack. */
const SCALAR_BYTES = 9;

/** Adds up the size of a response, or of its parts. */
export class ResponseSize {
  bytes = 0;
  recordCount = 0;
  /** The part of `bytes` that is in records. */
  recordBytes = 0;

  add(part: unknown): this {
    if (typeof part === 'string') this.bytes += SCALAR_BYTES + 2 * part.length;
    else if (typeof part !== 'object' || part === null) this.bytes += part === undefined ? 0 : SCALAR_BYTES;
    else if (isRecord(part)) this.#addRecord(part);
    else this.#addObject(part);
    return this;
  }

  #addRecord({ key, value }: KvRecord): void {
    const bytes = RECORD_BYTES + key.length + value.length;
    this.bytes += bytes;
    this.recordBytes += bytes;
    this.recordCount += 1;
  }

  #addObject(part: object): void {
    this.bytes += OBJECT_BYTES;
    if (isBytes(part)) this.bytes += part.length;
    else if (Array.isArray(part)) for (const member of part) this.add(member);
    else for (const name in part) this.add(Reflect.get(part, name));
  }
}

export function responseBytes(response: unknown): number {
  return new ResponseSize().add(response).bytes;
}

/** Whether this part of a response is a record. */
export function isRecord(part: object): part is KvRecord {
  return 'modRevision' in part && 'value' in part;
}

/** A response has no views other than bytes. `instanceof` would miss bytes from another JavaScript realm. */
export function isBytes(part: unknown): part is Bytes {
  return ArrayBuffer.isView(part);
}
