import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';

import type { Faults } from './backend.ts';
import { freeAddresses } from './free-ports.ts';
import { LocalNode, MAIN, startArgs } from './local-node.ts';
import { ProcessGroup } from './process-group.ts';
import type { HostParts } from './process-host.ts';
import { ProcessHost } from './process-host.ts';
import { STATUS_UNDER_FAULTS_TIMEOUT_MS } from './status.ts';

export interface ProcessOptions {
  /** Three unless said otherwise */
  nodes?: number;
  /** The cluster's name */
  name?: string;
  /** More arguments for every `quorate start` */
  args?: readonly string[];
  /** One for each node, from n1 on */
  zones?: readonly string[];
  /** One for each node; in the cluster's directory unless given */
  dataDirs?: readonly string[];
  /** More variables for every node */
  env?: Readonly<Record<string, string>>;
  /** Another program than the `quorate` of this tree */
  main?: string | undefined;
  /** The directory of the control group that all nodes run in */
  cgroup?: string | undefined;
  /** With certificates for every node, and for a client in `clientKeys` */
  tls?: boolean;
  /**
   * See `withFaults` in
   * test/support/faults
   */
  faults?: (dir: string, nodes: readonly Address[]) => Promise<ProcessFaults>;
}

/** HOST:PORT on which a process listens */
export type Address = { id: string; client: string; peer: string };

export type Named = { id: string };

export type ProcessFaults = Faults & {
  certify: (dir: string) => Promise<void>;
  wiringOf: (id: string) => Wiring;
};

/** How one node is connected to its proxies and to its simulated machine */
export type Wiring = HostParts & {
  proxy: string;
  peers: string;
  env: Readonly<Record<string, string>>;
};

export interface BesideOptions {
  /** A fresh directory by default */
  data?: string;
  /** This cluster's name by default */
  cluster?: string;
  /** Uses the ports of the node itself, which must be down */
  inPlace?: boolean;
}

/** The back end of a `Cluster` whose nodes are processes on this machine, in a directory of their own. */
export class Processes {
  readonly name;
  readonly dir;
  /** The directory with a client's certificates, or null without TLS. */
  readonly clientKeys: string | null;
  readonly faults;
  #group;
  #options;
  #hosts: Map<string, ProcessHost> = new Map();
  #extraNodes = 0;
  #bootstrapping = { isNew: true };

  constructor(group: ProcessGroup, faults: ProcessFaults | null, options: ProcessOptions) {
    this.name = options.name ?? 'test';
    this.dir = group.dir;
    this.faults = faults;
    this.#group = group;
    this.#options = options;
    this.clientKeys = options.tls === true ? path.join(this.#certs, 'client') : null;
  }

  /** Chooses ports and directories and creates the nodes, without starting them. */
  static async plan(options: ProcessOptions = {}) {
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
  get peers() {
    return peersOf(this.nodes);
  }

  host({ id }: Named) {
    const found = this.#hosts.get(id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }

  async status(node: Named) {
    return await this.host(node).node.status(
      this.faults === null ? undefined : STATUS_UNDER_FAULTS_TIMEOUT_MS,
    );
  }

  /** Creates one more node that will request to join. It is not started yet. */
  async addNode(id: string) {
    const address = await freshAddress(id);
    if (this.clientKeys !== null) await makeKeys(this.#certs, [address]);
    return this.#add(address, peersOf([...this.nodes, address]));
  }

  /**
   * Gives a stopped node other addresses. It keeps its data, and only its own `--peers` contains the new
   * addresses.
   */
  async move(id: string) {
    const address = await freshAddress(id);
    return this.#add(address, this.#peersWith(address), this.host(address).node.dataDir);
  }

  /** Starts an unwanted second process of a node, which is not one of `nodes`. */
  async launchBeside({ id }: Named, { data, cluster = this.name, inPlace = false }: BesideOptions = {}) {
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

  async close() {
    await this.#group.close();
    await this.faults?.network.close();
  }

  /** Creates a node, in place of the one with the same id. */
  #add(address: Address, peers: string, dataDir?: string) {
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

  #moreArgs(id: string) {
    const tls = this.clientKeys === null ? [] : ['--tls', path.join(this.#certs, id)];
    const zone = this.#options.zones?.find((_, index) => id === `n${index + 1}`);
    return [...(this.#options.args ?? []), ...tls, ...(zone === undefined ? [] : ['--zone', zone])];
  }

  #peersWith(changed: Address) {
    return peersOf(this.nodes.map((node) => (node.id === changed.id ? changed : node)));
  }

  /** The directory with a directory of certificates for each node and one for clients. */
  get #certs() {
    return path.join(this.dir, 'certs');
  }
}

async function freshAddress(id: string): Promise<Address> {
  const [client = '', peer = ''] = await freeAddresses(2);
  return { id, client, peer };
}

function peersOf(nodes: readonly Address[]) {
  return nodes.map(({ id, peer }) => `${id}=${peer}`).join(',');
}

/** Creates the certificates of these nodes and of a client. */
async function makeKeys(dir: string, nodes: readonly Address[]) {
  await promisify(execFile)(process.execPath, [MAIN, 'certs', '--dir', dir, '--peers', peersOf(nodes)]);
}
