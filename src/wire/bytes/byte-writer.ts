import type { Bytes } from '../../kv/contract/operation-and-query-types.ts';
import { invalidArgumentError, QuorateError } from '../errors.ts';
import { allocateUnsafe } from './allocate.ts';
import { LONG_KEY_MARKER } from './byte-reader.ts';
import { setUint53, UINT53_BYTES } from './uint53.ts';

const UINT16_MAX = 0xffff;

/** Writes the fields of an operation from front to back, in the format that `ByteReader` reads. */
export class ByteWriter {
  #bytes: Uint8Array;
  #at = 0;

  /**
   * `bytes` is the initial buffer size. Pass the final size if it is known, to avoid copying when the buffer
   * grows.
   */
  constructor(bytes: number) {
    this.#bytes = allocateUnsafe(bytes);
  }

  /** Returns everything that was written. */
  get bytes(): Uint8Array {
    return this.#at === this.#bytes.length ? this.#bytes : this.#bytes.subarray(0, this.#at);
  }

  get length(): number {
    return this.#at;
  }

  replaceByte(at: number, value: number): void {
    this.#bytes[at] = value;
  }

  byte(value: number): void {
    const at = this.#reserveBytes(1);
    this.#bytes[at] = value;
  }

  length16(value: number): void {
    if (value > UINT16_MAX) throw new QuorateError('TOO_MANY_OPERATIONS', `list too large: ${value}`);
    this.byte(value >>> 8);
    this.byte(value);
  }

  uint53(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) {
      throw invalidArgumentError(`${value} is not an integer from 0 to 2^53 - 1`);
    }
    const at = this.#reserveBytes(UINT53_BYTES);
    setUint53(this.#view(), at, value);
  }

  /**
   * Writes a signed 64-bit integer. Throws if the value does not fit, because it would silently wrap around.
   */
  int64(value: bigint): void {
    if (BigInt.asIntN(64, value) !== value) {
      throw invalidArgumentError(`${value} does not fit in 64 bits`);
    }
    const at = this.#reserveBytes(8);
    this.#view().setBigInt64(at, value);
  }

  key(key: Bytes): void {
    this.length16(Math.min(key.length, LONG_KEY_MARKER));
    if (key.length >= LONG_KEY_MARKER) this.value(key);
    else this.append(key);
  }

  value(value: Bytes): void {
    const { length } = value;
    this.byte(length >>> 24);
    this.byte(length >>> 16);
    this.byte(length >>> 8);
    this.byte(length);
    this.append(value);
  }

  /** Writes what `write` writes as a value, without a copy. */
  valueInPlace(write: () => void): void {
    const at = this.#reserveBytes(4);
    write();
    this.#view().setUint32(at, this.#at - at - 4);
  }

  append(bytes: Bytes): void {
    const at = this.#reserveBytes(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Reserves `count` bytes and returns their offset. May replace `#bytes` with a larger buffer. */
  #reserveBytes(count: number): number {
    const at = this.#at;
    this.#at = at + count;
    if (this.#at > this.#bytes.length) {
      const written = this.#bytes;
      this.#bytes = allocateUnsafe(2 * this.#at);
      this.#bytes.set(written);
    }
    return at;
  }

  /** Returns a DataView of the buffer. It is created on demand, because a simple put does not need one. */
  #view(): DataView {
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.byteLength);
  }
}
