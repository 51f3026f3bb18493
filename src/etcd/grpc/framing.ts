/**
 * gRPC message framing. Each message in an HTTP/2 stream is prefixed by a compression flag and a four-byte
 * length.
 *
 * Compressed messages are rejected, because a limit on their decompressed size would not limit the work:
 * 1.5 MB of empty deflate blocks take 470 ms. In the thread pool, that would delay the log's writes.
 */
import type { Readable } from 'node:stream';

import { isBytes } from '../../wire/bytes/is-bytes.ts';
import type { CallMeter } from '../contract/call-meter.ts';
import { EtcdError, etcdError, GRPC } from '../contract/etcd-errors.ts';

export const LENGTH_PREFIX_BYTES = 5;
/**
 * Determines which error an oversized request gets, as in etcd. A request that exceeds the size limit by at
 * most this much gets etcd's "request is too large". A larger request gets gRPC's RESOURCE_EXHAUSTED.
 */
const OVERHEAD_BYTES = 512 * 1024;

/**
 * Writes the message length into the five-byte gRPC prefix at the start of `data`, and returns `data`.
 * `messageBytes` defaults to the length of `data` after the prefix.
 */
export function writeLengthPrefix(
  data: Uint8Array,
  messageBytes: number = data.length - LENGTH_PREFIX_BYTES,
): Uint8Array {
  for (let at = 1; at < LENGTH_PREFIX_BYTES; at += 1) {
    data[at] = messageBytes >>> (8 * (LENGTH_PREFIX_BYTES - 1 - at));
  }
  return data;
}

/**
 * Maximum number of request bytes that one stream may buffer, in addition to one message of the maximum size.
 * The limit keeps the buffer small enough to be copied in about 10 ms when it grows.
 */
const MAX_BACKLOG_BYTES = 16 * 1024 * 1024;
const NO_BYTES = new Uint8Array(0);

/**
 * Reassembles gRPC messages from the chunks of a stream. Chunks are copied into one buffer instead of being
 * kept in a list, because even a one-byte chunk would keep its whole network packet in memory.
 */
