/** All packet filters of a cluster, with the condition and the counters of each link. */
import { systemClock } from '../../base/system-clock.ts';
import type { Reachability } from '../cluster/backend.ts';
import type { ClientAddresses, ClientPacketLoss, LinkCondition, TrafficCounters } from './packet-filter.ts';
import { DROP, PASS, PacketFilter, RESPONSES_COUNTER_NAME, ZERO_COUNTERS } from './packet-filter.ts';
import type { Pod } from './pod.ts';

interface NodeName {
  readonly id: string;
}

/** Both directions between two nodes. */
interface Link {
  readonly one: NodeName;
  readonly other: NodeName;
}

/** The counters of one direction of a link. `cuts` is the number of reset connections. */
type LinkProof = TrafficCounters & { readonly from: string; readonly to: string; readonly cuts: number };

interface Host {
  readonly id: string;
  readonly address: string;
  readonly mac: string;
  readonly filter: PacketFilter;
  /** The condition by peer. Without one, everything passes. */
  readonly conditions: Map<string, LinkCondition>;
  /** Peers with half-open connections, which must be reset before packets pass again. */
  readonly halfOpen: Set<string>;
  /** The number of reset connections by peer. */
  readonly cuts: Map<string, number>;
  clientLoss: ClientPacketLoss;
  blockedClients: readonly ClientAddresses[];
}

export class PacketNetwork {
  readonly #hosts: ReadonlyMap<string, Host>;
  /** The functions that cancel the next change of each flapping link. */
  readonly #flapping = new Set<() => void>();
  /**
   * Rules are changed one after the other, so that the last change wins. A failure is reported by the next
   * change.
   */
  #turn: Promise<void> = Promise.resolve();

  constructor(pods: ReadonlyMap<string, Pod>) {
    this.#hosts = new Map([...pods].map(([id, pod]) => [id, hostOf(id, pod)]));
  }

  /** Creates all counters. */
  async open(): Promise<void> {
    const hosts = [...this.#hosts.values()];
    await Promise.all(hosts.map((host) => host.filter.open(this.#peersOf(host).map(({ id }) => id))));
    await this.#apply(hosts);
  }

  /** Sets every link between nodes, and to these clients: open if `hears` returns true, otherwise closed. */
  async shape(hears: Reachability, clients: readonly (NodeName & ClientAddresses)[] = []): Promise<void> {
    for (const host of this.#hosts.values()) {
      host.blockedClients = clients.filter(({ id }) => !hears(host.id, id));
      for (const from of this.#peersOf(host)) {
        host.conditions.set(from.id, hears(host.id, from.id) ? PASS : DROP);
      }
    }
    await this.#apply([...this.#hosts.values()]);
  }

  async isolate(node: NodeName): Promise<void> {
    const alone = this.#host(node);
    for (const other of this.#peersOf(alone)) {
      alone.conditions.set(other.id, DROP);
      other.conditions.set(alone.id, DROP);
    }
    await this.#apply([...this.#hosts.values()]);
  }

  async deafen(listener: NodeName, to: NodeName): Promise<void> {
    const host = this.#host(listener);
    host.conditions.set(to.id, DROP);
    await this.#apply([host]);
  }

  async set(link: Link, condition: LinkCondition): Promise<void> {
    const [one, other] = this.#ends(link);
    one.conditions.set(other.id, condition);
    other.conditions.set(one.id, condition);
    await this.#apply([one, other]);
  }

  async flap(
    link: Link,
    { downMs, upMs }: { readonly downMs: number; readonly upMs: number },
  ): Promise<void> {
    const next = (down: boolean): void => {
      const cancel = systemClock.schedule(down ? downMs : upMs, () => {
        this.#flapping.delete(cancel);
        next(!down);
        void this.set(link, down ? PASS : DROP).catch(() => {});
      });
      this.#flapping.add(cancel);
    };
    next(true);
    await this.set(link, DROP);
  }

  async halfOpen(link: Link): Promise<void> {
    const [one, other] = this.#ends(link);
    one.halfOpen.add(other.id);
    other.halfOpen.add(one.id);
    await this.set(link, DROP);
  }

  /** Resets both ends, because the reset that one end sends may itself be dropped. */
  async cut(link: Link): Promise<void> {
    const [one, other] = this.#ends(link);
    await Promise.all([this.#reset(one, other), this.#reset(other, one)]);
  }

  async loseResponses(node: NodeName): Promise<void> {
    const host = this.#host(node);
    host.clientLoss = 'responses';
    await this.#apply([host]);
  }

  /** Isolates clients from exactly these nodes. */
  async isolateClients(nodes: readonly NodeName[]): Promise<void> {
    for (const host of this.#hosts.values()) {
      host.clientLoss = nodes.some(({ id }) => id === host.id) ? 'everything' : 'nothing';
    }
    await this.#apply([...this.#hosts.values()]);
  }

  async heal(): Promise<void> {
    this.#endFlapping();
    const hosts = [...this.#hosts.values()];
    for (const host of hosts) {
      host.conditions.clear();
      host.clientLoss = 'nothing';
      host.blockedClients = [];
      for (const id of host.halfOpen) await this.#reset(host, this.#host({ id }));
      host.halfOpen.clear();
    }
    await this.#apply(hosts);
  }

  async proof(): Promise<readonly LinkProof[]> {
    const proofs: LinkProof[] = [];
    for (const to of this.#hosts.values()) {
      const counted = await to.filter.counted();
      for (const from of this.#peersOf(to)) {
        const bytes = counted.get(from.id) ?? ZERO_COUNTERS;
        proofs.push({ from: from.id, to: to.id, ...bytes, cuts: to.cuts.get(from.id) ?? 0 });
      }
      proofs.push({
        from: to.id,
        to: 'clients',
        ...(counted.get(RESPONSES_COUNTER_NAME) ?? ZERO_COUNTERS),
        cuts: 0,
      });
    }
    return proofs;
  }

  async close(): Promise<void> {
    this.#endFlapping();
    await this.#turn.catch(() => {});
  }

  async #apply(hosts: readonly Host[]): Promise<void> {
    this.#turn = this.#after(this.#turn, hosts);
    await this.#turn;
  }

  async #after(turn: Promise<void>, hosts: readonly Host[]): Promise<void> {
    await turn;
    await Promise.all(hosts.map((host) => this.#tell(host)));
  }

  async #tell(host: Host): Promise<void> {
    const from = this.#peersOf(host).map(({ id, mac }) => {
      return { peer: id, mac, condition: host.conditions.get(id) ?? PASS };
    });
    await host.filter.hear(from, host.clientLoss, host.blockedClients);
  }

  async #reset(host: Host, peer: Host): Promise<void> {
    const count = await host.filter.reset(peer.address);
    host.cuts.set(peer.id, (host.cuts.get(peer.id) ?? 0) + count);
  }

  #endFlapping(): void {
    for (const cancel of this.#flapping) cancel();
    this.#flapping.clear();
  }

  #peersOf(host: Host): readonly Host[] {
    return [...this.#hosts.values()].filter((each) => each !== host);
  }

  #ends({ one, other }: Link): readonly [Host, Host] {
    return [this.#host(one), this.#host(other)];
  }

  #host({ id }: NodeName): Host {
    const found = this.#hosts.get(id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }
}

function hostOf(id: string, pod: Pod): Host {
  const { address, mac } = pod;
  const filter = new PacketFilter(pod);
  return {
    id,
    address,
    mac,
    filter,
    conditions: new Map(),
    halfOpen: new Set(),
    cuts: new Map(),
    clientLoss: 'nothing',
    blockedClients: [],
  };
}
