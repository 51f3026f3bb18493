import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';

import type { NodeStatus } from '../../../src/admin/status.ts';
import type { Faults } from './backend.ts';
import { freeAddresses } from './free-ports.ts';
import { LocalNode, MAIN, startArgs } from './local-node.ts';
import { ProcessGroup } from './process-group.ts';
import { type HostParts, ProcessHost } from './process-host.ts';
import { STATUS_UNDER_FAULTS_TIMEOUT_MS } from './status.ts';

export interface ProcessOptions {
  /** The number of nodes. @default 3 */
  readonly nodes?: number;
  /** The cluster's name. */
  readonly name?: string;
  /** Additional arguments for every `quorate start`. */
  readonly args?: readonly string[];
  /** The zone of each node, from n1 on. */
  readonly zones?: readonly string[];
  /** The data directory of each node. By default they are in the cluster's directory. */
  readonly dataDirs?: readonly string[];
  /** Additional environment variables for every node. */
  readonly env?: Readonly<Record<string, string>>;
  /** The program to run instead of the `quorate` of this tree. */
  readonly main?: string | undefined;
  /** The directory of the control group that all nodes run in. */
  readonly cgroup?: string | undefined;
  /** Creates certificates for every node, and for a client in `clientKeys`. */
  readonly tls?: boolean;
  /** Set by `withFaults` in test/support/faults. */
  readonly faults?: (dir: string, nodes: readonly Address[]) => Promise<ProcessFaults>;
}

/** The addresses (HOST:PORT) on which a process listens. */
export interface Address {
  readonly id: string;
  readonly client: string;
  readonly peer: string;
}

export interface Named {
  readonly id: string;
}

export interface ProcessFaults extends Faults {
  readonly certify: (dir: string) => Promise<void>;
  readonly wiringOf: (id: string) => Wiring;
}

/** How one node is connected to its proxies and to its simulated machine. */
export interface Wiring extends HostParts {
  readonly proxy: string;
  readonly peers: string;
  readonly env: Readonly<Record<string, string>>;
}

export interface BesideOptions {
  /** The data directory. @default a fresh directory */
  readonly data?: string;
  /** The cluster name. @default that of this cluster */
  readonly cluster?: string;
  /** Uses the ports of the node itself, which must be down. */
  readonly inPlace?: boolean;
}

/** The back end of a `Cluster` whose nodes are processes on this machine, in a directory of their own. */
export class Processes {
  readonly name: string;
  readonly dir: string;
  /** The directory with a client's certificates, or null without TLS. */
  readonly clientKeys: string | null;
  readonly faults: ProcessFaults | null;
  readonly #group: ProcessGroup;
  readonly #options: ProcessOptions;
  readonly #hosts = new Map<string, ProcessHost>();
  #extraNodes = 0;
  readonly #bootstrapping = { isNew: true };

