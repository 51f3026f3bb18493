/**
 * Decodes a frame a few messages at a time, so that a node can do other work in between. Decoding can take
 * much longer than the frame's size suggests: 2 MiB can contain 130,000 keys, or 1,000 transactions with 128
 * comparisons each.
 */

import type { DecodeResult, FrameLimits } from './decoding.ts';
import { readFrameHeader, tryDecode } from './frame.ts';
import type { Shape } from './shape.ts';
import { WireReader } from './wire-reader.ts';

/**
 * Frames up to this size, in bytes, are decoded in place. A decoded message then points into its frame and
 * keeps the whole frame in memory. That is acceptable for a frame no larger than one socket receive buffer.
 */
const MAX_IN_PLACE_BYTES = 64 * 1024;
/**
 * If a message takes less than `1 / MAX_RETAINED_RATIO` of a large frame, it is copied before decoding.
 * Otherwise the decoded message would point into the frame and keep all of it in memory.
 */
const MAX_RETAINED_RATIO = 4;

/** One element of a MessagePack list takes about 0.2 µs to decode, and as long again to handle. */
const ELEMENT_US = 0.4;
/** The fixed cost of decoding a message, in units of the time to decode one list element. */
const MESSAGE_COST = 16;
/** The cost of skipping one element, in the same units. */
const SKIP_COST = 1 / 8;
/** Receiving and copying this many bytes takes as long as decoding one element of a MessagePack list. */
const BYTES_PER_ELEMENT = 64;

export interface DecodedBatch<T> {
  readonly messages: readonly T[];
  /** The estimated time to decode and handle these messages, in microseconds. */
  readonly costUs: number;
}

/**
 * Estimates the extra decoding cost of a message that contains nested encoded data, such as a transaction, as
 * a number of list elements. `bytes` is the size of the message.
 */
export type CostEstimator<T> = (message: T, bytes: number) => number;

export class IncrementalFrameDecoder<T> {
  readonly #frame: Uint8Array;
  readonly #shape: Pick<Shape<T>, 'read'>;
  readonly #costOf: CostEstimator<T>;
  readonly #reader: WireReader;
  #remaining: number;
  /** A second reader of a large frame, until the frame has been checked. */
  #validator: WireReader | null = null;

  private constructor(
    frame: Uint8Array,
    shape: Pick<Shape<T>, 'read'>,
    costOf: CostEstimator<T>,
    reader: WireReader,
    count: number,
  ) {
    this.#frame = frame;
    this.#shape = shape;
    this.#costOf = costOf;
    this.#reader = reader;
    this.#remaining = count;
  }

  /** Opens a frame for incremental decoding. Reads only its header. */
  static open<T>(
    frame: Uint8Array,
    shape: Pick<Shape<T>, 'read'>,
    limits: FrameLimits,
    costOf: CostEstimator<T>,
  ): DecodeResult<IncrementalFrameDecoder<T>> {
    return tryDecode(() => {
      const { reader, count } = readFrameHeader(frame, limits);
      const decoder = new IncrementalFrameDecoder(frame, shape, costOf, reader, count);
      if (frame.length > MAX_IN_PLACE_BYTES) decoder.#validator = readFrameHeader(frame, limits).reader;
      return decoder;
    });
  }

  get bytes(): number {
    return this.#frame.length;
  }

  get isDone(): boolean {
    return this.#remaining === 0;
  }

  /**
   * Decodes the next messages until their total decoding cost reaches `maxUs` microseconds. There may be none
   * yet.
   */
  take(maxUs: number): DecodeResult<DecodedBatch<T>> {
    return tryDecode(() => {
      const messages: T[] = [];
      let cost = this.#validateOnce();
      while (this.#remaining > 0 && cost * ELEMENT_US < maxUs) {
        const { at, elements } = this.#reader;
        const message = this.#decodeNextMessage();
        messages.push(message);
        this.#remaining -= 1;
        const bytes = this.#reader.at - at;
        cost += MESSAGE_COST + this.#reader.elements - elements + bytes / BYTES_PER_ELEMENT;
        cost += this.#costOf(message, bytes);
      }
      if (this.#remaining === 0) this.#reader.expectEnd();
      return { messages, costUs: cost * ELEMENT_US };
    });
  }

  /**
   * Checks a large frame against the limits in one quick pass, before its first message. Returns the cost.
   */
  #validateOnce(): number {
    const validator = this.#validator;
    if (validator === null) return 0;
    this.#validator = null;
    for (let message = 0; message < this.#remaining; message += 1) validator.skip();
    validator.expectEnd();
    return validator.elements * SKIP_COST;
  }

  /**
   * Decodes the next message. Decoded byte fields are views of their input. So a small message in a large
   * frame is copied first, to keep the message from retaining the whole frame.
   */
  #decodeNextMessage(): T {
    if (this.#frame.length <= MAX_IN_PLACE_BYTES) return this.#shape.read(this.#reader);
    const from = this.#reader.at;
    this.#reader.skip();
    const part = this.#frame.subarray(from, this.#reader.at);
    const isSmall = MAX_RETAINED_RATIO * part.length < this.#frame.length;
    return this.#shape.read(new WireReader(isSmall ? Uint8Array.from(part) : part, part.length));
  }
}
