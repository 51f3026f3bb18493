/**
 * The network, hosts and images of one cluster. `startContainerCluster` and the fault matrix run their nodes
 * on it.
 */

import { messageOf } from '../../base/thrown.ts';
import { settleAll } from '../cluster/settle-all.ts';
import { removeScope } from './docker.ts';
import { Engine } from './engine.ts';
import { ensureBaseImage, ensureCustomImage, ensureNodeImage } from './images.ts';
import { nodeCommand, PEER_PORT } from './node-command.ts';
import { NodeContainer, type NodeContainerOptions } from './node-container.ts';
import { PacketNetwork } from './packet-network.ts';
import { type Pod, type PodOptions, startPod } from './pod.ts';
import { requireReachable } from './published-ports.ts';

export interface DeploymentPlan extends PodOptions {
  readonly ids: readonly string[];
  /** The image of the nodes. @default one with the installed package */
  readonly image?: string | undefined;
}

export class Deployment {
  readonly engine: Engine;
  readonly network: PacketNetwork;
  /** The host of each node, by the node's name. */
  readonly pods: ReadonlyMap<string, Pod>;
  /** Starts another host in the network, without a packet filter. */
  readonly addPod: (name: string) => Promise<Pod>;
  readonly #image: string;

  private constructor(engine: Engine, image: string, pods: Deployment['pods'], addPod: Deployment['addPod']) {
    this.engine = engine;
    this.network = new PacketNetwork(pods);
    this.pods = pods;
    this.addPod = addPod;
    this.#image = image;
  }

  /** Creates the hosts, and passes them to `use`. If either fails, removes everything. */
  static async open<T>(plan: DeploymentPlan, use: (deployment: Deployment) => Promise<T>): Promise<T> {
    const engine = await Engine.open();
    try {
      const base = await ensureBaseImage(engine);
      const image = await (plan.image === undefined
        ? ensureNodeImage(engine, base)
        : ensureCustomImage(engine, plan.image));
      const addPod = (name: string): Promise<Pod> => startPod(engine, base, `${engine.scope}-${name}`, plan);
      const startPods = async (bindAddress: string) => {
        await engine.createNetwork(bindAddress);
        return await settleAll(plan.ids.map(async (id) => [id, await addPod(id)] as const));
      };
      // The nodes have no TLS, so their ports are open only on the address that this process uses. An engine
      // behind NAT does not have that address, and must listen on all interfaces.
      const pods = await startPods(engine.host).catch(async (error: unknown) => {
        if (!messageOf(error).includes('assign requested address')) throw error;
        await removeScope(engine.docker, engine.scope);
        const started = await startPods('0.0.0.0');
        // A wrong address looks like NAT, so check it before any node listens.
        await settleAll(started.map(([, pod]) => requireReachable(pod.controlAddress)));
        return started;
      });
      const deployment = new Deployment(engine, image, new Map(pods), addPod);
      await deployment.network.open();
      return await use(deployment);
    } catch (error) {
      // The error of the start says more than one of the close.
      await engine.close().catch(() => {});
      throw error;
    }
  }

  /**
   * Returns the node `id` on this host, without starting it. `args` are further arguments of `quorate start`.
   */
  newNode(id: string, pod: Pod, args: readonly string[], options: NodeContainerOptions): NodeContainer {
    const { engine } = this;
    const peers = [...new Map(this.pods).set(id, pod)]
      .map(([peer, { name }]) => `${peer}=${name}:${PEER_PORT}`)
      .join(',');
    const command = nodeCommand({ id, cluster: engine.scope, peers, advertise: pod.clientAddress, args });
    return new NodeContainer({ ...options, id, engine, image: this.#image, pod, command });
  }

  async close(): Promise<void> {
    await this.network.close();
    await this.engine.close();
  }
}
