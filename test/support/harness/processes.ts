import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';

import { freeAddresses } from './free-ports.mjs';
import { LocalNode, MAIN, startArgs } from './local-node.mjs';
import { ProcessGroup } from './process-group.mjs';
import { ProcessHost } from './process-host.mjs';
import { STATUS_UNDER_FAULTS_TIMEOUT_MS } from './status.mjs';

/**
 * @typedef {object} ProcessOptions
 * @property {number} [nodes] three unless said otherwise
 * @property {string} [name] the cluster's name
 * @property {readonly string[]} [args] more arguments for every `quorate start`
 * @property {readonly string[]} [zones] one for each node, from n1 on
 * @property {readonly string[]} [dataDirs] one for each node; in the cluster's directory unless given
 * @property {Readonly<Record<string, string>>} [env] more variables for every node
 * @property {string | undefined} [main] another program than the `quorate` of this tree
 * @property {string | undefined} [cgroup] the directory of the control group that all nodes run in
 * @property {boolean} [tls] with certificates for every node, and for a client in `clientKeys`
 * @property {(dir: string, nodes: readonly Address[]) => Promise<ProcessFaults>} [faults] see `withFaults` in
 *   test/support/faults
 *
 * @typedef {{ id: string, client: string, peer: string }} Address HOST:PORT on which a process listens
 * @typedef {{ id: string }} Named
 */

/**
 * @typedef {import('./backend.ts').Faults & {
 *   certify: (dir: string) => Promise<void>,
 *   wiringOf: (id: string) => Wiring,
 * }} ProcessFaults
 *
 * @typedef {import('./process-host.mjs').HostParts & {
 *   proxy: string,
 *   peers: string,
 *   env: Readonly<Record<string, string>>,
 * }} Wiring how one node is connected to its proxies and to its simulated machine
 */

/**
 * @typedef {object} BesideOptions
 * @property {string} [data] a fresh directory by default
 * @property {string} [cluster] this cluster's name by default
 * @property {boolean} [inPlace] uses the ports of the node itself, which must be down
 */

/** The back end of a `Cluster` whose nodes are processes on this machine, in a directory of their own. */
export class Processes {
  /** @readonly */ name;
  /** @readonly */ dir;
  /** The directory with a client's certificates, or null without TLS. @readonly @type {string | null} */
  clientKeys;
  /** @readonly */ faults;
  #group;
  #options;
  /** @type {Map<string, ProcessHost>} */
  #hosts = new Map();
  #extraNodes = 0;
  #bootstrapping = { isNew: true };

  /** @param {ProcessGroup} group @param {ProcessFaults | null} faults @param {ProcessOptions} options */
  constructor(group, faults, options) {
    this.name = options.name ?? 'test';
    this.dir = group.dir;
    this.faults = faults;
    this.#group = group;
    this.#options = options;
    this.clientKeys = options.tls === true ? path.join(this.#certs, 'client') : null;
  }

  /**
   * Chooses ports and directories and creates the nodes, without starting them.
   * @param {ProcessOptions} [options]
   */
  static async plan(options = {}) {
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

  /** @returns {readonly LocalNode[]} */
  get nodes() {
    return [...this.#hosts.values()].map(({ node }) => node);
  }

  /** `--peers` with all nodes. */
  get peers() {
    return peersOf(this.nodes);
  }

  /** @param {Named} node */
  host({ id }) {
    const found = this.#hosts.get(id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }

  /** @param {Named} node */
  async status(node) {
    return await this.host(node).node.status(
      this.faults === null ? undefined : STATUS_UNDER_FAULTS_TIMEOUT_MS,
    );
  }

  /** Creates one more node that will request to join. It is not started yet. @param {string} id */
  async addNode(id) {
    const address = await freshAddress(id);
    if (this.clientKeys !== null) await makeKeys(this.#certs, [address]);
    return this.#add(address, peersOf([...this.nodes, address]));
  }

  /**
   * Gives a stopped node other addresses. It keeps its data, and only its own `--peers` contains the new
   * addresses.
   * @param {string} id
   */
  async move(id) {
    const address = await freshAddress(id);
    return this.#add(address, this.#peersWith(address), this.host(address).node.dataDir);
  }

  /**
   * Starts an unwanted second process of a node, which is not one of `nodes`.
   * @param {Named} node
   * @param {BesideOptions} [options]
   */
  async launchBeside({ id }, { data, cluster = this.name, inPlace = false } = {}) {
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

  /**
   * Creates a node, in place of the one with the same id.
   * @param {Address} address
   * @param {string} peers
   * @param {string} [dataDir]
   */
  #add(address, peers, dataDir) {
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

  /** @param {string} id */
  #moreArgs(id) {
    const tls = this.clientKeys === null ? [] : ['--tls', path.join(this.#certs, id)];
    const zone = this.#options.zones?.find((_, index) => id === `n${index + 1}`);
    return [...(this.#options.args ?? []), ...tls, ...(zone === undefined ? [] : ['--zone', zone])];
  }

  /** @param {Address} changed */
  #peersWith(changed) {
    return peersOf(this.nodes.map((node) => (node.id === changed.id ? changed : node)));
  }

  /** The directory with a directory of certificates for each node and one for clients. */
  get #certs() {
    return path.join(this.dir, 'certs');
  }
}

/** @param {string} id @returns {Promise<Address>} */
async function freshAddress(id) {
  const [client = '', peer = ''] = await freeAddresses(2);
  return { id, client, peer };
}

/** @param {readonly Address[]} nodes */
function peersOf(nodes) {
  return nodes.map(({ id, peer }) => `${id}=${peer}`).join(',');
}

/**
 * Creates the certificates of these nodes and of a client.
 * @param {string} dir
 * @param {readonly Address[]} nodes
 */
async function makeKeys(dir, nodes) {
  await promisify(execFile)(process.execPath, [MAIN, 'certs', '--dir', dir, '--peers', peersOf(nodes)]);
}
