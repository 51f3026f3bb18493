/** The links of etcd clients: one for each connection, caller and address. */
import type { Socket } from 'node:net';
import type { LocalSocket } from './local-socket.ts';
import { NodeLink } from './node-link.ts';
import type { Turns } from './turns.ts';

interface Connecting {
  readonly caller: string;
  /** For the audit trail. Behind a proxy, clients with the same token may share a connection. */
  readonly address?: string;
  /** Makes the socket a client connection to the node. */
  readonly connect: (socket: LocalSocket) => void;
}

/**
 * The links of a connection that are kept. A proxy may send calls of any number of callers over one connection, and then
 * those that were not used for the longest time are closed.
 */
const LINKS_MAX = 256;

export class Links {
  /** By connection, and then by caller and address. */
  readonly #links = new Map<Socket, Map<string, NodeLink>>();
  readonly #turns: Turns;

  constructor(turns: Turns) {
    this.#turns = turns;
  }

  of(socket: Socket, { caller, address = '', connect }: Connecting): NodeLink {
    const sender = `${caller} ${address}`;
    const links = this.#links.get(socket) ?? this.#follow(socket);
    const known = links.get(sender);
    if (known !== undefined) {
      if (links.size > 1) {
        links.delete(sender);
        links.set(sender, known);
      }
      return known;
    }
    if (links.size >= LINKS_MAX) closeIdle(links);
    const link = new NodeLink(connect, () => this.#turns.take(caller));
    links.set(sender, link);
    // When the node drops the link, the TCP connection is closed too: only that frees the unread answers.
    link.socket.once('terminated', () => socket.destroy());
    link.socket.once('close', () => {
      if (links.get(sender) === link) links.delete(sender);
    });
    return link;
  }

  #follow(socket: Socket): Map<string, NodeLink> {
    const links = new Map<string, NodeLink>();
    this.#links.set(socket, links);
    socket.once('close', () => {
      this.#links.delete(socket);
      for (const link of links.values()) link.close();
    });
    return links;
  }

  /** Whether a client on this connection has answers that it has not taken. */
  isSlow(socket: Socket): boolean {
    const links = this.#links.get(socket)?.values() ?? [];
    return [...links].some((link) => link.socket.bufferedAmount > 0);
  }
}

/** Closes the link that was not used for the longest time, unless all have open requests. */
function closeIdle(links: Map<string, NodeLink>): void {
  for (const [caller, link] of links) {
    if (!link.isIdle) continue;
    links.delete(caller);
    return link.close();
  }
}
