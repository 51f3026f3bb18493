/** Thrown when the bytes of a LevelDB file end too early or cannot be parsed. */
export class MalformedBytesError extends Error {}

export class ByteCursor {
  readonly #bytes: Uint8Array;
  #at: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = bytes;
    this.#at = at;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  byte(): number {
    const byte = this.#bytes[this.#at];
    if (byte === undefined) throw new MalformedBytesError('unexpected end of data');
    this.#at += 1;
    return byte;
  }

  bytes(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new MalformedBytesError('unexpected end of data');
    const found = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return found;
  }

  /**
   * Reads a varint: seven bits per byte, least significant first. LevelDB always writes the shortest form, so
   * a longer form counts as corruption.
   */
  varint(): number {
    let value = 0;
    for (let scale = 1; scale <= 2 ** 49; scale *= 128) {
      const byte = this.byte();
      value += (byte & 127) * scale;
      if (byte === 0 && scale > 1) break;
      if (byte < 128) return value;
    }
    throw new MalformedBytesError('varint is too long');
  }

  string(): Uint8Array {
    return this.bytes(this.varint());
  }

  /** Reads a little-endian unsigned integer of `width` bytes. The result is exact for up to 6 bytes. */
  littleEndianUint(width: number): number {
    return this.bytes(width).reduceRight((value, byte) => value * 256 + byte, 0);
  }
}
