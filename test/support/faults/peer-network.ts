/**
 * The network between the nodes of a process cluster. It has a lane for each direction of each pair, and a
 * proxy for each node that another one connects to. Of two nodes, the one with the smaller id opens the link
 * (src/transport/peers/handshake.ts), but a node that asks for its place connects to all others
 * (src/transport/peers/join-requester.ts).
 */

import type { FaultNode, FlapTimes, Link, LinkProof } from './faultable-cluster.ts';
import type { Condition } from './lane.ts';
import { DROP, HOLD, Lane, PASS } from './lane.ts';
import { LinkProxy } from './link-proxy.ts';

/** The name of the other end of client connections. */
export const CLIENTS = 'clients';

export interface NodeAddress {
  readonly id: string;
  /** HOST:PORT on which the process itself listens. */
  readonly peer: string;
  readonly client: string;
}

export class PeerNetwork {
  readonly #ids: readonly string[];
  readonly #lanes = new Map<string, Lane>();
  readonly #proxies = new Map<string, LinkProxy>();
  readonly #flapping = new Set<NodeJS.Timeout>();

  private constructor(ids: readonly string[]) {
    this.#ids = ids;
  }

  static async between(nodes: readonly NodeAddress[]): Promise<PeerNetwork> {
    const network = new PeerNetwork(nodes.map(({ id }) => id));
    for (const node of nodes) {
      await network.#connect(CLIENTS, node.id, node.client);
      for (const dialer of nodes) if (dialer !== node) await network.#connect(dialer.id, node.id, node.peer);
    }
    return network;
  }

  /** The address at which `dialer` reaches `id`. */
  addressFor(dialer: string, id: string): string {
    return this.#proxy(dialer, id).address;
  }

  lane(from: string, to: string): Lane {
    const lane = this.#lanes.get(`${from}>${to}`);
    if (lane === undefined) throw new Error(`no link from ${from} to ${to}`);
    return lane;
  }

  /** Sets both directions. */
  set({ one, other }: Link, condition: Condition): void {
    this.lane(one.id, other.id).setCondition(condition);
    this.lane(other.id, one.id).setCondition(condition);
  }

  /** Opens the links between nodes for which `reachability` returns true, and closes the others. */
  shape(reachability: (to: string, from: string) => boolean): void {
    for (const from of this.#ids) {
      for (const to of this.#ids) {
        if (from !== to) this.lane(from, to).setCondition(reachability(to, from) ? PASS : HOLD);
      }
    }
  }

  isolate(node: FaultNode): void {
    for (const id of this.#ids) {
      if (id === node.id) continue;
      this.lane(node.id, id).setCondition(HOLD);
      this.lane(id, node.id).setCondition(HOLD);
    }
  }

  deafen(listener: FaultNode, to: FaultNode): void {
    this.lane(to.id, listener.id).setCondition(HOLD);
  }

  delay(link: Link, ms: number, jitterMs: number): void {
    this.set(link, { kind: 'delay', ms, jitterMs });
  }

  halfOpen(link: Link): void {
    this.set(link, DROP);
  }

  loseResponses(node: FaultNode): void {
    this.lane(node.id, CLIENTS).setCondition(DROP);
  }

  flap(link: Link, { downMs, upMs }: FlapTimes): void {
    const turn = (down: boolean): void => {
      this.set(link, down ? HOLD : PASS);
      const timer = setTimeout(
        () => {
          this.#flapping.delete(timer);
          turn(!down);
        },
        down ? downMs : upMs,
      );
      this.#flapping.add(timer);
    };
    turn(true);
  }

  cut({ one, other }: Link): void {
    this.#proxy(one.id, other.id).cut();
    this.#proxy(other.id, one.id).cut();
  }

  heal(): void {
    for (const timer of this.#flapping) clearTimeout(timer);
    this.#flapping.clear();
    for (const lane of this.#lanes.values()) lane.setCondition(PASS);
  }

  proof(): readonly LinkProof[] {
    return [...this.#lanes.values()].map((lane) => ({ from: lane.from, to: lane.to, ...lane.counters }));
  }

  async close(): Promise<void> {
    this.heal();
    await Promise.all([...this.#proxies.values()].map((proxy) => proxy.close()));
  }

  async #connect(dialer: string, id: string, address: string): Promise<void> {
    const forth = this.#laneOrNew(dialer, id);
    const back = this.#laneOrNew(id, dialer);
    const [host = '', port = ''] = address.split(':');
    const proxy = await LinkProxy.listen({ host, port: Number(port) }, forth, back);
    this.#proxies.set(`${dialer}>${id}`, proxy);
  }

  /** Both proxies of a pair use the same lanes. */
  #laneOrNew(from: string, to: string): Lane {
    const lane = this.#lanes.get(`${from}>${to}`) ?? new Lane(from, to);
    this.#lanes.set(`${from}>${to}`, lane);
    return lane;
  }

  #proxy(dialer: string, id: string): LinkProxy {
    const proxy = this.#proxies.get(`${dialer}>${id}`);
    if (proxy === undefined) throw new Error(`${dialer} does not dial ${id}`);
    return proxy;
  }
}
