/**
 * Creates the clients of a simulation run, on a few simulated machines. The clients of a machine share one SDK
 * instance, which tests that the SDK delivers each response to the right client. Some machines can reach only one or
 * two nodes, so those nodes must forward the requests to the leader.
 */
import type { WantedLevel } from '../../wire/messages/client-protocol.ts';
import type { RandomSource, RandomStream } from '../kernel/random.ts';
import type { LockBook } from '../laws/service/locks.ts';
import type { SimulatedNode } from '../node/simulated-node.ts';
import { AdapterClient } from './adapters/adapter-client.ts';
import { overEtcd } from './adapters/etcd.ts';
import { overHttp } from './adapters/http.ts';
import { anyCaller } from './recording/callers.ts';
import { FloodClients } from './flood-clients.ts';
import { BulkClient } from './bulk-client.ts';
import { LeaseHolder } from './lease-holder.ts';
import type { HolderWorld } from './lease-holder.ts';
import { LockHolder } from './lock-holder.ts';
import type { Recording } from './recording/recorded-caller.ts';
import { RecordedClient } from './recording/recorded-client.ts';
import type { Pace } from './recording/recorded-client.ts';
import { SessionVisitor } from './session-visitor.ts';
import { ClientMachine, simulatedDriver } from './recording/simulated-client.ts';
import type { ClientWorld } from './recording/simulated-client.ts';
import { UnfencedWriter } from './unfenced-writer.ts';
import { Watcher } from './watcher.ts';

const CALLERS = ['a', 'b', 'c'] as const;
const PINNED_PERCENT = 50;
/**
 * The percentage of clients that only read. Such clients never block on a write, so they keep testing reads while a
 * node cannot commit.
 */
const READER_PERCENT = 25;
/** The percentage of client machines that use sessions. The others test the behaviour without sessions. */
const SESSIONS_PERCENT = 60;
/**
 * The session TTLs to choose from. With the short ones, sessions expire during failovers or are renewed just in time.
 */
const SESSION_TTLS_MS = [400, 1_500, 60_000] as const;
/** The number of client machines that run a `LeaseHolder`. */
const HOLDERS = 2;
/** The number of client machines that run a `LockHolder`. */
const LOCK_HOLDERS = 3;
/** The number of client machines that run an `AdapterClient` for each of `PROTOCOLS`. */
const ADAPTER_HOSTS = 2;
const PROTOCOLS = { http: overHttp, grpc: overEtcd('grpc'), json: overEtcd('json') };

export interface AllClients {
  readonly clients: readonly RecordedClient[];
  readonly holders: readonly LeaseHolder[];
  readonly visitors: readonly SessionVisitor[];
  readonly watchers: readonly Watcher[];
  readonly lockHolders: readonly LockHolder[];
  /** Clients that try to write without holding the lock: one if the run has a lock, otherwise none. */
  readonly trespassers: readonly UnfencedWriter[];
  readonly haulers: readonly BulkClient[];
  readonly crowds: readonly FloodClients[];
  readonly adapterClients: readonly AdapterClient[];
}

/** Returns the number of recorded requests that are still in flight, summed over all clients. */
export function openIn(all: AllClients): number {
  const { clients, holders, lockHolders, trespassers, haulers, crowds, adapterClients } = all;
  const callers = [
    ...clients,
    ...holders,
    ...lockHolders,
    ...trespassers,
    ...haulers,
    ...crowds,
    ...adapterClients,
  ];
  return callers.reduce((sum, { open }) => sum + open, 0);
}

export interface AllClientsOptions {
  readonly hosts: readonly string[];
  /** The address of every node as `host:port`. */
  readonly endpoints: readonly string[];
  readonly watchers: readonly string[];
  readonly pace: Pace;
  readonly aheadMs: HolderWorld['aheadMs'];
  /**
   * Additional read consistency levels. Most reads use a level that is chosen randomly from this list.
   * @default none: all reads are linearizable or local
   */
  readonly levels?: readonly WantedLevel[];
  /** The checker to which lock clients report the responses that they get. @default null: no client uses a lock */
  readonly locks?: LockBook | null;
  /** The number of machines with a client that sends large requests. @default 0 */
  readonly haulers?: number;
  /** The number of machines that can flood the cluster with requests from many clients at once. @default 0 */
  readonly crowds?: number;
  /** The nodes to which clients of the HTTP and etcd APIs send requests. @default none: there are no such clients */
  readonly adapterNodes?: readonly SimulatedNode[];
}

