/**
 * Manages the links (in-process connections to the node) of etcd clients. There is one link for each
 * combination of TCP connection, client identity and client address.
 */
import type { Socket } from 'node:net';

import type { ConnectionOpener } from '../../api/connection.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import { NodeLink } from './node-link.ts';

interface LinkClient {
  readonly principal: Principal;
  readonly credential?: string;
  /**
   * The client's IP address, for the audit log. Behind a proxy, clients with different addresses may share
   * one token and one TCP connection.
   */
  readonly address?: string;
  readonly connect: ConnectionOpener;
}

/**
 * How many links (in-process connections to the node) are kept for one TCP connection. A proxy may send the
 * calls of many clients over one connection. At this limit, the least recently used idle link is closed.
 */
const MAX_LINKS = 256;

export class LinkPool {
  /** The links, indexed first by TCP connection, then by client identity and address. */
  readonly #links = new Map<Socket, Map<string, NodeLink>>();
  readonly #wait: (principal: Principal) => Promise<void>;

  /** `wait` resolves when the principal may run its next piece of work. */
  constructor(wait: (principal: Principal) => Promise<void>) {
    this.#wait = wait;
  }

  linkFor(socket: Socket, { principal, credential = '', address = '', connect }: LinkClient): NodeLink {
    const sender = `${principal} ${credential} ${address}`;
    const links = this.#links.get(socket) ?? this.#trackSocket(socket);
    const known = links.get(sender);
    if (known !== undefined && !known.isClosed) {
      if (links.size > 1) {
        links.delete(sender);
        links.set(sender, known);
      }
      return known;
    }
    links.delete(sender);
    if (links.size >= MAX_LINKS) closeIdleLink(links);
    // If the node forcibly disconnects this client, close its TCP connection too. Otherwise the responses
    // that the client has not read would stay in memory.
    const onTerminate = (): void => void socket.destroy();
    const link = new NodeLink({ connect, turn: () => this.#wait(principal), onTerminate });
    links.set(sender, link);
    return link;
  }

  #trackSocket(socket: Socket): Map<string, NodeLink> {
    const links = new Map<string, NodeLink>();
    this.#links.set(socket, links);
    socket.once('close', () => {
      this.#links.delete(socket);
      for (const link of links.values()) link.disconnect();
    });
    return links;
  }

  /** Whether any client on this TCP connection has responses that it has not read yet. */
  hasUnsentResponses(socket: Socket): boolean {
    const links = this.#links.get(socket)?.values() ?? [];
    return [...links].some((link) => link.unsentBytes > 0);
  }
}

/** Closes the least recently used link that is idle or closed. Does nothing if all links are busy. */
function closeIdleLink(links: Map<string, NodeLink>): void {
  for (const [principal, link] of links) {
    if (!link.isIdle && !link.isClosed) continue;
    links.delete(principal);
    return link.disconnect();
  }
}
