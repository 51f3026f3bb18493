/**
 * Creates the clients of a simulation run, on a few simulated machines. The clients of a machine share one
 * SDK instance, which tests that the SDK delivers each response to the right client. Some machines can reach
 * only one or two nodes, so those nodes must forward the requests to the leader.
 */

import type { RandomSource, RandomStream } from '../../../src/base/seeded-random.ts';
import type { RequestedReadLevel } from '../../../src/wire/messages/client-protocol.ts';
import type { LockChecker } from '../invariants/service/locks.ts';
import type { SimulatedNode } from '../node/simulated-node.ts';
import { AdapterClient } from './adapters/adapter-client.ts';
import { createEtcdTranslator } from './adapters/etcd.ts';
import { httpTranslator } from './adapters/http.ts';
import { BulkClient } from './bulk-client.ts';
import { ExpiringKeyWriter } from './expiring-key-writer.ts';
import { FloodClients } from './flood-clients.ts';
import type { LeaseHolderContext } from './lease-holder.ts';
import { LeaseHolder } from './lease-holder.ts';
import { LockHolder } from './lock-holder.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import { randomPrincipal } from './recording/principals.ts';
import type { ClientTiming } from './recording/random-client.ts';
import { RandomClient } from './recording/random-client.ts';
import type { ClientContext } from './recording/simulated-client.ts';
import { ClientHost, simulatedDriver } from './recording/simulated-client.ts';
import { SessionLeakClient } from './session-leak-client.ts';
import { UnfencedWriter } from './unfenced-writer.ts';
import { WatchClient } from './watcher.ts';

const CLIENT_SUFFIXES = ['a', 'b', 'c'] as const;
const PINNED_PERCENT = 50;
/**
 * The percentage of clients that only read. Such clients never block on a write, so they keep testing reads
 * while a node cannot commit.
 */
const READER_PERCENT = 25;
/** The percentage of client machines that use sessions. The others test the behavior without sessions. */
const SESSIONS_PERCENT = 60;
/**
 * The session TTLs to choose from. With the short ones, sessions expire during failovers or are renewed just
 * in time.
 */
const SESSION_TTLS_MS = [400, 1_500, 60_000] as const;
/** The number of client machines that run a `LeaseHolder`. */
const HOLDERS = 2;
/** The number of `ExpiringKeyWriter`s on each client machine, if the run has any. */
const EXPIRING_KEY_WRITERS = 2;
/** The number of client machines that run a `LockHolder`. */
const LOCK_HOLDERS = 3;
/** The number of client machines that run an `AdapterClient` for each of `PROTOCOLS`. */
const ADAPTER_HOSTS = 2;
const PROTOCOLS = {
  http: httpTranslator,
  grpc: createEtcdTranslator('grpc'),
  json: createEtcdTranslator('json'),
};

export interface AllClients {
  readonly clients: readonly RandomClient[];
  readonly holders: readonly LeaseHolder[];
  readonly expiringKeyWriters: readonly ExpiringKeyWriter[];
  readonly sessionAbandoners: readonly SessionLeakClient[];
  readonly watchers: readonly WatchClient[];
  readonly lockHolders: readonly LockHolder[];
  /** Clients that try to write without holding the lock: one if the run has a lock, otherwise none. */
  readonly unfencedWriters: readonly UnfencedWriter[];
  readonly bulkClients: readonly BulkClient[];
  readonly floodMachines: readonly FloodClients[];
  readonly adapterClients: readonly AdapterClient[];
}

/** Returns the number of recorded requests that are still in flight, summed over all clients. */
export function countInFlight(all: AllClients): number {
  const { clients, holders, lockHolders, unfencedWriters, bulkClients, floodMachines, adapterClients } = all;
  const senders = [
    ...clients,
    ...holders,
    ...all.expiringKeyWriters,
    ...lockHolders,
    ...unfencedWriters,
    ...bulkClients,
    ...floodMachines,
    ...adapterClients,
  ];
  return senders.reduce((sum, { open }) => sum + open, 0);
}

export interface AllClientsOptions {
  readonly hosts: readonly string[];
  /** The address of every node as `host:port`. */
  readonly endpoints: readonly string[];
  /** Whether the node at an address is a member now. @default always true */
  readonly isMember?: (endpoint: string) => boolean;
  readonly watchers: readonly string[];
  readonly timing: ClientTiming;
  readonly aheadMs: LeaseHolderContext['aheadMs'];
  /**
   * Additional read consistency levels. Most reads use a level that is chosen randomly from this list.
   * @default none: all reads are linearizable or local
   */
  readonly levels?: readonly RequestedReadLevel[];
  /**
   * The checker to which lock clients report the responses that they get.
   * @default null: no client uses a lock
   */
  readonly locks?: LockChecker | null;
  /** Whether each machine has clients that write keys with a time to live. @default false */
  readonly hasExpiringKeys?: boolean;
  /** The number of machines with a client that sends large requests. @default 0 */
  readonly bulkClients?: number;
  /** Whether those clients use a few large records instead of many small ones. @default false */
  readonly isNearLimits?: boolean;
  /** The number of machines that can flood the cluster with requests from many clients at once. @default 0 */
  readonly floodMachines?: number;
  /**
   * The nodes to which clients of the HTTP and etcd APIs send requests.
   * @default none: there are no such clients
   */
  readonly adapterNodes?: readonly SimulatedNode[];
}