class MessageBuffer {
  readonly #maxBytes: number;
  /** The first `length` bytes are received data that `next` has not returned yet. The rest is free space. */
  #buffer: Uint8Array = NO_BYTES;
  /** The number of buffered bytes that `next` has not returned yet. */
  length = 0;
  #hasOverflowed = false;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  push(chunk: Uint8Array): void {
    const length = this.length + chunk.length;
    this.#hasOverflowed ||= length > this.#maxBytes + MAX_BACKLOG_BYTES;
    if (this.#hasOverflowed) return;
    if (this.length === 0) {
      this.#buffer = chunk;
    } else {
      if (length > this.#buffer.length) {
        const larger = Buffer.allocUnsafeSlow(this.#capacityFor(length));
        larger.set(this.#buffer.subarray(0, this.length));
        this.#buffer = larger;
      }
      this.#buffer.set(chunk, this.length);
    }
    this.length = length;
  }

  /** Doubles the buffer, but not beyond the end of the first message, which is usually the only one. */
  #capacityFor(length: number): number {
    const end = this.length < LENGTH_PREFIX_BYTES ? 0 : LENGTH_PREFIX_BYTES + readLengthPrefix(this.#buffer);
    return length <= end ? Math.min(2 * length, end) : 2 * length;
  }

  /**
   * The memory that stays allocated for the buffer and for `message`, which may be a small part of a large
   * buffer.
   */
  retainedBytes({ buffer: kept }: Uint8Array): number {
    const { buffer } = this.#buffer;
    return buffer.byteLength + (kept === buffer ? 0 : kept.byteLength);
  }

  /**
   * Returns the next complete message, or null if there is none yet. Throws `EtcdError` if a message is
   * compressed or too large, or if too much is buffered.
   */
  next(): Uint8Array | null {
    if (this.#hasOverflowed) throw etcdError('tooManyRequests');
    if (this.length < LENGTH_PREFIX_BYTES) return null;
    if (this.#buffer[0] !== 0) {
      throw new EtcdError(GRPC.UNIMPLEMENTED, 'compressed requests are not supported');
    }
    const end = LENGTH_PREFIX_BYTES + checkedLength(readLengthPrefix(this.#buffer), this.#maxBytes);
    if (this.length < end) return null;
    const message = this.#buffer.subarray(LENGTH_PREFIX_BYTES, end);
    this.length -= end;
    this.#buffer = this.length === 0 ? NO_BYTES : this.#buffer.subarray(end);
    return message;
  }

  /** Called when the stream closes. Throws `EtcdError` if it closed in the middle of a message. */
  end(): void {
    if (this.length > 0) throw new EtcdError(GRPC.INTERNAL, 'the request message is truncated');
  }
}

const NO_METER: CallMeter = {
  setHeldBytes: () => {},
  onPartialMessage: () => {},
  onMessageComplete: () => {},
};

/**
 * Returns the messages of a request as they arrive. A message counts as held until the next one replaces it,
 * because the handler may keep it. A stream may be silent between messages for any time. Throws `EtcdError`.
 */
export async function* readMessages(
  stream: Readable,
  maxBytes: number,
  meter: CallMeter = NO_METER,
): AsyncGenerator<Uint8Array> {
  const messages = new MessageBuffer(maxBytes);
  let last: Uint8Array = NO_BYTES;
  let isEnded = false;
  let wake: (() => void) | null = null;
  // Buffer all data here instead of pausing the stream. Data inside a paused stream would not count against
  // the client's memory limit.
  stream.on('data', (chunk) => {
    if (isEnded) return;
    messages.push(requireBytes(chunk));
    meter.setHeldBytes(messages.retainedBytes(last));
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
        last = next;
        meter.onMessageComplete();
        meter.setHeldBytes(messages.retainedBytes(last));
        yield last;
      } else if (isEnded) {
        return messages.end();
      } else {
        if (messages.length > 0) meter.onPartialMessage(messages.length);
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    }
  } finally {
    isEnded = true;
    meter.onMessageComplete();
  }
}

/**
 * Reads the single request of a unary or server-streaming call. The message counts as held until the call
 * ends. Throws `EtcdError`.
 */
export async function readUnaryMessage(
  stream: Readable,
  maxBytes: number,
  meter: CallMeter,
): Promise<Uint8Array> {
  const messages = new MessageBuffer(maxBytes);
  const receive = (chunk: unknown): Uint8Array | null => {
    messages.push(requireBytes(chunk));
    let message: Uint8Array | null = null;
    try {
      message = messages.next();
    } finally {
      meter.setHeldBytes(messages.retainedBytes(message ?? NO_BYTES));
    }
    if (message === null) meter.onPartialMessage(messages.length);
    return message;
  };
  // Discard the data that follows the message, which Node.js would buffer up to the flow-control window.
  stream.resume();
  // A small message usually arrives together with the headers. Then the call needs no listeners and no timer.
  const arrived: unknown = stream.destroyed ? null : stream.read();
  const message = receive(arrived ?? NO_BYTES) ?? (await receiveUntilMessage(stream, receive));
  meter.onMessageComplete();
  if (message === null) {
    messages.end();
    throw new EtcdError(GRPC.INTERNAL, 'the request has no message');
  }
  return message;
}

/**
 * Passes the stream's chunks to `receive` until that returns a message. Returns null if the stream ends
 * before.
 */
async function receiveUntilMessage(
  stream: Readable,
  receive: (chunk: unknown) => Uint8Array | null,
): Promise<Uint8Array | null> {
  return await new Promise((resolve, reject) => {
    const onData = (chunk: unknown): void => {
      try {
        const message = receive(chunk);
        if (message === null) return;
        resolve(message);
      } catch (error) {
        reject(error);
      }
      stream.off('data', onData);
    };
    stream.on('data', onData);
    stream.on('end', () => resolve(null));
    stream.on('close', () => resolve(null));
  });
}

function requireBytes(chunk: unknown): Uint8Array {
  if (isBytes(chunk)) return chunk;
  throw new TypeError('the request stream must yield bytes');
}

/** Returns the length of the message whose prefix is at the start of `data`. */
function readLengthPrefix(data: Uint8Array): number {
  let length = 0;
  for (let at = 1; at < LENGTH_PREFIX_BYTES; at += 1) length = 256 * length + (data[at] ?? 0);
  return length;
}

function checkedLength(length: number, maxBytes: number): number {
  if (length <= maxBytes) return length;
  const received = maxBytes + OVERHEAD_BYTES;
  if (length <= received) throw etcdError('requestTooLarge');
  const message = `grpc: received message larger than max (${length} vs. ${received})`;
  throw new EtcdError(GRPC.RESOURCE_EXHAUSTED, message);
}
