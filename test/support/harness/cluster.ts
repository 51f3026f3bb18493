import { type ConnectOptions, connect, type Db } from 'quorate-kv';

import type { NodeStatus } from '../../../src/admin/status.ts';
import type { Capabilities, FaultableCluster, Proof } from '../faults/faultable-cluster.ts';
import type { Backend, FaultNode, Faults, Link, Machine, Network, Runner } from './backend.ts';
import { Processes, type ProcessOptions } from './processes.ts';
import { bridged, inChain, inRing, partitioned } from './shapes.ts';
import { tailOf } from './supervised-process.ts';
import { waitFor } from './wait-for.ts';

interface ClientOptions extends ConnectOptions {
  /** The nodes that are the client's initial endpoints. @default all nodes */
  readonly only?: readonly FaultNode[];
}

const DEFAULT_FLAP_TIMES = { downMs: 1_000, upMs: 1_000 };

/**
 * A cluster of real nodes. Its back end runs them as processes or as containers. `FaultableCluster` describes
 * the faults.
 */
export class Cluster<B extends Backend = Processes> implements FaultableCluster {
  /** For what only one back end can do. */
  readonly backend: B;
  readonly #clients: Db[] = [];

  /** Does not start the nodes. */
  constructor(backend: B) {
    this.backend = backend;
  }

  /** Creates a cluster of processes without starting them. */
  static async plan(options?: ProcessOptions): Promise<Cluster> {
    return new Cluster(await Processes.plan(options));
  }

  /** Starts a cluster of processes, and resolves when all are ready. */
  static async start(options?: ProcessOptions): Promise<Cluster> {
    return await (await Cluster.plan(options)).startOrDispose();
  }

