import { connect } from 'quorate-kv';

import type { FaultableCluster } from '../faults/faultable-cluster.ts';
import type { Backend, FaultNode, Link } from './backend.ts';
import type { ProcessOptions } from './processes.ts';
import { Processes } from './processes.ts';
import { bridged, inChain, inRing, partitioned } from './shapes.ts';
import { tailOf } from './supervised-process.ts';
import { waitFor } from './wait-for.ts';

export type ConnectOptions = NonNullable<Parameters<typeof connect>[1]> & {
  readonly only?: readonly FaultNode[];
};

const DEFAULT_FLAP_TIMES = { downMs: 1_000, upMs: 1_000 };

/**
 * A cluster of real nodes. Its back end runs them as processes or as containers. `FaultableCluster` describes
 * the faults.
 */
export class Cluster<B extends Backend = Processes> implements FaultableCluster {
  /** For what only one back end can do. */ readonly backend;
  #clients: Awaited<ReturnType<typeof connect>>[] = [];

  /** Does not start the nodes. */
  constructor(backend: B) {
    this.backend = backend;
  }

  /** Creates a cluster of processes without starting them. */
  static async plan(options?: ProcessOptions) {
    return new Cluster(await Processes.plan(options));
  }

  /** Starts a cluster of processes, and resolves when all are ready. */
  static async start(options?: ProcessOptions) {
    return await (await Cluster.plan(options)).startOrDispose();
  }

