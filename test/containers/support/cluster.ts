/**
 * Runs the fault matrix on the containers of `quorate-kv/testing`, and adds the faults of disks and clocks to
 * them.
 */
import { chmod, mkdtemp } from 'node:fs/promises';
import path from 'node:path';

import { Deployment } from '../../../src/testing/containers/deployment.ts';
import type { Pod } from '../../../src/testing/containers/pod.ts';
import { clusterOfTest, type NodeStatus } from '../../support/cluster.ts';
import { nodeImage } from '../../support/engine/provided.ts';
import { type FaultNode, SUPPORTED, unsupported } from '../../support/faults/faultable-cluster.ts';
import { buildMachineFaults } from '../../support/faults/machine-faults.ts';
import type { Backend, Faults } from '../../support/harness/backend.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { initWhile, readStatus, STATUS_UNDER_FAULTS_TIMEOUT_MS } from '../../support/harness/status.ts';
import { containerCapabilities } from './capabilities.ts';
import { diskOptions } from './disk.ts';
import { ContainerHost } from './host.ts';

type MakeHost = (id: string, pod: Pod) => Promise<ContainerHost>;

export interface ContainerOptions {
  /** @default 3 */
  readonly nodes?: number;
  /** Additional arguments for each `quorate start`. */
  readonly args?: readonly string[];
  /** Gives each host a small disk in memory, which `fillDisk` needs. @default false */
  readonly ownDisks?: boolean;
  /** The zone of each node, from n1 on. @default none */
  readonly zones?: readonly string[];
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
  readonly #deployment: Deployment;
  readonly #makeHost: MakeHost;
  readonly #hosts = new Map<string, ContainerHost>();
  readonly #nodes = new Map<string, FaultNode>();

  private constructor(deployment: Deployment, capabilities: Faults['capabilities'], makeHost: MakeHost) {
    this.#deployment = deployment;
    this.#makeHost = makeHost;
    this.faults = { capabilities, network: deployment.network };
  }

  /** Creates the network, hosts and disks. Does not start the nodes. */
  static async plan({
    nodes = 3,
    args = [],
    ownDisks = false,
    zones = [],
  }: ContainerOptions = {}): Promise<Containers> {
    const ids = Array.from({ length: nodes }, (_, index) => `n${index + 1}`);
    return await Deployment.open(
      { ids, image: nodeImage(), ...diskOptions({ small: ownDisks }) },
      async (deployment) => {
        const dir = await mkdtemp(path.join(deployment.engine.dir, 'shared-'));
        // The user of the nodes must reach the files.
        await chmod(dir, 0o755);
        const built = buildMachineFaults(dir);
        const library = 'library' in built ? built.library : null;
        const capabilities = containerCapabilities(
          'library' in built ? SUPPORTED : unsupported(built.why),
          ownDisks ? SUPPORTED : unsupported('the cluster was started without `ownDisks`'),
        );
        const containers = new Containers(deployment, capabilities, (id, pod) => {
          const zone = zones[ids.indexOf(id)];
          const all = zone === undefined ? args : [...args, '--zone', zone];
          return ContainerHost.make({ id, deployment, pod, args: all, dir, library });
        });
        for (const [id, pod] of deployment.pods) await containers.#place(id, pod);
        return containers;
      },
    );
  }

  get nodes(): readonly FaultNode[] {
    return [...this.#nodes.values()];
  }

  host(node: FaultNode): ContainerHost {
    const found = this.#hosts.get(node.id);
    if (found === undefined) throw new Error(`no node ${node.id}`);
    return found;
  }

  async status(node: FaultNode): Promise<NodeStatus> {
    return await readStatus(node, STATUS_UNDER_FAULTS_TIMEOUT_MS);
  }

  async initWhile(started: Promise<void>): Promise<void> {
    const [first] = this.nodes;
    await (first === undefined ? started : initWhile(first, started));
  }

  /**
   * Replaces the machine of the node by one with another address and an empty volume, which runs a node with
   * the same name.
   */
  async replaceMachine(node: FaultNode): Promise<FaultNode> {
    await this.host(node).node.kill9();
    const replaced = await this.#place(node.id, await this.#deployment.addPod(`${node.id}-new`));
    await this.host(replaced).node.start();
    return replaced;
  }

  async close(): Promise<void> {
    await this.#deployment.close();
  }

  async #place(id: string, pod: Pod): Promise<FaultNode> {
    const node = { id, client: pod.clientAddress };
    this.#hosts.set(id, await this.#makeHost(id, pod));
    this.#nodes.set(id, node);
    return node;
  }
}
