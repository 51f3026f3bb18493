/**
 * The linearizable reads of a client beside a follower, compared with those of a client in the same zone that
 * knows only the leader.
 */
import { expect, test } from 'vitest';

import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { HEALTHY_LINKS } from '../../../simulator/network/network-conditions.ts';
import type { SimulatedNode } from '../../../simulator/node/simulated-node.ts';
import { ClientHost, simulatedDriver } from '../../../simulator/workload/recording/simulated-client.ts';
import { median } from '../../../support/trials/figures.ts';
import { forEachSeed, ObservedCluster, setFsyncDelay } from './observed-cluster.ts';

const ROUND_TRIP_MS = 20;
const READ_INTERVAL_MS = 25;
const GET = {
  kind: 'read',
  level: 'linearizable',
  minRevision: 0,
  query: { type: 'get', keys: [Buffer.from('load')] },
} as const;

class Zones {
  readonly cluster: ObservedCluster;
  readonly follower: SimulatedNode;
  readonly #nearest: EngineDriver;
  readonly #leaderOnly: EngineDriver;

  constructor(cluster: ObservedCluster) {
    const [follower] = cluster.followers;
    if (follower === undefined) throw new Error('the cluster has no follower');
    this.cluster = cluster;
    this.follower = follower;
    const hosts = [...cluster.ids, 'nearest', 'leader-only'];
    const zoneOf = (host: string): string => (cluster.ids.includes(host) ? host : follower.id);
    const links = hosts.flatMap((from) => hosts.map((to) => ({ from, to })));
    const distant = links.filter(({ from, to }) => zoneOf(from) !== zoneOf(to));
    cluster.network.conditions.linkQuality = HEALTHY_LINKS;
    cluster.network.conditions.setDistance(distant, ROUND_TRIP_MS / 2);
    this.#nearest = this.#client('nearest', cluster.nodes);
    this.#leaderOnly = this.#client('leader-only', [cluster.leader]);
  }

  /** Resolves once the clients have measured their distance to the nodes. */
  static async start(seed: number, size: number): Promise<Zones> {
    const zones = new Zones(await ObservedCluster.start(seed, size));
    await zones.read(4_000);
    return zones;
  }

  #client(host: string, nodes: readonly SimulatedNode[]): EngineDriver {
    const { cluster } = this;
    const seeds = nodes.map(({ settings }) => formatEndpoint(settings.clientListen));
    const options = { seeds, discover: false, sessions: false, sessionTtlMs: 60_000 };
    return simulatedDriver(
      new ClientHost(host, cluster.kernel),
      cluster,
      cluster.random.stream(host),
      options,
    );
  }

  /** Reads with both clients while a third one writes, and returns their latencies. */
  async read(forMs: number): Promise<{ nearest: number[]; leaderOnly: number[] }> {
    const latenciesMs = { nearest: [], leaderOnly: [] };
    for (let afterMs = 0; afterMs < forMs; afterMs += READ_INTERVAL_MS) {
      this.cluster.kernel.schedule(afterMs, () => {
        this.#timeRead(this.#nearest, latenciesMs.nearest);
        this.#timeRead(this.#leaderOnly, latenciesMs.leaderOnly);
      });
    }
    await this.cluster.runWithPuts(forMs + 200);
    expect(latenciesMs.nearest).toHaveLength(forMs / READ_INTERVAL_MS);
    return latenciesMs;
  }

  #timeRead(client: EngineDriver, latenciesMs: number[]): void {
    const { kernel } = this.cluster;
    const begunAt = kernel.now();
    kernel.expectMicrotasks();
    client
      .call(GET, { timeoutMs: 5_000, signal: undefined })
      .then(() => latenciesMs.push(kernel.now() - begunAt), kernel.fail);
  }
}

const FAULTS: Readonly<Record<string, (zones: Zones) => void>> = {
  'syncs in 20 ms': ({ follower }) => setFsyncDelay(follower, 20),
  'syncs in 1 s': ({ follower }) => setFsyncDelay(follower, 1_000),
  'is frozen': ({ follower }) => follower.pause(60_000),
  'is partitioned from the leader': ({ cluster: { network, leader }, follower }) =>
    network.conditions.setBlocked([
      { from: leader.id, to: follower.id },
      { from: follower.id, to: leader.id },
    ]),
};

forEachSeed((seed, size) => {
  const roundTrips = size === 3 ? 1 : 2;

  test(`a read beside a follower takes ${size === 3 ? 'one round trip' : 'two round trips'}`, async () => {
    const { nearest } = await (await Zones.start(seed, size)).read(2_000);
    expect(median(nearest) / ROUND_TRIP_MS).toBeLessThan(1.2 * roundTrips);
  });

  test.for(Object.entries(FAULTS))(
    'once that follower %s, no read takes much more than twice as long as at the leader',
    { tags: ['long'] },
    async ([, inject]) => {
      const zones = await Zones.start(seed, size);
      inject(zones);
      const { nearest, leaderOnly } = await zones.read(12_000);
      expect(Math.max(...nearest)).toBeLessThan(2.1 * Math.max(...leaderOnly));
      expect(median(nearest)).toBeLessThan(1.02 * median(leaderOnly));
    },
  );
});
