import { EventEmitter } from 'node:events';
import type { Writable } from 'node:stream';
import type { FrameSocket } from '../../transport/index.ts';

interface Events {
  message: [data: Uint8Array, isBinary: true];
  unfinished: [bytes: number];
  buffered: [];
  /** The node gives up this client. */
  terminated: [];
  close: [];
  error: [error: Error];
}

/**
 * The node's end of a client connection within the same process. To the node it is a client like any other, so the same
 * limits, shares, rights and audit trail apply.
 */
export class LocalSocket extends EventEmitter<Events> implements FrameSocket {
  readonly isLocal = true;
  readonly #received: (frame: Uint8Array) => Promise<void>;
  /** For each stream, resolves when all answers so far were passed to it. */
  readonly #written = new WeakMap<Writable, Promise<void>>();
  #heldBytes = 0;
  #unfinishedBytes = 0;
  #isClosed = false;

  /** `received` gets the frames of the node. A frame counts as an unread answer until its promise resolves. */
  constructor(received: (frame: Uint8Array) => Promise<void>) {
    super();
    this.#received = received;
  }

  /** Passes a frame to the node. */
  deliver(frame: Uint8Array): void {
    if (!this.#isClosed) this.emit('message', frame, true);
  }

  /**
   * The answers that the etcd client has not taken. The node treats them like the unsent bytes of a WebSocket, and stops
   * answering a client that does not read.
   */
  get bufferedAmount(): number {
    return this.#heldBytes;
  }

  /** Counts an answer for the etcd client until the returned function is called. */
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
   * Writes an answer to the etcd client, behind earlier answers to the same stream. Resolves when the client has taken
   * it; until then it is counted. Parts are written one at a time, because HTTP/2 copies all that it has in one turn.
   */
  async writeTo(stream: Writable, parts: readonly Uint8Array[]): Promise<void> {
    const held = parts.map((part) => ({ part, release: this.hold(part.length) }));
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
   * Counts a part of an answer that can be sent only with the rest, until the returned function is called. It uses the
   * client's memory like an incomplete request.
   */
  gather(bytes: number): () => void {
    const part = this.request();
    part(bytes);
    return () => part(0);
  }

  /**
   * Returns a function that reports the memory of an incomplete request, and 0 when it is complete. The node counts it
   * like an incomplete message of a WebSocket.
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
    // There is no event `buffered` here: on that event the node would send the same messages again.
    this.#heldBytes += frame.length;
    // A rejection is a broken invariant, and ends the process.
    void this.#received(frame).then(() => this.#release(frame.length));
    if (sent !== undefined) queueMicrotask(sent);
  }

  /** The event follows later, as with a real connection. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    queueMicrotask(() => this.emit('close'));
  }

  terminate(): void {
    this.close();
    this.emit('terminated');
  }

  /** Does nothing: the node's limit for requests in flight is the only backpressure here. */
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
