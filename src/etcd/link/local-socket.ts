import { EventEmitter } from 'node:events';
import type { Writable } from 'node:stream';
import type { FrameSocket } from '../../transport/index.ts';

interface Events {
  message: [data: Uint8Array, isBinary: true];
  unfinished: [bytes: number];
  buffered: [];
  /** Emitted when the node forcibly disconnects this client. */
  terminated: [];
  close: [];
  error: [error: Error];
}

/** The memory of the promises and callbacks of a request or response that waits in a stream, however small it is. */
export const PENDING_BYTES = 2 * 1024;

/**
 * An in-process socket that connects the etcd adapter to the node. The node treats it like any other client connection,
 * so the same limits, fair scheduling, permissions and audit trail apply.
 */
export class LocalSocket extends EventEmitter<Events> implements FrameSocket {
  readonly isLocal = true;
  readonly #received: (frame: Uint8Array) => Promise<void>;
  /**
   * For each response stream, a promise that resolves when all responses queued so far have been passed to the stream.
   */
  readonly #written = new WeakMap<Writable, Promise<void>>();
  #heldBytes = 0;
  #unfinishedBytes = 0;
  #isClosed = false;

  /**
   * `received` is called with each frame that the node sends. The frame counts in `bufferedAmount` until the returned
   * promise resolves. It must not reject.
   */
  constructor(received: (frame: Uint8Array) => Promise<void>) {
    super();
    this.#received = received;
  }

  /** Passes a frame to the node. */
  deliver(frame: Uint8Array): void {
    if (!this.#isClosed) this.emit('message', frame, true);
  }

  /**
   * The bytes of responses that the etcd client has not read yet. The node treats this like the `bufferedAmount` of a
   * WebSocket, and stops answering a client that does not read.
   */
  get bufferedAmount(): number {
    return this.#heldBytes;
  }

  /** Adds the size of an unsent response to `bufferedAmount`, until the returned function is called. */
  hold(bytes: number): () => void {
    this.#heldBytes += bytes;
    this.emit('buffered');
    return () => this.#release(bytes);
  }

  #release(bytes: number): void {
    this.#heldBytes -= bytes;
    this.emit('buffered');
  }

  /**
   * Writes a response to the etcd client, after earlier responses on the same stream. The response counts in
   * `bufferedAmount` until it has been sent, and the promise resolves then. The parts are written one at a time,
   * because Node.js's HTTP/2 would otherwise copy all of them in one event-loop turn.
   */
  async writeTo(stream: Writable, parts: readonly Uint8Array[]): Promise<void> {
    const held = parts.map((part) => ({ part, release: this.hold(part.length + PENDING_BYTES) }));
    const previous = this.#written.get(stream);
    let taken = Promise.resolve();
    const writeAll = async (): Promise<void> => {
      await previous;
      for (const { part, release } of held) {
        await taken;
        taken = write(stream, part).then(release);
      }
    };
    const written = writeAll();
    this.#written.set(stream, written);
    await written;
    await taken;
  }

  /**
   * Counts data that a call has to keep against the client's memory limit, until the returned function is called: a
   * part of a response, or a request of a stream that waits for its response.
   */
  gather(bytes: number): () => void {
    const part = this.request();
    part(bytes);
    return () => part(0);
  }

  /**
   * Returns a function that counts one partly received request against the client's memory limit. Call that function
   * with the number of bytes buffered so far, and with 0 when the request is complete.
   */
  request(): (bytes: number) => void {
    let told = 0;
    return (bytes) => {
      if (bytes === told) return;
      this.#unfinishedBytes += bytes - told;
      told = bytes;
      this.emit('unfinished', this.#unfinishedBytes);
    };
  }

  send(frame: Uint8Array, sent?: () => void): void {
    if (this.#isClosed) return;
    // Count the bytes without calling `hold`, which emits `buffered`. The node is in the middle of sending, and would
    // react to that event by sending the same messages again.
    this.#heldBytes += frame.length;
    void this.#received(frame).then(() => this.#release(frame.length));
    if (sent !== undefined) queueMicrotask(sent);
  }

  /** Closes the socket. The `close` event is emitted asynchronously, as on a real socket. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    queueMicrotask(() => this.emit('close'));
  }

  terminate(): void {
    this.close();
    this.emit('terminated');
  }

  /**
   * Does nothing, because this socket cannot be paused. The node's limit on requests in flight provides backpressure.
   */
  pause(): void {}
  resume(): void {}
}

/** Resolves when the stream has sent the data, or will never send it. */
async function write(stream: Writable, data: Uint8Array): Promise<void> {
  if (stream.destroyed || stream.writableEnded) return;
  await new Promise((resolve) => {
    stream.write(data, resolve);
  });
}