export function createClients(
  world: ClientContext,
  random: RandomSource,
  {
    hosts,
    endpoints,
    isMember = () => true,
    watchers: watching,
    timing,
    aheadMs,
    levels = [],
    locks = null,
    hasExpiringKeys = false,
    bulkClients: bulkCount = 0,
    isNearLimits = false,
    floodMachines: floodCount = 0,
    adapterNodes: nodes = [],
  }: AllClientsOptions,
  recording: HistorySink,
): AllClients {
  const holders: LeaseHolder[] = [];
  const expiringKeyWriters: ExpiringKeyWriter[] = [];
  const sessionAbandoners: SessionLeakClient[] = [];
  const lockHolders: LockHolder[] = [];
  const unfencedWriters: UnfencedWriter[] = [];
  const bulkClients: BulkClient[] = [];
  const clients = hosts.flatMap((host, position) => {
    const shape = random.stream(`client ${host} shape`);
    // A pinned machine connects to only one or two nodes. The first machine is never pinned, so that at least
    // one machine can fail over to any node.
    const isPinned = shape.chance(PINNED_PERCENT) && position > 0;
    const reach = {
      seeds: isPinned ? generateEndpoints(endpoints, shape) : endpoints,
      discover: !isPinned,
      sessions: shape.chance(SESSIONS_PERCENT),
      sessionTtlMs: shape.pick(SESSION_TTLS_MS),
    };
    const known = randomPrincipal(host, random.stream(`caller ${host}`));
    const machine = new ClientHost(host, world.kernel, { principal: known });
    const driver = simulatedDriver(machine, world, random.stream(`client ${host} engine`), reach);
    const holding = { driver, maxPollMs: timing.maxThinkMs, aheadMs };
    for (let number = 0; number < (hasExpiringKeys ? EXPIRING_KEY_WRITERS : 0); number += 1) {
      const name = `${host}-${number}`;
      const draws = random.stream(`client ${name} expiring keys`);
      expiringKeyWriters.push(new ExpiringKeyWriter({ name, world: holding, draws, recording }));
    }
    if (position < HOLDERS) {
      holders.push(
        new LeaseHolder({
          name: host,
          world: holding,
          draws: random.stream(`client ${host} leases`),
          recording,
        }),
      );
    }
    if (position === 0) {
      sessionAbandoners.push(
        new SessionLeakClient(driver, random.stream(`client ${host} visits`), recording),
      );
    }
    if (locks !== null && position < LOCK_HOLDERS) {
      const locking = { driver, checker: locks };
      lockHolders.push(
        new LockHolder({
          name: host,
          world: locking,
          draws: random.stream(`client ${host} locks`),
          recording,
        }),
      );
    }
    if (locks !== null && position === 1) {
      const draws = random.stream(`client ${host} trespasses`);
      unfencedWriters.push(new UnfencedWriter({ name: host, driver, checker: locks, draws, recording }));
    }
    if (position < bulkCount) {
      const mayReachMember = (): boolean => reach.seeds.some((seed) => isMember(seed));
      const bulkContext = { driver, levels, isNearLimits, mayReachMember, timeoutsMs: timing.timeoutsMs };
      bulkClients.push(
        new BulkClient({
          name: host,
          world: bulkContext,
          draws: random.stream(`client ${host} hauls`),
          recording,
        }),
      );
    }
    return CLIENT_SUFFIXES.slice(0, shape.between(1, CLIENT_SUFFIXES.length)).map((suffix, turn) => {
      const name = `${host}${suffix}`;
      // The very first client is never read-only, because the liveness check needs an acknowledged write.
      const habit = shape.chance(READER_PERCENT) && position + turn > 0 ? 'reads' : 'mixed';
      return new RandomClient({
        name,
        config: { driver, mix: habit, levels },
        draws: random.stream(`client ${name}`),
        timing,
        recording,
      });
    });
  });
  const watchers = watching.map(
    (host) => new WatchClient({ host, endpoints, world, draws: random.stream(`watcher ${host}`), recording }),
  );
  const floodMachines = Array.from({ length: floodCount }, (_, position) => {
    const host = `m${position + 1}`;
    // Only the first flooding machine uses a session, so that overload is also tested without sessions.
    const reach = { seeds: endpoints, discover: true, sessions: position === 0, sessionTtlMs: 60_000 };
    const known = randomPrincipal(host, random.stream(`caller ${host}`));
    const machine = new ClientHost(host, world.kernel, { principal: known });
    const driver = simulatedDriver(machine, world, random.stream(`crowd ${host} engine`), reach);
    return new FloodClients({ name: host, driver, draws: random.stream(`crowd ${host}`), recording });
  });
  const adapterClients = (nodes.length === 0 ? [] : hosts.slice(0, ADAPTER_HOSTS)).flatMap((host) =>
    Object.entries(PROTOCOLS).map(([kind, protocol]) => {
      const name = `${host}-${kind}`;
      const draws = random.stream(`client ${name}`);
      return new AdapterClient({ name, host, protocol, world, nodes, levels, timing, draws, recording });
    }),
  );
  return {
    clients,
    holders,
    expiringKeyWriters,
    sessionAbandoners,
    watchers,
    lockHolders,
    unfencedWriters,
    bulkClients,
    floodMachines,
    adapterClients,
  };
}

/**
 * Draws the one or two nodes that a client machine may connect to. If there are two, the SDK retries slow
 * requests at the other node.
 */
function generateEndpoints(endpoints: readonly string[], shape: RandomStream): readonly string[] {
  const first = shape.below(endpoints.length);
  const others = endpoints.filter((_, position) => position !== first);
  const chosen = endpoints.slice(first, first + 1);
  return shape.chance(50) || others.length === 0 ? chosen : [...chosen, shape.pick(others)];
}