export function hireCrew(
  world: ClientWorld,
  random: RandomSource,
  {
    hosts,
    endpoints,
    watchers: watching,
    pace,
    aheadMs,
    levels = [],
    locks = null,
    haulers: hauling = 0,
    crowds: crowding = 0,
    adapterNodes: nodes = [],
  }: AllClientsOptions,
  recording: Recording,
): AllClients {
  const holders: LeaseHolder[] = [];
  const visitors: SessionVisitor[] = [];
  const lockHolders: LockHolder[] = [];
  const trespassers: UnfencedWriter[] = [];
  const haulers: BulkClient[] = [];
  const clients = hosts.flatMap((host, place) => {
    const shape = random.stream(`client ${host} shape`);
    // A pinned machine connects to only one or two nodes. The first machine is never pinned, so that at least one
    // machine can fail over to any node.
    const isPinned = shape.chance(PINNED_PERCENT) && place > 0;
    const reach = {
      seeds: isPinned ? someOf(endpoints, shape) : endpoints,
      discover: !isPinned,
      sessions: shape.chance(SESSIONS_PERCENT),
      sessionTtlMs: shape.pick(SESSION_TTLS_MS),
    };
    const known = anyCaller(host, random.stream(`caller ${host}`));
    const machine = new ClientMachine(host, world.kernel, { caller: known });
    const driver = simulatedDriver(machine, world, random.stream(`client ${host} engine`), reach);
    if (place < HOLDERS) {
      const holding = { driver, lookMsMax: pace.thinkMsMax, aheadMs };
      holders.push(
        new LeaseHolder({
          name: host,
          world: holding,
          draws: random.stream(`client ${host} leases`),
          recording,
        }),
      );
    }
    if (place === 0) {
      visitors.push(new SessionVisitor(driver, random.stream(`client ${host} visits`), recording));
    }
    if (locks !== null && place < LOCK_HOLDERS) {
      const locking = { driver, book: locks };
      lockHolders.push(
        new LockHolder({
          name: host,
          world: locking,
          draws: random.stream(`client ${host} locks`),
          recording,
        }),
      );
    }
    if (locks !== null && place === 1) {
      const draws = random.stream(`client ${host} trespasses`);
      trespassers.push(new UnfencedWriter({ name: host, driver, book: locks, draws, recording }));
    }
    if (place < hauling) {
      const hauled = { driver, levels, timeoutsMs: pace.timeoutsMs };
      haulers.push(
        new BulkClient({
          name: host,
          world: hauled,
          draws: random.stream(`client ${host} hauls`),
          recording,
        }),
      );
    }
    return CALLERS.slice(0, shape.between(1, CALLERS.length)).map((caller, turn) => {
      const name = `${host}${caller}`;
      // The very first client is never read-only, because the liveness check needs an acknowledged write.
      const habit = shape.chance(READER_PERCENT) && place + turn > 0 ? 'reads' : 'mixed';
      return new RecordedClient({
        name,
        caller: { driver, habit, levels },
        draws: random.stream(`client ${name}`),
        pace,
        recording,
      });
    });
  });
  const watchers = watching.map(
    (host) => new Watcher({ host, endpoints, world, draws: random.stream(`watcher ${host}`), recording }),
  );
  const crowds = Array.from({ length: crowding }, (_, place) => {
    const host = `m${place + 1}`;
    // Only the first flooding machine uses a session, so that overload is also tested without sessions.
    const reach = { seeds: endpoints, discover: true, sessions: place === 0, sessionTtlMs: 60_000 };
    const known = anyCaller(host, random.stream(`caller ${host}`));
    const machine = new ClientMachine(host, world.kernel, { caller: known });
    const driver = simulatedDriver(machine, world, random.stream(`crowd ${host} engine`), reach);
    return new FloodClients({ name: host, driver, draws: random.stream(`crowd ${host}`), recording });
  });
  const adapterClients = (nodes.length === 0 ? [] : hosts.slice(0, ADAPTER_HOSTS)).flatMap((host) =>
    Object.entries(PROTOCOLS).map(([kind, protocol]) => {
      const name = `${host}-${kind}`;
      const draws = random.stream(`client ${name}`);
      return new AdapterClient({ name, host, protocol, world, nodes, levels, pace, draws, recording });
    }),
  );
  return { clients, holders, visitors, watchers, lockHolders, trespassers, haulers, crowds, adapterClients };
}

/**
 * Draws the one or two nodes that a client machine may connect to. If there are two, the SDK retries slow requests at
 * the other node.
 */
function someOf(endpoints: readonly string[], shape: RandomStream): readonly string[] {
  const first = shape.below(endpoints.length);
  const others = endpoints.filter((_, place) => place !== first);
  const chosen = endpoints.slice(first, first + 1);
  return shape.chance(50) ? chosen : [...chosen, shape.pick(others)];
}