  /** Starts all nodes that are down, and resolves when they are ready. */
  async startAll(): Promise<void> {
    const down = this.nodes.map((node) => this.#runner(node)).filter(({ alive }) => !alive);
    await Promise.all(down.map(async (runner) => await runner.start()));
  }

  /** Starts all nodes and returns this cluster. If a node does not start, removes the cluster and rejects. */
  async startOrDispose(): Promise<this> {
    try {
      const started = this.startAll();
      await (this.backend.initWhile?.(started) ?? started);
      return this;
    } catch (error) {
      await this.dispose();
      throw error;
    }
  }

  get nodes(): readonly B['nodes'][number][] {
    return this.backend.nodes;
  }

  /** The nodes that are neither down nor paused. */
  get alive(): B['nodes'][number][] {
    return this.nodes.filter((node) => this.#runner(node).proof.state === 'running');
  }

  /** `quorate://` with the addresses of all nodes. */
  get endpoints(): string {
    return endpointsOf(this.nodes);
  }

  node(id: string | null): B['nodes'][number] {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }

  /** Rejects at once if the node is paused. */
  async status(node: FaultNode): Promise<NodeStatus> {
    if (this.#runner(node).proof.state === 'paused') throw new Error(`${node.id} is paused`);
    return await this.backend.status(node);
  }

  /** Waits for a leader, and returns the one with the highest term that any running node knows. */
  async leader(): Promise<B['nodes'][number]> {
    return await waitFor('a leader', async () => {
      const seen = await Promise.all(this.alive.map((node) => this.status(node).catch(() => null)));
      const term = Math.max(...seen.map((status) => status?.term ?? 0));
      const leading = seen.find((status) => status?.role === 'leader' && status.term === term);
      return leading ? this.node(leading.id) : undefined;
    });
  }

  /** The running nodes that are not the leader, in order. */
  async followers(): Promise<B['nodes'][number][]> {
    const leader = await this.leader();
    return this.alive.filter(({ id }) => id !== leader.id);
  }

  /** Waits until all nodes follow the same leader and have applied their logs. Returns their statuses. */
  async fullyRecovered(): Promise<NodeStatus[]> {
    return await waitFor('all nodes recovered', async () => {
      const statuses = await Promise.all(this.nodes.map((node) => this.status(node)));
      const leaders = new Set(statuses.map((status) => status.leader));
      const applied = new Set(statuses.map((status) => status.appliedIndex));
      return leaders.size === 1 && !leaders.has(null) && applied.size === 1 ? statuses : undefined;
    });
  }

  /** Returns an SDK client that is closed with the cluster. */
  async connect({ only = this.nodes, ...options }: ClientOptions = {}): Promise<Db> {
    const tls = only[0]?.tls;
    const db = await connect(endpointsOf(only), tls === undefined ? options : { tls, ...options });
    this.#clients.push(db);
    return db;
  }

  /** The newest lines of all nodes' logs. */
  tails(): string {
    return this.nodes.map((node) => tailOf(this.#runner(node))).join('\n\n');
  }

  /** Closes the clients, kills the nodes and removes their data. */
  async dispose(): Promise<void> {
    await Promise.allSettled(this.#clients.map((db) => db.close()));
    await this.backend.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.dispose();
  }

  get capabilities(): Capabilities {
    return this.#faults.capabilities;
  }

  async isolate(node: FaultNode): Promise<void> {
    await this.#network.isolate(node);
  }

  async partition(...groups: readonly (readonly FaultNode[])[]): Promise<void> {
    await this.#network.shape(partitioned(groups.map(idsOf)));
  }

  async oneWay(from: FaultNode, to: FaultNode): Promise<void> {
    await this.#network.deafen(from, to);
  }

  async bridge(node: FaultNode): Promise<void> {
    await this.#network.shape(bridged(idsOf(this.nodes), node.id));
  }

  async ring(): Promise<void> {
    await this.#network.shape(inRing(idsOf(this.nodes)));
  }

  async chain(...order: readonly FaultNode[]): Promise<void> {
    await this.#network.shape(inChain(idsOf(order)));
  }

  async flap(link: Link, times = DEFAULT_FLAP_TIMES): Promise<void> {
    await this.#network.flap(link, times);
  }

  async lose(link: Link, percent: number): Promise<void> {
    await this.#network.set(link, { kind: 'lose', percent });
  }

  async throttle(link: Link, bytesPerSecond: number): Promise<void> {
    await this.#network.set(link, { kind: 'throttle', bytesPerSecond });
  }

  async delay(link: Link, ms: number, jitterMs = 0): Promise<void> {
    const network = this.#network;
    if (network.delay === undefined) throw new Error('packets cannot be delayed here: capabilities says why');
    await network.delay(link, ms, jitterMs);
  }

  async halfOpen(link: Link): Promise<void> {
    await this.#network.halfOpen(link);
  }

  async cut(link: Link): Promise<void> {
    await this.#network.cut(link);
  }

  async loseResponses(node: FaultNode): Promise<void> {
    await this.#network.loseResponses(node);
  }

  async pause(node: FaultNode): Promise<void> {
    await this.#runner(node).pause();
  }

  async resume(node: FaultNode): Promise<void> {
    await this.#runner(node).resume();
  }

  async kill9(node: FaultNode): Promise<void> {
    await this.#runner(node).kill9();
  }

  async stop(node: FaultNode): Promise<void> {
    await this.#runner(node).stop();
  }

  async restart(node: FaultNode, { ready = true }: { readonly ready?: boolean } = {}): Promise<void> {
    const runner = this.#runner(node);
    if (runner.alive) await runner.kill9();
    await (ready ? runner.start() : runner.launch());
  }

  async busyLoop(node: FaultNode, ms: number): Promise<void> {
    await this.backend.host(node).busyLoop(ms);
  }

  async wipe(node: FaultNode): Promise<void> {
    await this.backend.host(node).wipe();
  }

  async fillDisk(node: FaultNode, leavingBytes = 0): Promise<void> {
    await this.backend.host(node).fillDisk(leavingBytes);
  }

  async powerCut(node: FaultNode): Promise<void> {
    await this.backend.host(node).powerCut();
  }

  async clockJump(node: FaultNode, ms: number): Promise<void> {
    this.#faultsOf(node).jumpClock(ms);
  }

  async clockDrift(node: FaultNode, percent: number): Promise<void> {
    this.#faultsOf(node).setClockFaster(percent);
  }

  async crashAtSync(node: FaultNode, nth: number, when: 'before' | 'after'): Promise<void> {
    this.#faultsOf(node).setCrash(nth, when);
  }

  async failSync(node: FaultNode): Promise<void> {
    this.#faultsOf(node).setSync('fails');
  }

  async lieAboutSync(node: FaultNode): Promise<void> {
    this.#faultsOf(node).setSync('lies');
  }

  async stallSync(node: FaultNode, ms: number): Promise<void> {
    this.#faultsOf(node).setStall(ms);
  }

  async heal(): Promise<void> {
    await this.#network.heal();
    await Promise.all(this.nodes.map((node) => this.backend.host(node).heal()));
  }

  async proof(): Promise<Proof> {
    return { links: await this.#network.proof(), nodes: this.nodes.map((node) => this.#runner(node).proof) };
  }

  async dataDirectory(node: FaultNode): Promise<string> {
    return await this.backend.host(node).dataDirectory();
  }

  async logLines(node: FaultNode): Promise<readonly string[]> {
    return this.#runner(node).log;
  }

  get #faults(): Faults {
    const { faults } = this.backend;
    if (faults === null) {
      throw new Error('this cluster has no proxies: start it with the options of withFaults()');
    }
    return faults;
  }

  get #network(): Network {
    return this.#faults.network;
  }

  #runner(node: FaultNode): Runner {
    return this.backend.host(node).node;
  }

  /** Returns the node's simulated machine, and counts the fault that the caller is about to inject. */
  #faultsOf(node: FaultNode): Machine {
    const { machine } = this.backend.host(node);
    if (machine === null) throw new Error(`the machine of ${node.id} cannot be made to fail here`);
    this.#runner(node).wasFaulted();
    return machine;
  }
}

export function endpointsOf(nodes: readonly { readonly client: string }[]): string {
  return `quorate://${nodes.map((node) => node.client).join(',')}`;
}

function idsOf(nodes: readonly FaultNode[]): string[] {
  return nodes.map(({ id }) => id);
}
