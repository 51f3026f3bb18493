/**
 * The connection of one etcd client to the node. It passes the node's responses to their calls in small
 * pieces, so that they do not block the event loop, and tells the node how much memory the client's calls
 * hold.
 */
import type { Writable } from 'node:stream';

import type { ApiResponse, ConnectionOpener } from '../../api/connection.ts';
import {
  asQuorateError,
  CONNECTION_CLOSED_ERROR,
  LocalClient,
  requestIdsOf,
} from '../../api/local-client.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import type { QuorateError } from '../../wire/errors.ts';
import type { EncodedPart } from '../protobuf/streamed.ts';

/**
 * The memory of the promises and callbacks of a request or response that waits in a stream, however small it
 * is.
 */
export const PENDING_MESSAGE_OVERHEAD_BYTES = 2 * 1024;

/** How many responses of the node are passed on in a row before other work may run. */
const RESPONSES_PER_PIECE = 8;

interface NodeLinkOptions {
  readonly connect: ConnectionOpener;
  readonly turn: () => Promise<void>;
  /** Called when the node disconnects the client to free memory. */
  readonly onTerminate?: () => void;
}

export class NodeLink extends LocalClient {
  /**
   * Resolves when this client may use the event loop again. Await it before each small step of a long task.
   */
  readonly turn: () => Promise<void>;
  readonly #parts: NodeLinkOptions;
  /** Resolves when all responses that the node has delivered so far were passed to their calls. */
  #dispatched: Promise<void> = Promise.resolve();
  /** The large responses that are currently being encoded. Further responses of the node wait for them. */
  readonly #encoding = new Set<Promise<unknown>>();
  /**
   * For each response stream, a promise that resolves when all responses queued so far have been passed to
   * the stream.
   */
  readonly #written = new WeakMap<Writable, Promise<void>>();
  #unsentBytes = 0;
  #requestBytes = 0;

  constructor(parts: NodeLinkOptions) {
    super(parts.connect);
    this.#parts = parts;
    this.turn = parts.turn;
  }

  /**
   * True if the link has no pending request, no watch, and no response that the etcd client has yet to read.
   */
  get isIdle(): boolean {
    return this.pendingCount === 0 && this.#unsentBytes === 0;
  }

