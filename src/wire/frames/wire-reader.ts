/**
 * Reads MessagePack from untrusted senders. A five-byte list header can announce 4 billion elements, and
 * nested headers multiply that. So each announced length is checked against the frame's limits before memory
 * is allocated. Maps, extension types and non-integer numbers are rejected.
 *
 * msgpackr, which writes the frames, has no such limits: one malicious frame of 8 MiB costs it 2.7 s and
 * 458 MiB. A check before it would be nearly as long as this reader.
 */
import { readUtf8 } from '../bytes/utf8.ts';
import type { WireValue } from './wire-value.ts';

/**
 * Thrown for bytes that are not an acceptable MessagePack frame. `tryDecode` catches it and returns a failed
 * result.
 */
export class InvalidFrameError extends Error {
  override readonly name = 'InvalidFrameError';
}

/**
 * Maximum nesting depth of non-empty lists in a frame. The response to a simple read has five levels (frame,
 * response, result, records, record), and each of the 129 levels of a transaction adds two.
 */
const MAX_DEPTH = 272;

const TRUNCATED = 'the frame is truncated';

/**
 * Converts the bytes of one number. Most frames have a few numbers, and a `DataView` of each frame costs
 * more.
 */
const SCRATCH = new DataView(new ArrayBuffer(8));

/**
 * Reads the MessagePack values of a frame in order. Byte strings are returned as views of the frame, so they
 * keep the frame in memory unless the caller copies them. The methods throw `InvalidFrameError` for invalid
 * input.
 */
export class WireReader {
  readonly #bytes: Uint8Array;
  readonly #maxElements: number;
  #elements = 0;
  /** The current nesting depth: the number of lists that were entered and not left yet. */
  #depth = 0;
  #at = 0;

  constructor(bytes: Uint8Array, maxElements: number) {
    this.#bytes = bytes;
    this.#maxElements = maxElements;
  }

  /** The position of the next value. */
  get at(): number {
    return this.#at;
  }

  /** The total number of elements in all lists that were entered or skipped so far. */
  get elements(): number {
    return this.#elements;
  }

  /** The number of lists that were entered and not left yet. */
  get depth(): number {
    return this.#depth;
  }

  /** Returns to an earlier position. The arguments are the values that the getters had there. */
  rewind(at: number, elements: number, depth: number): void {
    this.#at = at;
    this.#elements = elements;
    this.#depth = depth;
  }

