/**
 * A port that forwards connections to a node, and keeps its address when that node stops. The demo and test
 * clusters put it in front of the nodes that they host.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

import { type Endpoint, formatEndpoint } from '../../wire/names/endpoints.ts';

const SOCKET_OPTIONS = { noDelay: true, allowHalfOpen: true };

/** Returns the target of a new connection, or null to close the connection. Must not reject. */
type ChooseTarget = () => Endpoint | null | Promise<Endpoint | null>;

export class TcpProxy {
  readonly #server = createServer(SOCKET_OPTIONS, (socket) => void this.#forward(socket));
  readonly #sockets = new Set<Socket>();
  #chooseTarget: ChooseTarget = () => null;
  #address = '';

  /** The address as `host:port`, once `open` has resolved. */
  get address(): string {
    return this.#address;
  }

  async open(address: Endpoint): Promise<void> {
    // Without `exclusive`, the workers of `node:cluster` would share one port.
    await once(this.#server.listen({ ...address, exclusive: true }), 'listening');
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') throw new Error('the proxy has no TCP address');
    this.#address = formatEndpoint({ host: bound.address, port: bound.port });
    // Later errors come from accept(2). Each loses one connection, which its client makes again.
    this.#server.on('error', () => {});
  }

  forwardTo(chooseTarget: ChooseTarget): void {
    this.#chooseTarget = chooseTarget;
  }

  /** Closes all connections, and every new one until the next `forwardTo`. */
  disconnect(): void {
    this.#chooseTarget = () => null;
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.disconnect();
    await new Promise((resolve) => {
      this.#server.close(resolve);
    });
  }

  async #forward(outer: Socket): Promise<void> {
    this.#track(outer);
    const target = await this.#chooseTarget();
    if (target === null || outer.destroyed) return void outer.destroy();
    const inner = connect({ ...target, ...SOCKET_OPTIONS });
    this.#track(inner);
    outer.on('error', () => inner.destroy()).pipe(inner);
    inner.on('error', () => outer.destroy()).pipe(outer);
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    // A client may reset its connection before the target has been chosen.
    socket.on('error', () => {});
  }
}
