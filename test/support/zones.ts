/**
 * A cluster of real processes in zones, with delayed links between the zones that can be cut:
 *
 *   await using sites = await startZones('aabbc', { clientZone: 'b' });      n1 and n2 in a, n3 and n4 in b, n5 in c
 *   await sites.place('--voters', 'a=2,b=2,c=1', '--leader', 'a,b');
 *   sites.isolate('a');
 */
import { expect } from 'vitest';

import { type CommandResult, quorate } from '../process/cli/cli-process.ts';
import { type Cluster, type LocalNode, startCluster } from './cluster.ts';
import { type Condition, HOLD, PASS } from './faults/lane.ts';
import { CLIENTS, PeerNetwork } from './faults/peer-network.ts';
import { withFaults } from './faults/with-faults.ts';
import { endpointsOf } from './harness/cluster.ts';
import { waitFor } from './harness/wait-for.ts';

export interface ZoneOptions {
  /**
   * The zone of all clients and commands. A client in another zone can connect to `node.addresses.client`,
   * which no fault affects, with `discover: false`. @default the zone of n1
   */
  readonly clientZone?: string;
  /** @default 80 */
  readonly roundTripMs?: number;
  /** More arguments for every node. */
  readonly args?: readonly string[];
}

/**
 * Each letter of `layout` is the zone of one node. All nodes are initial members, and vote until there is a
 * placement.
 */
export async function startZones(layout: string, options: ZoneOptions = {}): Promise<Zones> {
  const zones = layout.split('');
  const cluster = await startCluster(withFaults({ nodes: zones.length, zones, args: options.args ?? [] }));
  return new Zones(cluster, zones, options);
}

export class Zones implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly #network: PeerNetwork;
  /** The zone of each node, and of the clients. */
  readonly #zones: ReadonlyMap<string, string | undefined>;
  readonly #clientZone: string;
  readonly #delay: Condition;

  constructor(cluster: Cluster, zones: readonly string[], options: ZoneOptions) {
    const { clientZone = zones[0] ?? '', roundTripMs = 80 } = options;
    const network = cluster.backend.faults?.network;
    if (!(network instanceof PeerNetwork)) throw new Error('the cluster has no proxies');
    this.cluster = cluster;
    this.#network = network;
    this.#zones = new Map([
      ...cluster.nodes.map(({ id }, at) => [id, zones[at]] as const),
      [CLIENTS, clientZone],
    ]);
    this.#clientZone = clientZone;
    this.#delay = roundTripMs === 0 ? PASS : { kind: 'delay', ms: roundTripMs / 2, jitterMs: 0 };
    this.heal();
  }

  zoneOf(id: string | null): string | undefined {
    return id === null ? undefined : this.#zones.get(id);
  }

  nodesIn(zone: string): readonly LocalNode[] {
    return this.cluster.nodes.filter(({ id }) => this.zoneOf(id) === zone);
  }

  /**
   * Blocks all links between this zone and the others, also those of the clients. No connection is closed.
   */
  isolate(zone: string): void {
    this.#shape(zone);
  }

  /** Ends the partition. The delays stay. */
  heal(): void {
    this.#shape(null);
  }

  async kill(zone: string): Promise<void> {
    await Promise.all(this.nodesIn(zone).map((node) => this.cluster.kill9(node)));
  }

  /** Runs a command with the nodes of the clients' zone as its endpoints. */
  async quorate(...args: readonly string[]): Promise<CommandResult> {
    return await quorate([...args, '--endpoints', endpointsOf(this.nodesIn(this.#clientZone))]);
  }

  /** Runs `quorate placement set`, which must succeed. */
  async place(...flags: readonly string[]): Promise<void> {
    expect(await this.quorate('placement', 'set', ...flags, '--timeout', '30s')).toMatchObject({ code: 0 });
  }

  /** Waits until a node of this zone leads, and returns it. */
  async leaderIn(zone: string): Promise<LocalNode> {
    return await waitFor(`a leader in zone ${zone}`, async () => {
      const leader = await this.cluster.leader();
      return this.zoneOf(leader.id) === zone ? leader : undefined;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster.dispose();
  }

  #shape(isolatedZone: string | null): void {
    for (const [from, one] of this.#zones) {
      for (const [to, other] of this.#zones) {
        if (one !== other) {
          this.#network
            .lane(from, to)
            .setCondition(one === isolatedZone || other === isolatedZone ? HOLD : this.#delay);
        }
      }
    }
  }
}
