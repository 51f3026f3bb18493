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

/** Collects the chunks of a stream, and returns the messages in them. */
class Messages {
  readonly #bytesMax: number;
  #chunks: Uint8Array[] = [];
  /** In bytes, of everything that was not returned. */
  length = 0;
  /** The size of the next message with its prefix; at first only that of the prefix. */
  #wanted = PREFIX_BYTES;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.length += chunk.length;
  }

  /** Returns null if no further message is complete. Throws `EtcdError`. */
  next(): Uint8Array | null {
    if (this.length < this.#wanted) return null;
    const [first = new Uint8Array(0)] = this.#chunks;
    const data = this.#chunks.length === 1 ? first : Buffer.concat(this.#chunks);
    this.#wanted = PREFIX_BYTES + bodyBytes(data, this.#bytesMax);
    this.#chunks = [data];
    if (data.length < this.#wanted) return null;
    const message = data.subarray(PREFIX_BYTES, this.#wanted);
    this.#chunks = [data.subarray(this.#wanted)];
    this.length -= this.#wanted;
    this.#wanted = PREFIX_BYTES;
    return message;
  }

  /** Throws `EtcdError`. */
  end(): void {
    if (this.length > 0) throw new EtcdError(GRPC.INTERNAL, 'the request ends within a message');
  }
}

/** Gets the bytes that were received and not used yet. */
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