  /**
   * Opens a new connection to the node with the same client identity, for cleanup that must run even if this
   * connection is closed.
   */
  openSiblingLink(): NodeLink {
    return new NodeLink({ connect: this.#parts.connect, turn: this.turn });
  }

  /**
   * Awaits `writing`, a task that encodes a large response, and returns its result. Meanwhile this link holds
   * back further responses of the node. The node sees them as unread and stops responding to this client, so
   * large responses cannot pile up in memory.
   */
  async pauseWhileEncoding<T>(writing: Promise<T>): Promise<T> {
    this.#encoding.add(writing);
    try {
      return await writing;
    } finally {
      this.#encoding.delete(writing);
    }
  }

  /** Adds the size of an unsent response to `unsentBytes`, until the returned function is called. */
  reserveUnsent(bytes: number): () => void {
    this.#addUnsent(bytes);
    return () => this.#addUnsent(-bytes);
  }

  #addUnsent(bytes: number): void {
    this.#unsentBytes += bytes;
    this.connection?.onUnsentBytesChanged();
  }

  /**
   * Writes a response to the etcd client, after earlier responses on the same stream. The response counts in
   * `unsentBytes` until it has been sent, and the promise resolves then. The parts are written one at a time,
   * because Node.js's HTTP/2 would otherwise copy all of them in one event-loop turn. Rejects if a streamed
   * part cannot be read; the stream then ends within a message.
   */
  async writeResponseInOrder(stream: Writable, parts: readonly EncodedPart[]): Promise<void> {
    const hold = (data: Uint8Array): (() => void) =>
      this.reserveUnsent(data.length + PENDING_MESSAGE_OVERHEAD_BYTES);
    // The parts behind a streamed one must not count as unsent, or the node would not respond to the reads
    // for that part.
    const held = parts.every(isBytes) ? parts.map(hold) : [];
    const previous = this.#written.get(stream);
    let flushed = Promise.resolve();
    const writeAll = async (): Promise<void> => {
      await previous;
      for (const [at, part] of parts.entries()) {
        await flushed;
        if (isBytes(part)) {
          flushed = writeAndAwaitFlush(stream, part).then(held[at] ?? hold(part));
          continue;
        }
        for await (const chunk of part.chunks()) {
          if (stream.destroyed || stream.writableEnded) return;
          await writeAndAwaitFlush(stream, chunk).then(hold(chunk));
        }
      }
    };
    const written = writeAll();
    this.#written.set(stream, written);
    await written;
    await flushed;
  }

  /**
   * Counts data that a call has to keep against the client's memory limit, until the returned function is
   * called: a part of a response, or a request of a stream that waits for its response.
   */
  reserveRequestBytes(bytes: number): () => void {
    const setBytes = this.createBufferMeter();
    setBytes(bytes);
    return () => setBytes(0);
  }

  /**
   * Returns a function that counts a growing buffer against the client's memory limit. Call that function
   * with the number of bytes buffered so far, and with 0 when the buffer is released.
   */
  createBufferMeter(): (bytes: number) => void {
    let counted = 0;
    return (bytes) => {
      if (bytes === counted) return;
      this.#requestBytes += bytes - counted;
      counted = bytes;
      this.connection?.setBufferedRequestBytes(this.#requestBytes);
    };
  }

  /** The memory that the calls of this client hold, apart from their unsent responses. */
  get requestBytes(): number {
    return this.#requestBytes;
  }

  override get unsentBytes(): number {
    return this.#unsentBytes;
  }

  override deliver(responses: readonly ApiResponse[], bytes: number): void {
    // Do not call `reserveUnsent`. The node is in the middle of sending, and would react by sending the same
    // responses again.
    this.#unsentBytes += bytes;
    this.#dispatched = this.#dispatched
      .then(() => this.#dispatchInBatches(responses))
      .catch((error: unknown) => this.disconnect(asQuorateError(error)))
      .then(() => this.#addUnsent(-bytes));
  }

  /**
   * Drops the reason. NO_QUORUM would end the watches of etcd's clients, which move to another node after
   * `CONNECTION_CLOSED_ERROR`.
   */
  override interrupt(): void {
    super.interrupt(CONNECTION_CLOSED_ERROR);
  }

  override terminate(): void {
    super.terminate();
    this.#parts.onTerminate?.();
  }

  protected override failPending(reason: QuorateError): void {
    this.#dispatched = this.#dispatched.then(() => this.#failPendingGradually(reason));
  }

  async #failPendingGradually(reason: QuorateError): Promise<void> {
    for (const failure of this.failuresOfPending(reason)) {
      this.routeResponse(failure.id, failure);
      await this.turn();
    }
  }

  async #dispatchInBatches(responses: readonly ApiResponse[]): Promise<void> {
    await this.#waitForDispatchTurn();
    let count = 0;
    for (const response of responses) {
      for (const id of requestIdsOf(response)) {
        this.routeResponse(id, response);
        count += 1;
        if (response.type === 'changes' || count % RESPONSES_PER_PIECE === 0) {
          await this.#waitForDispatchTurn();
        }
      }
    }
  }

  async #waitForDispatchTurn(): Promise<void> {
    if (this.#encoding.size > 0) await Promise.allSettled(this.#encoding);
    await this.turn();
  }
}

/** Resolves when the stream has sent the data, or will never send it. */
async function writeAndAwaitFlush(stream: Writable, data: Uint8Array): Promise<void> {
  if (stream.destroyed || stream.writableEnded) return;
  await new Promise((resolve) => {
    stream.write(data, resolve);
  });
}
