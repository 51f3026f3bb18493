/** The open WebSockets of a port. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import type { HttpRefusal } from './admission.ts';
import type { Clock } from '../sockets/clock.ts';
import { inTurns } from '../sockets/in-turns.ts';
import type { ListenerLimits, ListenerOptions } from './listener-options.ts';
import { turnOut } from './refusals.ts';
import { CLOSE_GOING_AWAY, CLOSE_POLICY, closeWith } from '../sockets/socket-options.ts';

/** How long a refused client has to read the close frame before its socket is destroyed. */
const FAREWELL_MS = 1_000;
/** How much a client without credentials may send meanwhile. That is enough for a hello and a close frame. */
const FAREWELL_BYTES = 4 * 1024;
/**
 * The most pings and pongs that may arrive at once, or while the client does not read. `ws` answers each ping
 * immediately, and neither the scheduler nor the memory limit sees these frames.
 */
const CONTROL_FRAMES_MAX = 100;

export class OpenSockets {
  readonly #clock: Clock;
  readonly #limits: ListenerLimits;
  readonly #refuse: ListenerOptions['refuse'];
  /**
   * Maps each open WebSocket to its upgrade request, which is kept so that the credentials can be rechecked. The value
   * is null if the port does not check credentials.
   */
  readonly #sockets = new Map<WebSocket, IncomingMessage | null>();
  #invalidFrames = 0;
  #firstFrameTimeouts = 0;

  constructor(clock: Clock, limits: ListenerLimits, refuse: ListenerOptions['refuse']) {
    this.#clock = clock;
    this.#limits = limits;
    this.#refuse = refuse;
  }

  get size(): number {
    return this.#sockets.size;
  }

  get stats(): { readonly invalidFrames: number; readonly firstFrameTimeouts: number } {
    return { invalidFrames: this.#invalidFrames, firstFrameTimeouts: this.#firstFrameTimeouts };
  }

  /** Tracks a new WebSocket and starts its timeouts. `heard` is called when its first message arrives. */
  add(webSocket: WebSocket, request: IncomingMessage, heard: () => void): void {
    this.#sockets.set(webSocket, this.#refuse === undefined ? null : request);
    // Disconnect a client that has stopped reading. Use the TCP socket's idle timeout, because it detects progress
    // within a frame, which the WebSocket API does not show.
    request.socket.setTimeout(this.#limits.answerTimeoutMs, () => {
      if (webSocket.bufferedAmount > 0) webSocket.terminate();
    });
    const cancel = this.#clock.schedule(this.#limits.firstFrameTimeoutMs, () => {
      this.#firstFrameTimeouts += 1;
      closeWith(webSocket, CLOSE_POLICY, 'the client sent no message in time');
      this.#cutAfter(webSocket, this.#limits.firstFrameTimeoutMs);
    });
    webSocket.once('message', () => {
      cancel();
      heard();
    });
    webSocket.once('close', () => {
      cancel();
      this.#sockets.delete(webSocket);
    });
    this.#limitControlFrames(webSocket, request.socket);
    // Only count protocol violations here, because the `ws` library closes the connection itself (codes 1002, 1008,
    // 1009). This handler is required in any case: an unhandled `error` event would throw.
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
      if (count !== CONTROL_FRAMES_MAX + 1) return;
      this.#invalidFrames += 1;
      webSocket.terminate();
    };
    webSocket.on('ping', counted).on('pong', counted);
  }

  /** Closes a WebSocket that was opened only to tell a web page why it is refused. No memory limit counts its data. */
  turnAway(webSocket: WebSocket, connection: Duplex, refusal: HttpRefusal): void {
    let bytes = 0;
    connection.on('data', ({ length }: Buffer) => {
      bytes += length;
      if (bytes <= FAREWELL_BYTES || connection.destroyed) return;
      this.#invalidFrames += 1;
      webSocket.terminate();
    });
    this.turnOut(webSocket, refusal);
  }

  /** Rechecks the credentials of all WebSockets, and closes those that are no longer accepted. */
  judgeAgain(): void {
    inTurns(this.#clock, [...this.#sockets], ([webSocket, request]) => {
      const refusal = request === null ? null : this.#refuse?.(request, 'webSocket');
      if (refusal) this.turnOut(webSocket, refusal);
    });
  }

  /**
   * Closes a WebSocket with the reason for the refusal. Further messages are ignored, because the client may keep
   * sending and never confirm the close.
   */
  turnOut(webSocket: WebSocket, refusal: HttpRefusal): void {
    webSocket.removeAllListeners('message');
    turnOut(webSocket, refusal);
    this.#cutAfter(webSocket, FAREWELL_MS);
  }

  sayGoodbye(): void {
    for (const socket of this.#sockets.keys()) closeWith(socket, CLOSE_GOING_AWAY, 'the node is stopping');
  }

  /** Destroys the oldest WebSockets, so that at most `keeping` remain. */
  cut(keeping = 0): void {
    for (const socket of [...this.#sockets.keys()].slice(0, Math.max(0, this.size - keeping)))
      socket.terminate();
  }

  #cutAfter(webSocket: WebSocket, delayMs: number): void {
    const cancel = this.#clock.schedule(delayMs, () => webSocket.terminate());
    webSocket.once('close', cancel);
  }
}
