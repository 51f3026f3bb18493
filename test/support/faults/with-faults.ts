/**
 * Adds proxies and simulated machines to a cluster of processes:
 * `await Cluster.start(withFaults({ nodes: 5 }))`.
 */
import path from 'node:path';

import type { ProcessFaults, ProcessOptions, Wiring } from '../harness/processes.ts';
import { SmallDisk } from '../small-disk.ts';
import { TestAuthority, writeKeys } from '../test-authority.ts';
import { SUPPORTED, unsupported } from './faultable-cluster.ts';
import { Machine } from './machine.ts';
import { buildMachineFaults } from './machine-faults.ts';
import type { NodeAddress } from './peer-network.ts';
import { CLIENTS, PeerNetwork } from './peer-network.ts';
import { processCapabilities, SHARE_A_DISK } from './process-capabilities.ts';

export interface FaultOptions extends Pick<ProcessOptions, 'nodes' | 'name' | 'args' | 'main' | 'zones'> {
  /** Gives each node its own small disk, which `fillDisk` needs. @default false */
  readonly ownDisks?: boolean;
  /** Uses TLS. @default false */
  readonly secured?: boolean;
}

const CLIENT = 'client';
/** The port of the discard protocol (RFC 863). */
const UNREACHABLE_ADDRESS = '127.0.0.1:9';

export function withFaults({
  ownDisks = false,
  secured = false,
  ...options
}: FaultOptions = {}): ProcessOptions {
  return {
    name: 'faults',
    ...options,
    tls: secured,
    faults: (dir, nodes) => prepare(dir, nodes, { ownDisks, hasRoster: options.zones !== undefined }),
  };
}

async function prepare(
  dir: string,
  nodes: readonly NodeAddress[],
  { ownDisks, hasRoster }: { readonly ownDisks: boolean; readonly hasRoster: boolean },
): Promise<ProcessFaults> {
  const ids = nodes.map(({ id }) => id);
  const network = await PeerNetwork.between(nodes);
  const disks = ownDisks ? await SmallDisk.mountAll(ids, dir) : SHARE_A_DISK;
  const built = buildMachineFaults(dir);
  const machines = new Map('why' in built ? [] : ids.map((id) => [id, new Machine(built.library, dir, id)]));
  const wiringOf = (id: string): Wiring => {
    const busyFile = path.join(dir, `${id}.busy`);
    return {
      proxy: network.addressFor(CLIENTS, id),
      // With zones, the leader replicates its addresses of all nodes through the log. They must be the real
      // addresses, because each proxy belongs to one pair of nodes.
      peers: hasRoster
        ? nodes.map((node) => `${node.id}=${node.peer}`).join()
        : peersAsSeenBy(id, ids, network),
      env: faultEnv(busyFile, hasRoster ? proxiesOf(id, nodes, network) : null),
      machine: machines.get(id) ?? null,
      disk: typeof disks === 'string' ? null : (disks.get(id) ?? null),
      busyFile,
    };
  };
  const capabilities = processCapabilities(
    'why' in built ? unsupported(built.why) : SUPPORTED,
    typeof disks === 'string' ? unsupported(disks) : SUPPORTED,
  );
  return { network, capabilities, wiringOf, certify: (certs) => certify(certs, nodes, network) };
}

/**
 * Returns `--peers` for the node `own`: a proxy for each other node, and an unreachable address for itself. A
 * node reports its own address to a leader that has no link to it, and the other nodes then connect to that
 * address too. With the real address, they would bypass the proxies.
 */
function peersAsSeenBy(own: string, ids: readonly string[], network: PeerNetwork): string {
  return ids.map((id) => `${id}=${id === own ? UNREACHABLE_ADDRESS : network.addressFor(own, id)}`).join(',');
}

/** The certificates also contain the nodes' real addresses, because some connections bypass the proxies. */
async function certify(dir: string, nodes: readonly NodeAddress[], network: PeerNetwork): Promise<void> {
  const addresses = nodes.flatMap(({ id, client }) => [client, network.addressFor(CLIENTS, id)]);
  const hosts = addresses.map((address) => address.replace(/:.*/u, ''));
  const authority = new TestAuthority(['localhost', ...hosts]);
  for (const { id } of nodes) await writeKeys(path.join(dir, id), authority.keys(id));
  for (const name of [CLIENT, 'root']) await writeKeys(path.join(dir, name), authority.keys(name, 'client'));
}

/** Maps the peer address of each other node to the proxy through which `own` reaches it. */
function proxiesOf(
  own: string,
  nodes: readonly NodeAddress[],
  network: PeerNetwork,
): Readonly<Record<string, string>> {
  const others = nodes.filter(({ id }) => id !== own);
  return Object.fromEntries(others.map(({ id, peer }) => [peer, network.addressFor(own, id)]));
}

/**
 * Loads the modules that cause faults inside a node on a signal, and the one that dials through `proxies`.
 */
function faultEnv(
  busyFile: string,
  proxies: Readonly<Record<string, string>> | null,
): Readonly<Record<string, string>> {
  const modules = ['busy-loop.mjs', 'wrong-state.mjs', ...(proxies === null ? [] : ['dial-proxies.mjs'])];
  return {
    NODE_OPTIONS: modules.map((name) => `--import=${new URL(name, import.meta.url).href}`).join(' '),
    QUORATE_TEST_BUSY: busyFile,
    TEST_PEER_PROXIES: JSON.stringify(proxies),
  };
}
