import type { HostProcess } from '../../network/host-process.ts';
import type { Network } from '../../network/network.ts';
import type { SimulatedSocket } from '../../network/simulated-socket.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

/**
 * The route of one client through a TCP load balancer. The client has a single connection, so it reports
 * `isReconnecting` after each move.
 */
export class BalancedRoute {
  /** The node that the balancer prefers for this client. */
  readonly home: SimulatedNode;
  readonly #network: Network;
  #backend: SimulatedNode;
  #socket: SimulatedSocket | null = null;

  constructor(network: Network, home: SimulatedNode) {
    this.home = home;
    this.#network = network;
    this.#backend = home;
  }

  dial(from: HostProcess): SimulatedSocket {
    this.#socket = this.#network.dial(from, this.#backend.settings.clientListen);
    return this.#socket;
  }

  /** Closes the client's connection, and sends its next one to `backend`. */
  moveTo(backend: SimulatedNode): void {
    this.#backend = backend;
    this.#socket?.terminate();
  }
}
