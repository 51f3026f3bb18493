/**
 * A TCP proxy in front of one address. Connections reach the target through two lanes, one per direction.
 *
 * While a lane is closed, no connection is established, as with a dropped SYN. The target does not notice
 * clients that stop trying in the meantime.
 */

import type { AddressInfo, Server, Socket } from 'node:net';
import { connect, createServer } from 'node:net';

import type { Lane } from './lane.ts';
import { Pipe } from './pipe.ts';

export interface ProxyTarget {
  readonly host: string;
  readonly port: number;
}

export class LinkProxy {
  readonly #server: Server;
  readonly #connections = new Set<Connection>();

  private constructor(server: Server) {
    this.#server = server;
  }

  /**
   * Listens on its own port. `forth` is the direction to the target, and `back` the direction of the
   * responses.
   */
  static async listen(target: ProxyTarget, forth: Lane, back: Lane, port = 0): Promise<LinkProxy> {
    const server = createServer({ noDelay: true, allowHalfOpen: true });
    const proxy = new LinkProxy(server);
    server.on('connection', (dialer) => {
      const connection = new Connection(dialer, target, { forth, back });
      proxy.#connections.add(connection);
      connection.onClose(() => proxy.#connections.delete(connection));
    });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(port, '127.0.0.1', resolve);
    });
    return proxy;
  }

  /** HOST:PORT of the proxy. */
  get address(): string {
    const address = this.#server.address();
    if (!isAddressInfo(address)) throw new Error('the proxy does not listen');
    return `127.0.0.1:${address.port}`;
  }

  get connections(): number {
    return this.#connections.size;
  }

  /** Resets all open connections. */
  cut(): void {
    for (const connection of this.#connections) connection.reset();
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    for (const connection of this.#connections) connection.destroy();
    await closed;
  }
}

interface Lanes {
  readonly forth: Lane;
  readonly back: Lane;
}

class Connection {
  readonly #dialer: Socket;
  readonly #target: ProxyTarget;
  readonly #lanes: Lanes;
  readonly #forth: Pipe;
  readonly #ignore: readonly (() => void)[];
  #listener: Socket | null = null;
  #back: Pipe | null = null;
  #onClose: () => void = () => {};
  #open = true;

  constructor(dialer: Socket, target: ProxyTarget, lanes: Lanes) {
    this.#dialer = dialer;
    this.#target = target;
    this.#lanes = lanes;
    for (const lane of [lanes.forth, lanes.back]) if (lane.closed) lane.rejectedAttempt();
    this.#forth = new Pipe(dialer, lanes.forth, () => this.reset());
    this.#ignore = [lanes.forth, lanes.back].map((lane) => lane.onChange(() => this.#laneChanged()));
    this.#watch(dialer);
    this.#establish();
  }

  onClose(listener: () => void): void {
    this.#onClose = listener;
  }

  reset(): void {
    this.#lanes.forth.countReset();
    this.#lanes.back.countReset();
    this.#dialer.resetAndDestroy();
    this.#listener?.resetAndDestroy();
    this.#gone();
  }

  destroy(): void {
    this.#dialer.destroy();
    this.#listener?.destroy();
    this.#gone();
  }

  #laneChanged(): void {
    const { forth, back } = this.#lanes;
    const broken =
      (this.#forth.hasHole && forth.condition.kind !== 'drop') ||
      (this.#back?.hasHole === true && back.condition.kind !== 'drop');
    if (broken) {
      this.reset();
      return;
    }
    this.#establish();
    this.#forth.pump();
    this.#back?.pump();
  }

  /** The SYN and its response must both arrive. */
  #establish(): void {
    const { forth, back } = this.#lanes;
    if (!this.#open || this.#listener !== null || forth.closed || back.closed) return;
    if (this.#forth.ended) {
      this.destroy();
      return;
    }
    const listener = connect({ ...this.#target, noDelay: true, allowHalfOpen: true });
    this.#listener = listener;
    this.#back = new Pipe(listener, back, () => this.reset());
    this.#watch(listener);
    this.#back.deliverTo(this.#dialer);
    listener.once('connect', () => this.#forth.deliverTo(listener));
  }

  #watch(socket: Socket): void {
    socket.on('error', () => {
      // A `close` event always follows.
    });
    socket.once('close', () => this.#settle());
  }

  /** Finished when both sides are closed, or when no connection was established. */
  #settle(): void {
    const listener = this.#listener;
    if (listener === null) {
      this.destroy();
      return;
    }
    if (listener.destroyed && !this.#everConnected(listener)) this.destroy();
    else if (this.#dialer.destroyed && listener.destroyed) this.#gone();
  }

  /** A refused connection never had a remote address. */
  #everConnected(listener: Socket): boolean {
    return listener.bytesRead > 0 || listener.bytesWritten > 0;
  }

  #gone(): void {
    if (!this.#open) return;
    this.#open = false;
    for (const ignore of this.#ignore) ignore();
    this.#forth.close();
    this.#back?.close();
    this.#onClose();
  }
}

function isAddressInfo(address: AddressInfo | string | null): address is AddressInfo {
  return typeof address === 'object' && address !== null;
}
