/**
 * A port that forwards connections to a node. It solves two races for free ports: the nodes must know each
 * other's addresses before they start, and the address of a dead node must not go to another test before the
 * restart.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

import { FREE_PORT } from '../../server/config/bound-ports.ts';
import { type Endpoint, formatEndpoint } from '../../wire/names/endpoints.ts';

const SOCKET_OPTIONS = { noDelay: true, allowHalfOpen: true };

export class Relay {
  readonly #server = createServer(SOCKET_OPTIONS, (socket) => this.#forward(socket));
  readonly #sockets = new Set<Socket>();
  #target: Endpoint | null = null;
  #address = '';

  /** The address as `host:port`, once `open` has resolved. */
  get address(): string {
    return this.#address;
  }

  async open(): Promise<void> {
    // Without `exclusive`, the workers of `node:cluster` would share one port.
    await once(this.#server.listen({ ...FREE_PORT, exclusive: true }), 'listening');
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') throw new Error('the relay has no TCP address');
    this.#address = formatEndpoint({ host: bound.address, port: bound.port });
    // Later errors come from accept(2). Each loses one connection, which its client makes again.
    this.#server.on('error', () => {});
  }

  forwardTo(target: Endpoint): void {
    this.#target = target;
  }

  /** Closes all connections, and every new one until the next `forwardTo`. */
  disconnect(): void {
    this.#target = null;
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.disconnect();
    await new Promise((resolve) => {
      this.#server.close(resolve);
    });
  }

  #forward(outer: Socket): void {
    if (this.#target === null) return void outer.destroy();
    const inner = connect({ ...this.#target, ...SOCKET_OPTIONS });
    this.#pipe(outer, inner);
    this.#pipe(inner, outer);
  }

  #pipe(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('close', () => this.#sockets.delete(from));
    from.on('error', () => to.destroy());
    from.pipe(to);
  }
}
