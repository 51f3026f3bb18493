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
  readonly #received: (frame: Uint8Array) => void;
  #heldBytes = 0;
  #unfinishedBytes = 0;
  #isClosed = false;

  /** `received` gets the frames of the node. */
  constructor(received: (frame: Uint8Array) => void) {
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
    return () => {
      this.#heldBytes -= bytes;
      this.emit('buffered');
    };
  }

  /** Writes an answer to the etcd client. Resolves when the client has taken it; until then its parts are counted. */
  async writeTo(stream: Writable, parts: readonly Uint8Array[]): Promise<void> {
    const written = parts.map(async (part) => {
      const release = this.hold(part.length);
      await new Promise((resolve) => {
        stream.write(part, resolve);
      });
      release();
    });
    await Promise.all(written);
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
    this.#received(frame);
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

  /** Requests are few and complete, so the node's limit for requests in flight is enough. */
  pause(): void {}
  resume(): void {}
}