  constructor(group: ProcessGroup, faults: ProcessFaults | null, options: ProcessOptions) {
    this.name = options.name ?? 'test';
    this.dir = group.dir;
    this.faults = faults;
    this.#group = group;
    this.#options = options;
    this.clientKeys = options.tls === true ? path.join(this.#certs, 'client') : null;
  }

  /** Chooses ports and directories and creates the nodes, without starting them. */
  static async plan(options: ProcessOptions = {}): Promise<Processes> {
    const { nodes = 3, dataDirs = [], tls = false } = options;
    const group = await ProcessGroup.create();
    const free = await freeAddresses(nodes * 2);
    const addresses = Array.from({ length: nodes }, (_, index) => ({
      id: `n${index + 1}`,
      client: String(free[index * 2]),
      peer: String(free[index * 2 + 1]),
    }));
    const faults = (await options.faults?.(group.dir, addresses)) ?? null;
    const processes = new Processes(group, faults, options);
    if (tls) await (faults?.certify(processes.#certs) ?? makeKeys(processes.#certs, addresses));
    for (const [index, address] of addresses.entries()) {
      processes.#add(address, peersOf(addresses), dataDirs[index]);
    }
    return processes;
  }

  get nodes(): readonly LocalNode[] {
    return [...this.#hosts.values()].map(({ node }) => node);
  }

  /** `--peers` with all nodes. */
  get peers(): string {
    return peersOf(this.nodes);
  }

  host({ id }: Named): ProcessHost {
    const found = this.#hosts.get(id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }

  async status(node: Named): Promise<NodeStatus> {
    return await this.host(node).node.status(
      this.faults === null ? undefined : STATUS_UNDER_FAULTS_TIMEOUT_MS,
    );
  }

  /** Creates one more node that will request to join. It is not started yet. */
  async addNode(id: string): Promise<LocalNode> {
    const address = await freshAddress(id);
    if (this.clientKeys !== null) await makeKeys(this.#certs, [address]);
    return this.#add(address, peersOf([...this.nodes, address]));
  }

  /**
   * Gives a stopped node other addresses. It keeps its data, and only its own `--peers` contains the new
   * addresses.
   */
  async move(id: string): Promise<LocalNode> {
    const address = await freshAddress(id);
    return this.#add(address, this.#peersWith(address), this.host(address).node.dataDir);
  }

  /** Starts an unwanted second process of a node, which is not one of `nodes`. */
  async launchBeside(
    { id }: Named,
    { data, cluster = this.name, inPlace = false }: BesideOptions = {},
  ): Promise<LocalNode> {
    const address = inPlace ? { id, ...this.host({ id }).node.addresses } : await freshAddress(id);
    this.#extraNodes += 1;
    const plan = { ...address, dataDir: data ?? path.join(this.dir, `extra-${this.#extraNodes}`) };
    const peers = this.faults?.wiringOf(id).peers ?? this.#peersWith(address);
    const args = [...startArgs(plan, cluster, peers), ...this.#moreArgs(id)];
    const { main } = this.#options;
    const extra = new LocalNode({ ...plan, args, main, tls: this.clientKeys ?? undefined }, this.#group);
    extra.launch();
    return extra;
  }

  async close(): Promise<void> {
    await this.#group.close();
    await this.faults?.network.close();
  }

  /** Creates a node, in place of the one with the same id. */
  #add(address: Address, peers: string, dataDir?: string): LocalNode {
    const { id } = address;
    const { env, main, cgroup } = this.#options;
    const wiring = this.faults?.wiringOf(id);
    const plan = { ...address, dataDir: dataDir ?? path.join(wiring?.disk?.path ?? this.dir, id) };
    const args = [
      ...startArgs(plan, this.name, wiring?.peers ?? peers),
      ...(wiring === undefined ? [] : ['--advertise', wiring.proxy]),
      ...this.#moreArgs(id),
    ];
    const below = { proxy: wiring?.proxy, machine: wiring?.machine, env: { ...wiring?.env, ...env }, cgroup };
    const node = new LocalNode(
      {
        ...plan,
        ...below,
        bootstrapping: this.#bootstrapping,
        args,
        main,
        tls: this.clientKeys ?? undefined,
      },
      this.#group,
    );
    this.#hosts.set(id, new ProcessHost(node, wiring));
    return node;
  }

  #moreArgs(id: string): string[] {
    const tls = this.clientKeys === null ? [] : ['--tls', path.join(this.#certs, id)];
    const zone = this.#options.zones?.find((_, index) => id === `n${index + 1}`);
    return [...(this.#options.args ?? []), ...tls, ...(zone === undefined ? [] : ['--zone', zone])];
  }

  #peersWith(changed: Address): string {
    return peersOf(this.nodes.map((node) => (node.id === changed.id ? changed : node)));
  }

  /** The directory with a directory of certificates for each node and one for clients. */
  get #certs(): string {
    return path.join(this.dir, 'certs');
  }
}

async function freshAddress(id: string): Promise<Address> {
  const [client = '', peer = ''] = await freeAddresses(2);
  return { id, client, peer };
}

function peersOf(nodes: readonly Address[]): string {
  return nodes.map(({ id, peer }) => `${id}=${peer}`).join(',');
}

/** Creates the certificates of these nodes and of a client. */
async function makeKeys(dir: string, nodes: readonly Address[]): Promise<void> {
  await promisify(execFile)(process.execPath, [MAIN, 'certs', '--dir', dir, '--peers', peersOf(nodes)]);
}
