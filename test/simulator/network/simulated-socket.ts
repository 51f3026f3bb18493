/**
 * One side of a simulated connection, which behaves like a WebSocket of the `ws` library. Messages arrive in
 * order while the connection lasts. The socket learns of a remote close after a delay, or never (half-open).
 */
import type { DialedSocket } from '../../../src/transport/index.ts';
import type { HostProcess } from './host-process.ts';

export type Delivery =
  | { readonly type: 'frame'; readonly bytes: Uint8Array }
  /** The other side has closed the connection, or its process has ended. */
  | { readonly type: 'end' };

export interface SocketNetwork {
  /** Sends a frame, or the end of the connection, from this socket to the other side. */
  transmit(from: SimulatedSocket, delivery: Delivery): void;
  /** Runs a task later in the process that owns the socket. */
  runLater(socket: SimulatedSocket, delayMs: number, task: () => void): void;
  removeSocket(socket: SimulatedSocket): void;
}

type SocketListener = (...args: never[]) => void;

/** How many bytes the operating system's socket buffer holds before `bufferedAmount` begins to increase. */
const KERNEL_BUFFER_BYTES = 256 * 1024;
/** How long the `ws` library waits for the other side's close frame before it destroys the socket. */
const CLOSE_TIMEOUT_MS = 5_000;

export class SimulatedSocket implements DialedSocket {
  readonly owner: HostProcess;
  readonly #network: SocketNetwork;
  readonly #listeners = new Map<string, SocketListener[]>();
  #state: 'connecting' | 'open' | 'closing' | 'closed' = 'connecting';
  #other: SimulatedSocket | null = null;
  #paused = false;
  /** Deliveries that arrived while the socket was paused. `resume` processes them. */
  readonly #unread: Delivery[] = [];
  #bytesInFlight = 0;
  readonly #scale: number;
  /**
   * The `sent` callbacks that wait for the send buffer to drain. Each callback is called once another
   * `leftBytes` bytes have left the buffer.
   */
  readonly #sendCallbacks: { leftBytes: number; readonly sent: () => void }[] = [];

  /** `scale` multiplies the size of messages in transit, so that a few of them fill the buffers. */
  constructor(owner: HostProcess, network: SocketNetwork, scale = 1) {
    this.owner = owner;
    this.#network = network;
    this.#scale = scale;
  }

  get other(): SimulatedSocket | null {
    return this.#other;
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  get bufferedAmount(): number {
    return Math.max(0, this.#scale * this.#bytesInFlight - KERNEL_BUFFER_BYTES);
  }

  on(event: 'message', listener: (data: unknown, isBinary: boolean) => void): void;
  on(event: 'connected' | 'open' | 'close', listener: () => void): void;
  on(event: 'unfinished', listener: (bytes: number) => void): void;
  on(event: 'error', listener: (error: Error) => void): void;
  on(
    event: 'unexpected-response',
    listener: (request: unknown, response: { readonly statusCode?: number | undefined }) => void,
  ): void;
  on(event: string, listener: SocketListener): void {
    const listeners = this.#listeners.get(event);
    if (listeners === undefined) this.#listeners.set(event, [listener]);
    else listeners.push(listener);
  }

  send(frame: Uint8Array, sent?: () => void): void {
    if (this.#state !== 'open') {
      if (sent !== undefined) this.#network.runLater(this, 0, sent);
      return;
    }
    this.#bytesInFlight += frame.length;
    // The frame is copied, because the sender may reuse its memory after the `sent` callback.
    this.#network.transmit(this, { type: 'frame', bytes: new Uint8Array(frame) });
    if (sent === undefined) return;
    const leftBytes = this.bufferedAmount / this.#scale;
    if (leftBytes === 0) this.#network.runLater(this, 0, sent);
    else this.#sendCallbacks.push({ leftBytes, sent });
  }

  close(): void {
    if (this.#state === 'closed' || this.#state === 'closing') return;
    if (this.#state === 'connecting') return this.terminate();
    this.#state = 'closing';
    this.#network.transmit(this, { type: 'end' });
    this.#network.runLater(this, CLOSE_TIMEOUT_MS, () => this.#end());
  }

  terminate(): void {
    if (this.#state === 'closed') return;
    if (this.#state === 'open') this.#network.transmit(this, { type: 'end' });
    this.#state = 'closing';
    this.#network.runLater(this, 0, () => this.#end());
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    for (const delivery of this.#unread.splice(0)) this.#receive(delivery);
  }

  /**
   * Called by the network when the connection is accepted: links this socket to the socket at the other end.
   */
  connect(other: SimulatedSocket): void {
    this.#other = other;
    if (this.#state === 'connecting') this.#state = 'open';
  }

  /** Called by the network on the dialing side when the connection is established. Emits `open`. */
  emitOpen(): void {
    if (this.#state === 'open') this.#emit('open');
  }

  /**
   * Called by the network if no process listens at the dialed address. Emits ECONNREFUSED and closes the
   * socket.
   */
  rejectConnection(reason: string): void {
    if (this.#state !== 'connecting') return;
    this.#emit('error', Object.assign(new Error(reason), { code: 'ECONNREFUSED' }));
    this.#end();
  }

  /** Called by the network to reset the connection. Emits ECONNRESET and closes the socket. */
  reset(): void {
    if (this.#state === 'closed') return;
    this.#emit('error', Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' }));
    this.#end();
  }

  /**
   * Frees `bytes` bytes in the send buffer. The network calls this when it has delivered or dropped a frame.
   */
  releaseBytes(bytes: number): void {
    this.#bytesInFlight -= bytes;
    for (const each of this.#sendCallbacks) each.leftBytes -= bytes;
    while (this.#sendCallbacks[0] !== undefined && this.#sendCallbacks[0].leftBytes <= 0) {
      this.#runNextSendCallback();
    }
  }

  #runNextSendCallback(): void {
    const next = this.#sendCallbacks.shift();
    if (next !== undefined) this.#network.runLater(this, 0, next.sent);
  }

  /** Called by the network when a frame, or the end of the connection, arrives at this socket. */
  receive(delivery: Delivery): void {
    if (this.#paused) this.#unread.push(delivery);
    else this.#receive(delivery);
  }

  #receive(delivery: Delivery): void {
    if (this.#state === 'closed') return;
    switch (delivery.type) {
      case 'frame':
        if (this.#state === 'open') this.#emit('message', delivery.bytes, true);
        return;
      case 'end':
        // The other side began the close handshake, so answer with this side's close.
        if (this.#state === 'open') this.#network.transmit(this, { type: 'end' });
        return this.#end();
    }
  }

  #end(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    while (this.#sendCallbacks.length > 0) this.#runNextSendCallback();
    this.#network.removeSocket(this);
    this.#emit('close');
  }

  #emit(event: string, ...args: unknown[]): void {
    for (const listener of this.#listeners.get(event) ?? []) Reflect.apply(listener, undefined, args);
  }
}
