/**
 * Limits the number of connections on a port. At the limit, the port still accepts a new connection and
 * evicts an old one. Otherwise a few hundred idle connections from one address could lock out all other
 * clients, including health checks.
 */
import type { Socket } from 'node:net';

import type { Clock } from '../../base/clock.ts';
import { ipv4AddressOrIpv6Prefix } from '../../wire/names/client-address.ts';

interface TrackedConnection {
  readonly network: string;
  readonly at: number;
}

export class ConnectionLimit {
  #max: number;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #graceMs: number;
  readonly #connections = new Map<Socket, TrackedConnection>();
  /** The connections of each remote network (an IPv4 address or an IPv6 /64 prefix), oldest first. */
  readonly #byNetwork = new Map<string, Set<Socket>>();

  /**
   * `max` is the connection limit. `graceMs` is a grace period in which a connection can finish its
   * handshake. If the connection that would be evicted is still in its grace period, the new connection is
   * closed instead. Otherwise hundreds of clients that connect concurrently would keep evicting each other.
   *
   * The grace period is ignored if the new connection comes from a network (IPv4 address or IPv6 /64) with
   * fewer connections than the busiest network. So one network cannot lock out the others.
   */
  constructor(max: number, clock: Pick<Clock, 'now'>, graceMs: number) {
    this.#max = max;
    this.#clock = clock;
    this.#graceMs = graceMs;
  }

  get size(): number {
    return this.#connections.size;
  }

  /**
   * Registers a new connection. Returns null if the limit is not exceeded. Otherwise returns the connection
   * that the caller must close. That is usually the oldest connection of the remote network with the most
   * connections, but may be the new connection itself.
   */
  add(socket: Socket): Socket | null {
    if (this.#connections.has(socket)) return null;
    const network = ipv4AddressOrIpv6Prefix(socket.remoteAddress ?? '');
    const neighbors = this.#byNetwork.getOrInsertComputed(network, () => new Set()).add(socket);
    this.#connections.set(socket, { network, at: this.#clock.now() });
    if (this.size <= this.#max) return null;
    const largest = this.#busiestNetwork();
    const [oldest = socket] = largest;
    const isProtected = neighbors.size === largest.size && this.#ageOf(oldest) < this.#graceMs;
    const evicted = isProtected ? socket : oldest;
    this.remove(evicted);
    return evicted;
  }

  /** Changes the limit. Returns the connections beyond it, which the caller must close. */
  resize(max: number): readonly Socket[] {
    this.#max = max;
    const evicted: Socket[] = [];
    while (this.size > max) {
      const [oldest] = this.#busiestNetwork();
      if (oldest === undefined) break;
      this.remove(oldest);
      evicted.push(oldest);
    }
    return evicted;
  }

  #ageOf(socket: Socket): number {
    return this.#clock.now() - (this.#connections.get(socket)?.at ?? 0);
  }

  /** Stops counting the connection. Returns false if it was not counted. */
  remove(socket: Socket): boolean {
    const network = this.#connections.get(socket)?.network;
    if (network === undefined) return false;
    this.#connections.delete(socket);
    const neighbors = this.#byNetwork.get(network);
    neighbors?.delete(socket);
    if (neighbors?.size === 0) this.#byNetwork.delete(network);
    return true;
  }

  /** Returns all counted connections, oldest first. */
  all(): readonly Socket[] {
    return [...this.#connections.keys()];
  }

  #busiestNetwork(): ReadonlySet<Socket> {
    let largest: ReadonlySet<Socket> = new Set();
    for (const sockets of this.#byNetwork.values()) if (sockets.size > largest.size) largest = sockets;
    return largest;
  }
}
