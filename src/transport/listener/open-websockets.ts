/** The open WebSockets of a port. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';

import type { Clock } from '../../base/clock.ts';
import { forEachInBatches } from '../sockets/for-each-in-batches.ts';
import { CLOSE_GOING_AWAY, CLOSE_POLICY, closeWith } from '../sockets/websocket-options.ts';
import type { HttpRejection } from './header-checks.ts';
import type { ListenerLimits, ListenerOptions } from './listener-options.ts';
import { sendUnauthorizedClose } from './rejections.ts';

/** How long a rejected client has to read the close frame before its socket is destroyed. */
const CLOSE_GRACE_MS = 1_000;
/** How much a client without credentials may send meanwhile. That is enough for a hello and a close frame. */
const MAX_BYTES_WHILE_CLOSING = 4 * 1024;
/**
 * The most pings and pongs that may arrive at once, or while the client does not read. `ws` responds to each
 * ping immediately, and neither the scheduler nor the memory limit sees these frames.
 */
const MAX_CONTROL_FRAMES = 100;

export class OpenWebSockets {
  readonly #clock: Clock;
  readonly #limits: ListenerLimits;
  readonly #reject: ListenerOptions['reject'];
  /**
   * Maps each open WebSocket to its upgrade request, which is kept so that the credentials can be rechecked.
   * The value is null if the port does not check credentials.
   */
  readonly #sockets = new Map<WebSocket, IncomingMessage | null>();
  #invalidFrames = 0;
  #firstFrameTimeouts = 0;

  constructor(clock: Clock, limits: ListenerLimits, reject: ListenerOptions['reject']) {
    this.#clock = clock;
    this.#limits = limits;
    this.#reject = reject;
  }

  get size(): number {
    return this.#sockets.size;
  }

  get stats(): { readonly invalidFrames: number; readonly firstFrameTimeouts: number } {
    return { invalidFrames: this.#invalidFrames, firstFrameTimeouts: this.#firstFrameTimeouts };
  }

  /**
   * Tracks a new WebSocket and starts its timeouts. `onFirstMessage` is called when its first message
   * arrives.
   */
  add(webSocket: WebSocket, request: IncomingMessage, onFirstMessage: () => void): void {
    this.#sockets.set(webSocket, this.#reject === undefined ? null : request);
    // Disconnect a client that has stopped reading. Use the TCP socket's idle timeout, because it detects
    // progress within a frame, which the WebSocket API does not show.
    request.socket.setTimeout(this.#limits.responseTimeoutMs, () => {
      if (webSocket.bufferedAmount > 0) webSocket.terminate();
    });
    const cancel = this.#clock.schedule(this.#limits.firstFrameTimeoutMs, () => {
      this.#firstFrameTimeouts += 1;
      closeWith(webSocket, CLOSE_POLICY, 'timed out waiting for a client message');
      this.#terminateAfter(webSocket, this.#limits.firstFrameTimeoutMs);
    });
    webSocket.once('message', () => {
      cancel();
      onFirstMessage();
    });
    webSocket.once('close', () => {
      cancel();
      this.#sockets.delete(webSocket);
    });
    this.#limitControlFrames(webSocket, request.socket);
    // Only count protocol violations here, because the `ws` library closes the connection itself (codes 1002,
    // 1008, 1009). This handler is required in any case: an unhandled `error` event would throw.
    webSocket.on('error', (error) => {
      if ('code' in error && String(error.code).startsWith('WS_ERR_')) this.#invalidFrames += 1;
    });
  }

  #limitControlFrames(webSocket: WebSocket, connection: Duplex): void {
    let count = 0;
    connection.prependListener('data', () => {
      if (count > 0 && webSocket.bufferedAmount === 0) count = 0;
    });
    const counted = (): void => {
      count += 1;
      if (count !== MAX_CONTROL_FRAMES + 1) return;
      this.#invalidFrames += 1;
      webSocket.terminate();
    };
    webSocket.on('ping', counted).on('pong', counted);
  }

  /**
   * Closes a WebSocket that was opened only to tell a web page why it is rejected. No memory limit counts its
   * data.
   */
  rejectAfterUpgrade(webSocket: WebSocket, connection: Duplex, rejection: HttpRejection): void {
    let bytes = 0;
    connection.on('data', ({ length }: Buffer) => {
      bytes += length;
      if (bytes <= MAX_BYTES_WHILE_CLOSING || connection.destroyed) return;
      this.#invalidFrames += 1;
      webSocket.terminate();
    });
    this.closeUnauthorized(webSocket, rejection);
  }

  /** Rechecks the credentials of all WebSockets, and closes those that are no longer accepted. */
  recheckCredentials(): void {
    forEachInBatches(this.#clock, [...this.#sockets], ([webSocket, request]) => {
      const rejection = request === null ? null : this.#reject?.(request, 'webSocket');
      if (rejection) this.closeUnauthorized(webSocket, rejection);
    });
  }

  /**
   * Closes a WebSocket with the reason for the rejection. Further messages are ignored, because the client
   * may keep sending and never confirm the close.
   */
  closeUnauthorized(webSocket: WebSocket, rejection: HttpRejection): void {
    webSocket.removeAllListeners('message');
    sendUnauthorizedClose(webSocket, rejection);
    this.#terminateAfter(webSocket, CLOSE_GRACE_MS);
  }

  closeAll(): void {
    for (const socket of this.#sockets.keys()) closeWith(socket, CLOSE_GOING_AWAY, 'the node is stopping');
  }

  /** Destroys the oldest WebSockets, so that at most `keeping` remain. */
  terminateOldest(keeping = 0): void {
    for (const socket of [...this.#sockets.keys()].slice(0, Math.max(0, this.size - keeping))) {
      socket.terminate();
    }
  }

  #terminateAfter(webSocket: WebSocket, delayMs: number): void {
    const cancel = this.#clock.schedule(delayMs, () => webSocket.terminate());
    webSocket.once('close', cancel);
  }
}