  /** Starts all nodes that are down, and resolves when they are ready. */
  async startAll() {
    const down = this.nodes.map((node) => this.#runner(node)).filter(({ alive }) => !alive);
    await Promise.all(down.map(async (runner) => await runner.start()));
  }

  /** Starts all nodes and returns this cluster. If a node does not start, removes the cluster and rejects. */
  async startOrDispose() {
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
  get alive() {
    return this.nodes.filter((node) => this.#runner(node).proof.state === 'running');
  }

  /** `quorate://` with the addresses of all nodes. */
  get endpoints() {
    return endpointsOf(this.nodes);
  }

  node(id: string | null) {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }

  /** Rejects at once if the node is paused. */
  async status(node: FaultNode) {
    if (this.#runner(node).proof.state === 'paused') throw new Error(`${node.id} is paused`);
    return await this.backend.status(node);
  }

  /** Waits for a leader, and returns the one with the highest term that any running node knows. */
  async leader() {
    return await waitFor('a leader', async () => {
      const seen = await Promise.all(this.alive.map((node) => this.status(node).catch(() => null)));
      const term = Math.max(...seen.map((status) => status?.term ?? 0));
      const leading = seen.find((status) => status?.role === 'leader' && status.term === term);
      return leading ? this.node(leading.id) : undefined;
    });
  }

  /** The running nodes that are not the leader, in order. */
  async followers() {
    const leader = await this.leader();
    return this.alive.filter(({ id }) => id !== leader.id);
  }

  /** Waits until all nodes follow the same leader and have applied their logs. Returns their statuses. */
  async fullyRecovered() {
    return await waitFor('all nodes recovered', async () => {
      const statuses = await Promise.all(this.nodes.map((node) => this.status(node)));
      const leaders = new Set(statuses.map((status) => status.leader));
      const applied = new Set(statuses.map((status) => status.appliedIndex));
      return leaders.size === 1 && !leaders.has(null) && applied.size === 1 ? statuses : undefined;
    });
  }

  /**
   * Returns an SDK client that is closed with the cluster. `only` limits the initial endpoints; by default
   * they are all nodes.
   */
  async connect({ only = this.nodes, ...options }: ConnectOptions = {}) {
    const tls = only[0]?.tls;
    const db = await connect(endpointsOf(only), tls === undefined ? options : { tls, ...options });
    this.#clients.push(db);
    return db;
  }

  /** The newest lines of all nodes' logs. */
  tails() {
    return this.nodes.map((node) => tailOf(this.#runner(node))).join('\n\n');
  }

  /** Closes the clients, kills the nodes and removes their data. */
  async dispose() {
    await Promise.allSettled(this.#clients.map((db) => db.close()));
    await this.backend.close();
  }

  async [Symbol.asyncDispose]() {
    await this.dispose();
  }

  get capabilities() {
    return this.#faults.capabilities;
  }

  async isolate(node: FaultNode) {
    await this.#network.isolate(node);
  }

  async partition(...groups: readonly (readonly FaultNode[])[]) {
    await this.#network.shape(partitioned(groups.map(idsOf)));
  }

  async oneWay(from: FaultNode, to: FaultNode) {
    await this.#network.deafen(from, to);
  }

  async bridge(node: FaultNode) {
    await this.#network.shape(bridged(idsOf(this.nodes), node.id));
  }

  async ring() {
    await this.#network.shape(inRing(idsOf(this.nodes)));
  }

  async chain(...order: readonly FaultNode[]) {
    await this.#network.shape(inChain(idsOf(order)));
  }

  async flap(link: Link, times = DEFAULT_FLAP_TIMES) {
    await this.#network.flap(link, times);
  }

  async lose(link: Link, percent: number) {
    await this.#network.set(link, { kind: 'lose', percent });
  }

  async throttle(link: Link, bytesPerSecond: number) {
    await this.#network.set(link, { kind: 'throttle', bytesPerSecond });
  }

  async delay(link: Link, ms: number, jitterMs = 0) {
    const network = this.#network;
    if (network.delay === undefined) throw new Error('packets cannot be delayed here: capabilities says why');
    await network.delay(link, ms, jitterMs);
  }

  async halfOpen(link: Link) {
    await this.#network.halfOpen(link);
  }

  async cut(link: Link) {
    await this.#network.cut(link);
  }

  async loseResponses(node: FaultNode) {
    await this.#network.loseResponses(node);
  }

  async pause(node: FaultNode) {
    await this.#runner(node).pause();
  }

  async resume(node: FaultNode) {
    await this.#runner(node).resume();
  }

  async kill9(node: FaultNode) {
    await this.#runner(node).kill9();
  }

  async stop(node: FaultNode) {
    await this.#runner(node).stop();
  }

  async restart(node: FaultNode, { ready = true }: { readonly ready?: boolean } = {}) {
    const runner = this.#runner(node);
    if (runner.alive) await runner.kill9();
    await (ready ? runner.start() : runner.launch());
  }

  async busyLoop(node: FaultNode, ms: number) {
    await this.backend.host(node).busyLoop(ms);
  }

  async wipe(node: FaultNode) {
    await this.backend.host(node).wipe();
  }

  async fillDisk(node: FaultNode, leavingBytes = 0) {
    await this.backend.host(node).fillDisk(leavingBytes);
  }

  async powerCut(node: FaultNode) {
    await this.backend.host(node).powerCut();
  }

  async clockJump(node: FaultNode, ms: number) {
    this.#faultsOf(node).jumpClock(ms);
  }

  async clockDrift(node: FaultNode, percent: number) {
    this.#faultsOf(node).setClockFaster(percent);
  }

  async crashAtSync(node: FaultNode, nth: number, when: 'before' | 'after') {
    this.#faultsOf(node).setCrash(nth, when);
  }

  async failSync(node: FaultNode) {
    this.#faultsOf(node).setSync('fails');
  }

  async lieAboutSync(node: FaultNode) {
    this.#faultsOf(node).setSync('lies');
  }

  async stallSync(node: FaultNode, ms: number) {
    this.#faultsOf(node).setStall(ms);
  }

  async heal() {
    await this.#network.heal();
    await Promise.all(this.nodes.map((node) => this.backend.host(node).heal()));
  }

  async proof() {
    return { links: await this.#network.proof(), nodes: this.nodes.map((node) => this.#runner(node).proof) };
  }

  async dataDirectory(node: FaultNode) {
    return await this.backend.host(node).dataDirectory();
  }

  async logLines(node: FaultNode) {
    return this.#runner(node).log;
  }

  get #faults() {
    const { faults } = this.backend;
    if (faults === null) {
      throw new Error('this cluster has no proxies: start it with the options of withFaults()');
    }
    return faults;
  }

  get #network() {
    return this.#faults.network;
  }

  #runner(node: FaultNode) {
    return this.backend.host(node).node;
  }

  /** Returns the node's simulated machine, and counts the fault that the caller is about to inject. */
  #faultsOf(node: FaultNode) {
    const { machine } = this.backend.host(node);
    if (machine === null) throw new Error(`the machine of ${node.id} cannot be made to fail here`);
    this.#runner(node).wasFaulted();
    return machine;
  }
}

export function endpointsOf(nodes: readonly { client: string }[]) {
  return `quorate://${nodes.map((node) => node.client).join(',')}`;
}

function idsOf(nodes: readonly FaultNode[]) {
  return nodes.map(({ id }) => id);
}
