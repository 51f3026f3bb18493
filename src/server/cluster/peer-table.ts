/** Which other nodes are connected, and where they accept clients. */
import type { Millis } from '../../base/clock.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import type { NamedAddress } from '../../wire/messages/peer-protocol.ts';
import type { PeersDeps } from './peers-deps.ts';

interface PeerConnection {
  /** The member id, which identifies the node's data directory. */
  readonly peer: MemberId;
  readonly client: string;
}

export class PeerTable {
  /** The connected nodes with their client addresses, except for those that have another history. */
  readonly linked = new Map<MemberId, string>();
  /** The client address that each node had when it was last connected, by its name. */
  readonly lastClients: Map<string, string>;
  /** All connected nodes, by their names. */
  readonly #connected = new Map<string, PeerConnection>();
  /** A member without an entry counts as disconnected since `#startedAt`. */
  readonly #disconnectedAt = new Map<MemberId, Millis>();
  readonly #startedAt: Millis;
  readonly #node: PeersDeps;
  readonly #isMember: (name: string) => boolean;

  constructor(node: PeersDeps, isMember: (name: string) => boolean) {
    this.#node = node;
    this.#isMember = isMember;
    this.#startedAt = node.host.clock.now();
    this.lastClients = new Map(node.directory.identity.lastClients.map(({ id, address }) => [id, address]));
  }

  add(name: string, { peer, client }: PeerConnection): void {
    this.#connected.set(name, { peer, client });
    this.linked.set(peer, client);
    this.rememberClients([{ id: name, address: client }]);
  }

  remove(name: string): MemberId {
    const { peer } = this.connectionTo(name);
    this.#connected.delete(name);
    this.#disconnectedAt.set(peer, this.#node.host.clock.now());
    return peer;
  }

  connectionTo(name: string): PeerConnection {
    const connection = this.#connected.get(name);
    if (connection === undefined) {
      throw new Error(`received an event for peer ${name}, which is not connected`);
    }
    return connection;
  }

  /** Returns the client address of the connected node `name`, even if it is empty or has another history. */
  clientAddressOf(name: string): string | null {
    return this.#connected.get(name)?.client ?? null;
  }

  disconnectedMs(peer: MemberId): Millis {
    return this.#node.host.clock.now() - (this.#disconnectedAt.get(peer) ?? this.#startedAt);
  }

  rememberClients(clients: readonly NamedAddress[]): void {
    if (clients.every(({ id, address }) => this.lastClients.get(id) === address)) return;
    const { directory, failed } = this.#node;
    for (const id of this.lastClients.keys()) if (!this.#isMember(id)) this.lastClients.delete(id);
    for (const { id, address } of clients) this.lastClients.set(id, address);
    directory.saveLastClients([...this.lastClients].map(([id, address]) => ({ id, address }))).catch(failed);
  }
}
