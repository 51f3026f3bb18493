/** Messages in an HTTP/2 stream: a flag for compression, the length in four bytes, and the message. */
import type { Readable } from 'node:stream';
import { EtcdError, etcdError, GRPC } from '../contract/status.ts';

export const PREFIX_BYTES = 5;
/** As in etcd: a little too large a request is refused with its own error, and a larger one with that of gRPC. */
const OVERHEAD_BYTES = 512 * 1024;

/** Writes the length of a message into the prefix with which `data` begins. By default the rest of `data` is the message. */
export function withPrefix(data: Uint8Array, messageBytes: number = data.length - PREFIX_BYTES): Uint8Array {
  new DataView(data.buffer, data.byteOffset).setUint32(1, messageBytes);
  return data;
}

/** The most bytes of messages that may wait in one stream behind the largest one. Copying them takes some 10 ms. */
const BACKLOG_BYTES_MAX = 16 * 1024 * 1024;
const NO_BYTES = new Uint8Array(0);

/**
 * Collects the chunks of a stream, and returns the messages in them. Chunks are copied into one buffer: in a list, each
 * chunk of one byte would keep a whole packet in memory.
 */
class Messages {
  readonly #bytesMax: number;
  /** Begins with the bytes that were not returned yet. The rest is free. */
  #buffer: Uint8Array = NO_BYTES;
  /** The number of bytes that were not returned yet. */
  length = 0;
  #isOverfull = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  push(chunk: Uint8Array): void {
    const length = this.length + chunk.length;
    this.#isOverfull ||= length > this.#bytesMax + BACKLOG_BYTES_MAX;
    if (this.#isOverfull) return;
    if (this.length === 0) {
      this.#buffer = chunk;
    } else {
      if (length > this.#buffer.length) {
        const larger = Buffer.allocUnsafe(2 * length);
        larger.set(this.#buffer.subarray(0, this.length));
        this.#buffer = larger;
      }
      this.#buffer.set(chunk, this.length);
    }
    this.length = length;
  }

  /** Returns null if no further message is complete. Throws `EtcdError`. */
  next(): Uint8Array | null {
    if (this.#isOverfull) throw etcdError('tooManyRequests');
    if (this.length < PREFIX_BYTES) return null;
    const end = PREFIX_BYTES + bodyBytes(this.#buffer, this.#bytesMax);
    if (this.length < end) return null;
    const message = this.#buffer.subarray(PREFIX_BYTES, end);
    this.length -= end;
    this.#buffer = this.length === 0 ? NO_BYTES : this.#buffer.subarray(end);
    return message;
  }

  /** Throws `EtcdError`. */
  end(): void {
    if (this.length > 0) throw new EtcdError(GRPC.INTERNAL, 'the request ends within a message');
  }
}

/** Reports how many received bytes are still buffered. */
type Held = (bytes: number) => void;

/** Returns the messages of a request as they arrive. Throws `EtcdError`. */
export async function* messagesIn(
  stream: Readable,
  bytesMax: number,
  held: Held = () => {},
): AsyncGenerator<Uint8Array> {
  const messages = new Messages(bytesMax);
  let isEnded = false;
  let wake: (() => void) | null = null;
  // The stream never pauses, because what waits in it would not be counted.
  stream.on('data', (chunk) => {
    if (isEnded) return;
    messages.push(bytesIn(chunk));
    held(messages.length);
    wake?.();
  });
  const end = (): void => {
    isEnded = true;
    wake?.();
  };
  stream.once('end', end);
  stream.once('close', end);
  try {
    for (;;) {
      const next = messages.next();
      if (next !== null) {
        held(messages.length);
        yield next;
      } else if (isEnded) {
        return messages.end();
      } else {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    }
  } finally {
    isEnded = true;
    held(0);
  }
}

/**
 * Returns the only message of a request. Events cost less than an iterator, for which most calls are too short. `hold`
 * is called if the message arrives in several parts.
 */
export async function messageIn(stream: Readable, bytesMax: number, hold: () => Held): Promise<Uint8Array> {
  const messages = new Messages(bytesMax);
  let message: Uint8Array | null = null;
  let held: Held | null = null;
  await new Promise<void>((resolve, reject) => {
    stream.on('data', (chunk) => {
      if (message !== null) return;
      messages.push(bytesIn(chunk));
      try {
        message = messages.next();
      } catch (error) {
        reject(error);
      }
      if (message !== null) return resolve();
      held ??= hold();
      held(messages.length);
    });
    stream.once('end', resolve);
    stream.once('close', resolve);
  }).finally(() => held?.(0));
  if (message !== null) return message;
  messages.end();
  throw new EtcdError(GRPC.INTERNAL, 'the request has no message');
}

function bytesIn(chunk: unknown): Uint8Array {
  if (chunk instanceof Uint8Array) return chunk;
  throw new TypeError('a stream of bytes');
}

function bodyBytes(data: Uint8Array, bytesMax: number): number {
  if (data[0] !== 0) throw new EtcdError(GRPC.UNIMPLEMENTED, 'compressed requests are not supported');
  const length = new DataView(data.buffer, data.byteOffset).getUint32(1);
  if (length <= bytesMax) return length;
  const received = bytesMax + OVERHEAD_BYTES;
  if (length <= received) throw etcdError('requestTooLarge');
  const message = `grpc: received message larger than max (${length} vs. ${received})`;
  throw new EtcdError(GRPC.RESOURCE_EXHAUSTED, message);
}
