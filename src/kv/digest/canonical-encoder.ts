/**
 * Encodes a response as canonical bytes, which are used only to hash the response. Each value
 * is a type tag followed by its content; lists and objects begin with their length. Object fields are sorted
 * by name, so that the encoding does not depend on how the object was built.
 */
import { InvariantError } from '../../base/assert.ts';
import type { KvRecord } from '../../ops/records.ts';
import { isBytes, isRecord } from '../../ops/response-size.ts';

const TAG = {
  null: 0,
  false: 1,
  true: 2,
  number: 3,
  bigint: 4,
  string: 5,
  bytes: 6,
  list: 7,
  object: 8,
  record: 9,
} as const;
const INITIAL_BUFFER_BYTES = 1_024;
/**
 * If the encoder's buffer has grown beyond this many bytes, the next smaller `write` replaces it. Otherwise
 * each encoder could retain 16 MiB after one large response.
 */
const MAX_RETAINED_BYTES = 1 << 20;

/** The name of an object field, and that name's encoded bytes. */
interface EncodedFieldName {
  readonly name: string;
  readonly encoded: Uint8Array;
}

export class CanonicalEncoder {
  #view = new DataView(new ArrayBuffer(INITIAL_BUFFER_BYTES));
  /** The output buffer as a byte array. It shares its memory with `#view`. */
  #buffer = new Uint8Array(this.#view.buffer);
  #length = 0;
  /**
   * Cache of sorted and encoded field names, keyed by an object's list of field names. The cache pays off
   * because one response may contain ten thousand results that all have the same fields.
   */
  readonly #fields = new Map<string, readonly EncodedFieldName[]>();

  /** The buffer with the encoded bytes. Valid until the next call of `write`. */
  get view(): DataView {
    return this.#view;
  }

  get length(): number {
    return this.#length;
  }

  /** Encodes `value`, replacing the previous output. `bytes` is the expected encoded size, if known. */
  write(value: unknown, bytes = INITIAL_BUFFER_BYTES): void {
    this.#length = 0;
    if (this.#view.byteLength > Math.max(MAX_RETAINED_BYTES, 2 * bytes) || this.#view.byteLength < bytes) {
      this.#setBuffer(new Uint8Array(bytes));
    }
    this.#writeValue(value);
  }

  #setBuffer(bytes: Uint8Array<ArrayBuffer>): void {
    this.#buffer = bytes;
    this.#view = new DataView(bytes.buffer);
  }

  #writeValue(value: unknown): void {
    if (value === null) this.#writeByte(TAG.null);
    else if (typeof value === 'boolean') this.#writeByte(value ? TAG.true : TAG.false);
    else if (typeof value === 'number') this.#writeNumber(value);
    else if (typeof value === 'bigint') this.#writeBigint(value);
    else if (typeof value === 'string') this.#writeString(value);
    else if (isBytes(value)) this.#writeBytes(value);
    else if (typeof value === 'object') this.#writeListOrObject(value);
    else throw new InvariantError(`cannot encode a value of type ${typeof value} in a response`);
  }

  #writeListOrObject(value: object): void {
    if (Array.isArray(value)) {
      this.#writeTagAndLength(TAG.list, value.length);
      for (const member of value) this.#writeValue(member);
      return;
    }
    if (isRecord(value)) return this.#writeRecord(value);
    const fields = this.#sortedFieldNames(Object.keys(value));
    this.#writeTagAndLength(TAG.object, fields.length);
    for (const { name, encoded } of fields) {
      const at = this.#reserveBytes(encoded.length);
      this.#buffer.set(encoded, at);
      this.#writeValue(Reflect.get(value, name));
    }
  }

  /** Records have fixed fields without names, because one response may contain 30,000 of them. */
  #writeRecord(record: KvRecord): void {
    this.#writeByte(TAG.record);
    this.#writeBytes(record.key);
    this.#writeBytes(record.value);
    this.#writeNumber(record.createRevision);
    this.#writeNumber(record.modRevision);
    this.#writeNumber(record.version);
    this.#writeBigint(record.lease);
    this.#writeValue(record.deadlineMs ?? null);
    this.#writeValue(record.remainingMs ?? null);
  }

  #sortedFieldNames(names: readonly string[]): readonly EncodedFieldName[] {
    const kind = names.join();
    const known = this.#fields.get(kind);
    if (known !== undefined) return known;
    const fields = names.toSorted().map((name) => {
      const at = this.#length;
      this.#writeString(name);
      const encoded = this.#buffer.slice(at, this.#length);
      this.#length = at;
      return { name, encoded };
    });
    this.#fields.set(kind, fields);
    return fields;
  }

  #writeNumber(value: number): void {
    const at = this.#writeTag(TAG.number, 8);
    this.#view.setFloat64(at, value, true);
  }

  #writeBigint(value: bigint): void {
    const at = this.#writeTag(TAG.bigint, 8);
    this.#view.setBigInt64(at, value, true);
  }

  #writeString(value: string): void {
    this.#writeTagAndLength(TAG.string, value.length);
    const at = this.#reserveBytes(2 * value.length);
    for (let i = 0; i < value.length; i += 1) this.#view.setUint16(at + 2 * i, value.charCodeAt(i), true);
  }

  #writeBytes(value: Uint8Array): void {
    this.#writeTagAndLength(TAG.bytes, value.length);
    const at = this.#reserveBytes(value.length);
    this.#buffer.set(value, at);
  }

  #writeTagAndLength(tag: number, length: number): void {
    const at = this.#writeTag(tag, 4);
    this.#view.setUint32(at, length, true);
  }

  #writeByte(value: number): void {
    const at = this.#reserveBytes(1);
    this.#view.setUint8(at, value);
  }

  /**
   * Writes a tag, reserves `count` bytes after it and returns their offset. May replace `#view` with a larger
   * buffer, so read `#view` only after this call.
   */
  #writeTag(tag: number, count: number): number {
    const at = this.#reserveBytes(1 + count);
    this.#view.setUint8(at, tag);
    return at + 1;
  }

  #reserveBytes(count: number): number {
    const at = this.#length;
    this.#length = at + count;
    if (this.#length > this.#view.byteLength) this.#grow();
    return at;
  }

  #grow(): void {
    const before = this.#buffer;
    this.#setBuffer(new Uint8Array(2 * this.#length));
    this.#buffer.set(before);
  }
}
