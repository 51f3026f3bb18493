/** The back end of a `Cluster` whose nodes are containers, with the faults of packet filters and machine-faults.c. */
import { randomBytes } from 'node:crypto';

import type { Backend, Faults } from '../../support/harness/backend.ts';
import { Cluster } from '../../support/harness/cluster.mjs';
import { initWhile, readStatus, STATUS_UNDER_FAULTS_TIMEOUT_MS } from '../../support/harness/status.mjs';
import { clusterOfTest, type Status } from '../../support/cluster.ts';
import type { FaultNode } from '../../support/faults/vocabulary.ts';
import { buildHosts, tearDown } from './build.ts';
import type { BuiltHosts, HostOptions } from './build.ts';
import type { ContainerHost } from './host.ts';
import { PacketNetwork } from './packet-network.ts';

export interface ContainerOptions extends HostOptions {
  /** @default 3 */
  readonly nodes?: number;
  /** Additional arguments for each `quorate start`. */
  readonly args?: readonly string[];
}

/** For one test. Call it inside the test, so that a failure can print the nodes' logs. */
export async function startCluster(options?: ContainerOptions): Promise<Cluster<Containers>> {
  return await clusterOfTest(await Containers.plan(options)).startOrDispose();
}

/** For scenarios, which report the logs themselves. */
export async function startInContainers(options?: ContainerOptions): Promise<Cluster<Containers>> {
  return await new Cluster(await Containers.plan(options)).startOrDispose();
}

export class Containers implements Backend {
  readonly faults: Faults;
  readonly #name: string;
  readonly #hosts: Map<string, ContainerHost>;
  readonly #nodes: Map<string, FaultNode>;
  readonly #newMachine: BuiltHosts['newMachine'];

  private constructor({ name, hosts, capabilities, newMachine }: BuiltHosts, network: PacketNetwork) {
    this.#newMachine = newMachine;
    this.#name = name;
    this.#hosts = new Map(hosts.map((host) => [host.id, host]));
    this.#nodes = new Map(hosts.map(({ id, client }) => [id, { id, client }]));
    this.faults = { capabilities, network };
  }

  /** Creates the network, hosts and disks. Does not start the nodes. */
  static async plan({ nodes = 3, args = [], ...options }: ContainerOptions = {}): Promise<Containers> {
    const name = `quorate-${randomBytes(4).toString('hex')}`;
    try {
      const built = await buildHosts(name, nodes, args, options);
      const network = new PacketNetwork(new Map(built.hosts.map(({ id, pod }) => [id, pod])));
      await network.open();
      return new Containers(built, network);
    } catch (error) {
      await tearDown(name);
      throw error;
    }
  }

  get nodes(): readonly FaultNode[] {
    return [...this.#nodes.values()];
  }

  host(node: FaultNode): ContainerHost {
    const found = this.#hosts.get(node.id);
    if (found === undefined) throw new Error(`no node ${node.id}`);
    return found;
  }

  async status(node: FaultNode): Promise<Status> {
    return await readStatus(node, STATUS_UNDER_FAULTS_TIMEOUT_MS);
  }

  async initWhile(started: Promise<void>): Promise<void> {
    const [first] = this.nodes;
    await (first === undefined ? started : initWhile(first, started));
  }

  /**
   * Replaces the machine of the node by one with another address and an empty volume, which runs a node with the
   * same name.
   */
  async replaceMachine(node: FaultNode): Promise<FaultNode> {
    await this.host(node).node.kill9();
    const host = await this.#newMachine(node.id);
    const replaced = { id: host.id, client: host.client };
    this.#hosts.set(node.id, host);
    this.#nodes.set(node.id, replaced);
    await host.node.start();
    return replaced;
  }

  async close(): Promise<void> {
    await this.faults.network.close();
    await tearDown(this.#name);
  }
}
