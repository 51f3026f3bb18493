/**
 * A port that forwards connections to a node, and keeps its address when that node stops. The demo and test
 * clusters put it in front of the nodes that they host. It can delay and drop what it forwards.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

import type { Millis } from '../../base/clock.ts';
import { type Endpoint, formatEndpoint } from '../../wire/names/endpoints.ts';
import { type Direction, ProxiedConnection } from './proxied-connection.ts';

const SOCKET_OPTIONS = { noDelay: true, allowHalfOpen: true };

/** Returns the target of a new connection, or null to close the connection. Must not reject. */
type ChooseTarget = () => Endpoint | null | Promise<Endpoint | null>;

export class TcpProxy {
  readonly #server = createServer(SOCKET_OPTIONS, (socket) => void this.#forward(socket));
  readonly #connections = new Set<ProxiedConnection>();
  readonly #faults = { delayMs: 0, dropped: new Set<Direction>() };
  #chooseTarget: ChooseTarget = () => null;
  #address = '';

  /** The address as `host:port`, once `open` has resolved. */
  get address(): string {
    return this.#address;
  }

  /** The delay in each direction, so a round trip takes twice as long. It also applies to bytes in flight. */
  get delayMs(): Millis {
    return this.#faults.delayMs;
  }

  set delayMs(delayMs: Millis) {
    this.#faults.delayMs = delayMs;
    for (const connection of this.#connections) connection.deliverDue();
  }

  /** Discards what is sent in these directions until `heal`, so that connections hang. */
  drop(...directions: readonly Direction[]): void {
    for (const direction of directions) this.#faults.dropped.add(direction);
  }

  /** Ends all faults, and closes the connections that have lost bytes. */
  heal(): void {
    this.#faults.dropped.clear();
    for (const connection of this.#connections) if (connection.hasLostPackets) connection.destroy();
    this.delayMs = 0;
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
    for (const connection of this.#connections) connection.destroy();
  }

  async close(): Promise<void> {
    this.disconnect();
    await new Promise((resolve) => {
      this.#server.close(resolve);
    });
  }

  async #forward(client: Socket): Promise<void> {
    const connection = new ProxiedConnection(client, this.#faults, () =>
      this.#connections.delete(connection),
    );
    this.#connections.add(connection);
    if (this.#faults.dropped.has('requests')) return connection.hang();
    const target = await this.#chooseTarget();
    if (target === null || client.destroyed) return connection.destroy();
    connection.relayTo(connect({ ...target, ...SOCKET_OPTIONS }));
  }
}
