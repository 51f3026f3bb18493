import { UINT53_BYTES, uint53FromHalves } from './uint53.ts';

const NOTHING = /* @__PURE__ */ new Uint8Array(0);

/**
 * Stands in place of the 2-byte length of a key that has this many bytes or more. A 4-byte length follows.
 */
export const LONG_KEY_MARKER = 0xffff;

/**
 * Reads binary fields in order. A read past the end returns zero or empty bytes instead of throwing, so the
 * caller checks `isComplete` once after the last field. Returned bytes are views of the input.
 *
 * Every node creates a reader for every write, so the reader avoids a DataView, which would double its cost.
 */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #end: number;
  #at: number;
  #isTruncated = false;

  /** Creates a reader for the range [from, end) of `bytes`. */
  constructor(bytes: Uint8Array, from = 0, end: number = bytes.length) {
    if (end > bytes.length) throw new RangeError(`cannot read up to offset ${end} of ${bytes.length} bytes`);
    this.#bytes = bytes;
    this.#at = from;
    this.#end = end;
  }

  get isComplete(): boolean {
    return !this.#isTruncated && this.#at === this.#end;
  }

  /** Whether a read went past the end of the input. */
  get isTruncated(): boolean {
    return this.#isTruncated;
  }

  byte(): number {
    const at = this.#advanceOffset(1);
    return at < 0 ? 0 : (this.#bytes[at] ?? 0);
  }

  uint16(): number {
    const at = this.#advanceOffset(2);
    return at < 0 ? 0 : this.#uint16(at);
  }

  uint32(): number {
    const at = this.#advanceOffset(4);
    return at < 0 ? 0 : this.#uint32(at);
  }

  /** Reads an 8-byte unsigned integer. Returns -1 if it exceeds `Number.MAX_SAFE_INTEGER`. */
  uint53(): number {
    const at = this.#advanceOffset(UINT53_BYTES);
    return at < 0 ? 0 : uint53FromHalves(this.#uint32(at), this.#uint32(at + 4));
  }

  int64(): bigint {
    const at = this.#advanceOffset(8);
    // Fast path: return 0n without creating a DataView. Most session and lease ids in requests are 0 (none).
    if (at < 0 || (this.#uint32(at) === 0 && this.#uint32(at + 4) === 0)) return 0n;
    const { buffer, byteOffset } = this.#bytes;
    return new DataView(buffer, byteOffset + at).getBigInt64(0);
  }

  /** Reads a byte string that is prefixed with a 1-byte length. */
  bytes8(): Uint8Array {
    return this.#readBytes(this.byte());
  }

  /**
   * Reads a byte string that is prefixed with a 2-byte length, or with `LONG_KEY_MARKER` and a 4-byte length.
   */
  key(): Uint8Array {
    const length = this.uint16();
    if (length < LONG_KEY_MARKER) return this.#readBytes(length);
    const key = this.bytes32();
    // Reject the long form of a short key, so that every key has one encoding.
    this.#isTruncated ||= key.length < LONG_KEY_MARKER;
    return key;
  }

  /** Reads a byte string that is prefixed with a 4-byte length. */
  bytes32(): Uint8Array {
    const at = this.#advanceOffset(4);
    return at < 0 ? NOTHING : this.#readBytes(this.#uint32(at));
  }

  #readBytes(length: number): Uint8Array {
    const at = this.#advanceOffset(length);
    // Create a plain Uint8Array view even if the input is a Buffer, whose `subarray` takes twice as long.
    return at < 0 ? NOTHING : new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + at, length);
  }

  #uint16(at: number): number {
    return ((this.#bytes[at] ?? 0) << 8) | (this.#bytes[at + 1] ?? 0);
  }

  #uint32(at: number): number {
    return this.#uint16(at) * 0x1_0000 + this.#uint16(at + 2);
  }

  /** Advances by `count` bytes and returns the offset at which they start; -1 if the input is too short. */
  #advanceOffset(count: number): number {
    const at = this.#at;
    if (this.#isTruncated || at + count > this.#end) {
      this.#isTruncated = true;
      return -1;
    }
    this.#at = at + count;
    return at;
  }
}
