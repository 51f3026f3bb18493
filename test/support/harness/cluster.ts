import { connect } from 'quorate-kv';

import { Processes } from './processes.mjs';
import { bridged, inChain, inRing, partitioned } from './shapes.mjs';
import { tailOf } from './supervised-process.mjs';
import { waitFor } from './wait-for.mjs';

/**
 * @typedef {import('./backend.ts').Backend} Backend
 * @typedef {import('./backend.ts').FaultNode} FaultNode
 * @typedef {import('./backend.ts').Link} Link
 * @typedef {import('./processes.mjs').ProcessOptions} ProcessOptions
 * @typedef {import('../faults/faultable-cluster.ts').FaultableCluster} FaultableCluster
 * @typedef {NonNullable<Parameters<typeof connect>[1]> & { readonly only?: readonly FaultNode[] }}
 *   ConnectOptions
 */

const DEFAULT_FLAP_TIMES = { downMs: 1_000, upMs: 1_000 };

/**
 * A cluster of real nodes. Its back end runs them as processes or as containers. `FaultableCluster` describes
 * the faults.
 * @template {Backend} [B=Processes]
 * @implements {FaultableCluster}
 */
export class Cluster {
  /** For what only one back end can do. @readonly */ backend;
  /** @type {Awaited<ReturnType<typeof connect>>[]} */
  #clients = [];

  /** Does not start the nodes. @param {B} backend */
  constructor(backend) {
    this.backend = backend;
  }

  /** Creates a cluster of processes without starting them. @param {ProcessOptions} [options] */
  static async plan(options) {
    return new Cluster(await Processes.plan(options));
  }

  /** Starts a cluster of processes, and resolves when all are ready. @param {ProcessOptions} [options] */
  static async start(options) {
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

  /** @returns {readonly B['nodes'][number][]} */
  get nodes() {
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

  /** @param {string | null} id */
  node(id) {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`no node ${id}`);
    return found;
  }

  /** Rejects at once if the node is paused. @param {FaultNode} node */
  async status(node) {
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
   * they are all nodes. @param {ConnectOptions} [options]
   */
  async connect({ only = this.nodes, ...options } = {}) {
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

  /** @param {FaultNode} node */
  async isolate(node) {
    await this.#network.isolate(node);
  }

  /** @param {readonly (readonly FaultNode[])[]} groups */
  async partition(...groups) {
    await this.#network.shape(partitioned(groups.map(idsOf)));
  }

  /** @param {FaultNode} from @param {FaultNode} to */
  async oneWay(from, to) {
    await this.#network.deafen(from, to);
  }

  /** @param {FaultNode} node */
  async bridge(node) {
    await this.#network.shape(bridged(idsOf(this.nodes), node.id));
  }

  async ring() {
    await this.#network.shape(inRing(idsOf(this.nodes)));
  }

  /** @param {readonly FaultNode[]} order */
  async chain(...order) {
    await this.#network.shape(inChain(idsOf(order)));
  }

  /** @param {Link} link */
  async flap(link, times = DEFAULT_FLAP_TIMES) {
    await this.#network.flap(link, times);
  }

  /** @param {Link} link @param {number} percent */
  async lose(link, percent) {
    await this.#network.set(link, { kind: 'lose', percent });
  }

  /** @param {Link} link @param {number} bytesPerSecond */
  async throttle(link, bytesPerSecond) {
    await this.#network.set(link, { kind: 'throttle', bytesPerSecond });
  }

  /** @param {Link} link @param {number} ms */
  async delay(link, ms, jitterMs = 0) {
    const network = this.#network;
    if (network.delay === undefined) throw new Error('packets cannot be delayed here: capabilities says why');
    await network.delay(link, ms, jitterMs);
  }

  /** @param {Link} link */
  async halfOpen(link) {
    await this.#network.halfOpen(link);
  }

  /** @param {Link} link */
  async cut(link) {
    await this.#network.cut(link);
  }

  /** @param {FaultNode} node */
  async loseResponses(node) {
    await this.#network.loseResponses(node);
  }

  /** @param {FaultNode} node */
  async pause(node) {
    await this.#runner(node).pause();
  }

  /** @param {FaultNode} node */
  async resume(node) {
    await this.#runner(node).resume();
  }

  /** @param {FaultNode} node */
  async kill9(node) {
    await this.#runner(node).kill9();
  }

  /** @param {FaultNode} node */
  async stop(node) {
    await this.#runner(node).stop();
  }

  /** @param {FaultNode} node @param {{ readonly ready?: boolean }} [options] */
  async restart(node, { ready = true } = {}) {
    const runner = this.#runner(node);
    if (runner.alive) await runner.kill9();
    await (ready ? runner.start() : runner.launch());
  }

  /** @param {FaultNode} node @param {number} ms */
  async busyLoop(node, ms) {
    await this.backend.host(node).busyLoop(ms);
  }

  /** @param {FaultNode} node */
  async wipe(node) {
    await this.backend.host(node).wipe();
  }

  /** @param {FaultNode} node */
  async fillDisk(node, leavingBytes = 0) {
    await this.backend.host(node).fillDisk(leavingBytes);
  }

  /** @param {FaultNode} node */
  async powerCut(node) {
    await this.backend.host(node).powerCut();
  }

  /** @param {FaultNode} node @param {number} ms */
  async clockJump(node, ms) {
    this.#faultsOf(node).jumpClock(ms);
  }

  /** @param {FaultNode} node @param {number} percent */
  async clockDrift(node, percent) {
    this.#faultsOf(node).setClockFaster(percent);
  }

  /** @param {FaultNode} node @param {number} nth @param {'before' | 'after'} when */
  async crashAtSync(node, nth, when) {
    this.#faultsOf(node).setCrash(nth, when);
  }

  /** @param {FaultNode} node */
  async failSync(node) {
    this.#faultsOf(node).setSync('fails');
  }

  /** @param {FaultNode} node */
  async lieAboutSync(node) {
    this.#faultsOf(node).setSync('lies');
  }

  /** @param {FaultNode} node @param {number} ms */
  async stallSync(node, ms) {
    this.#faultsOf(node).setStall(ms);
  }

  async heal() {
    await this.#network.heal();
    await Promise.all(this.nodes.map((node) => this.backend.host(node).heal()));
  }

  async proof() {
    return { links: await this.#network.proof(), nodes: this.nodes.map((node) => this.#runner(node).proof) };
  }

  /** @param {FaultNode} node */
  async dataDirectory(node) {
    return await this.backend.host(node).dataDirectory();
  }

  /** @param {FaultNode} node */
  async logLines(node) {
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

  /** @param {FaultNode} node */
  #runner(node) {
    return this.backend.host(node).node;
  }

  /**
   * Returns the node's simulated machine, and counts the fault that the caller is about to inject.
   * @param {FaultNode} node
   */
  #faultsOf(node) {
    const { machine } = this.backend.host(node);
    if (machine === null) throw new Error(`the machine of ${node.id} cannot be made to fail here`);
    this.#runner(node).wasFaulted();
    return machine;
  }
}

/** @param {readonly { client: string }[]} nodes */
export function endpointsOf(nodes) {
  return `quorate://${nodes.map((node) => node.client).join(',')}`;
}

/** @param {readonly FaultNode[]} nodes */
function idsOf(nodes) {
  return nodes.map(({ id }) => id);
}