  expectEnd(): void {
    if (this.#at < this.#bytes.length) throw new InvalidFrameError('unexpected bytes after the frame');
  }

  get isAtList(): boolean {
    const type = this.#bytes[this.#at] ?? 0;
    return (type & 0xf0) === 0x90 || type === 0xdc || type === 0xdd;
  }

  /** If the next value is nil, consumes it and returns true. Otherwise consumes nothing and returns false. */
  skipNil(): boolean {
    if (this.#bytes[this.#at] !== 0xc0) return false;
    this.#at += 1;
    return true;
  }

  /**
   * Begins a list and returns its length. The caller must call `leaveList` after the last element. Returns -1
   * and reads nothing if the next value is not a list.
   */
  enterList(): number {
    if (!this.isAtList) return -1;
    const type = this.#byte();
    const length = type < 0xa0 ? type & 0x0f : type === 0xdc ? this.#uint16() : this.#uint32();
    if (length === 0) {
      this.#depth += 1;
      return 0;
    }
    this.#elements += length;
    if (this.#elements > this.#maxElements) {
      throw new InvalidFrameError(`more than ${this.#maxElements} elements`);
    }
    if (this.#depth >= MAX_DEPTH) throw new InvalidFrameError(`nested deeper than ${MAX_DEPTH}`);
    this.#depth += 1;
    return length;
  }

  leaveList(): void {
    this.#depth -= 1;
  }

  /** Skips the next value without building its lists. The limits for elements and depth still apply. */
  skip(): void {
    const length = this.enterList();
    if (length >= 0) {
      for (let at = 0; at < length; at += 1) this.skip();
      return this.leaveList();
    }
    const type = this.#bytes[this.#at] ?? 0;
    // Skip any float, so that a number out of range is an error of its message and not of the frame.
    if (type === 0xca || type === 0xcb) return void this.#advanceOffset(type === 0xca ? 5 : 9);
    if (type < 0xc4 || type > 0xc6) {
      this.read();
      return;
    }
    this.#at += 1;
    this.#advanceOffset(type === 0xc4 ? this.#byte() : type === 0xc5 ? this.#uint16() : this.#uint32());
  }

  /** Reads a value of any type. */
  read(): WireValue {
    const type = this.#byte();
    if (type < 0x80) return type;
    if (type >= 0xe0) return type - 256;
    if (type >= 0xa0 && type < 0xc0) return this.#readString(type & 0x1f);
    if (type < 0x90) throw new InvalidFrameError('unexpected map in a frame');
    if (type < 0xa0 || type === 0xdc || type === 0xdd) return this.#readList();
    return this.#readByTypeByte(type);
  }

  #readByTypeByte(type: number): WireValue {
    switch (type) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4:
        return this.#readBinary(this.#byte());
      case 0xc5:
        return this.#readBinary(this.#uint16());
      case 0xc6:
        return this.#readBinary(this.#uint32());
      case 0xcb:
        return this.#readFloatAsSafeInteger();
      case 0xcc:
        return this.#byte();
      case 0xcd:
        return this.#uint16();
      case 0xce:
        return this.#uint32();
      case 0xcf:
        return this.#readIntoScratchView(8).getBigUint64(0);
      case 0xd0:
        return this.#readIntoScratchView(1).getInt8(0);
      case 0xd1:
        return this.#readIntoScratchView(2).getInt16(0);
      case 0xd2:
        return this.#readIntoScratchView(4).getInt32(0);
      case 0xd3:
        return this.#readIntoScratchView(8).getBigInt64(0);
      case 0xd9:
        return this.#readString(this.#byte());
      case 0xda:
        return this.#readString(this.#uint16());
      case 0xdb:
        return this.#readString(this.#uint32());
      default:
        throw new InvalidFrameError(`unexpected type 0x${type.toString(16)} in a frame`);
    }
  }

  /** Reads a list whose type byte was just consumed. */
  #readList(): WireValue {
    this.#at -= 1;
    const length = this.enterList();
    const values: WireValue[] = [];
    for (let at = 0; at < length; at += 1) values.push(this.read());
    this.leaveList();
    return values;
  }

  #readFloatAsSafeInteger(): number {
    const value = this.#readIntoScratchView(8).getFloat64(0);
    // Accept only safe integers. Negative zero is rejected too, because it would not survive being encoded
    // again.
    if (Number.isSafeInteger(value) && !Object.is(value, -0)) return value;
    throw new InvalidFrameError('unexpected float in a frame');
  }

  #readString(length: number): string {
    const at = this.#advanceOffset(length);
    try {
      return readUtf8(this.#bytes, at, at + length);
    } catch {
      throw new InvalidFrameError('a string is not UTF-8');
    }
  }

  #readBinary(length: number): Uint8Array {
    const at = this.#advanceOffset(length);
    // Create a plain Uint8Array view even if the frame is a Buffer, whose `subarray` takes twice as long.
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + at, length);
  }

  #byte(): number {
    const byte = this.#bytes[this.#at];
    if (byte === undefined) throw new InvalidFrameError(TRUNCATED);
    this.#at += 1;
    return byte;
  }

  #uint16(): number {
    return this.#readIntoScratchView(2).getUint16(0);
  }

  #uint32(): number {
    return this.#readIntoScratchView(4).getUint32(0);
  }

  /** Consumes the `count` bytes of a number, and returns `SCRATCH` with a copy of them at its start. */
  #readIntoScratchView(count: number): DataView {
    const from = this.#advanceOffset(count);
    for (let at = 0; at < count; at += 1) SCRATCH.setUint8(at, this.#bytes[from + at] ?? 0);
    return SCRATCH;
  }

  /**
   * Advances by `count` bytes and returns the offset at which they start. Throws `InvalidFrameError` if the
   * frame is too short.
   */
  #advanceOffset(count: number): number {
    const at = this.#at;
    this.#at = at + count;
    if (this.#at > this.#bytes.length) throw new InvalidFrameError(TRUNCATED);
    return at;
  }
}

/**
 * Returns the first element of the next list without consuming it; null if the next value is not a non-empty
 * list.
 */
export function peekFirstElement(from: WireReader): WireValue {
  const { at, elements, depth } = from;
  const first = from.enterList() > 0 ? from.read() : null;
  from.rewind(at, elements, depth);
  return first;
}
