/**
 * Finds the healthy majority of nodes, if there is one, and sends probe requests to check that each of its nodes
 * answers clients (laws/service/service.ts).
 */
import type { RandomSource } from '../../kernel/random.ts';
import type { LivenessOptions } from '../../laws/service/liveness.ts';
import { Service } from '../../laws/service/service.ts';
import type { Weather } from '../../network/weather.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { Prober } from '../../workload/prober.ts';
import type { Recording } from '../../workload/recording/recorded-caller.ts';
import type { ClientWorld } from '../../workload/recording/simulated-client.ts';

export interface AuditedCluster extends ClientWorld {
  readonly random: RandomSource;
  readonly nodes: readonly SimulatedNode[];
  /** The client address of each node as `host:port`, in the order of `nodes`. */
  readonly endpoints: readonly string[];
  /** Whether a fault affects the node or the whole network. Blocked links do not count; they are checked separately. */
  isAiling(this: void, node: SimulatedNode): boolean;
}

export class ServiceAudit {
  readonly #cluster: AuditedCluster;
  readonly #service: Service;
  readonly #withinMs: number;
  readonly #probers: ReadonlyMap<SimulatedNode, Prober>;
  /**
   * The processes of the healthy nodes that currently form a majority. Whenever this list changes, the deadlines for
   * answering probe requests start again. The list holds processes instead of nodes so that a restart changes it too.
   */
  #well: readonly SimulatedNode['running'][] = [];
  #isOver = false;

  /** Each healthy node must answer a probe request (a write and a read) within `progressWithinMs`. */
  constructor(cluster: AuditedCluster, recording: Recording, { progressWithinMs }: LivenessOptions) {
    this.#cluster = cluster;
    this.#withinMs = progressWithinMs;
    this.#service = new Service(progressWithinMs);
    this.#probers = new Map(
      cluster.nodes.map((node, place) => {
        const probed = { id: node.id, endpoint: cluster.endpoints[place] ?? '' };
        return [node, new Prober({ node: probed, world: cluster, random: cluster.random, recording })];
      }),
    );
  }

  /** Determines the healthy majority again. Call this whenever a fault begins or ends. */
  look(): void {
    if (this.#isOver) return;
    const { nodes, network, isAiling } = this.#cluster;
    const well = healthyMajority(nodes, network.weather, isAiling);
    const processes = well.map(({ running }) => running);
    const isSame =
      processes.length === this.#well.length && processes.every((each, i) => each === this.#well[i]);
    if (isSame) return;
    this.#well = processes;
    this.#service.well(
      well.map(({ id }) => id),
      this.#cluster.kernel.now(),
    );
  }

  /**
   * Checks that healthy nodes have answered in time and sends the probes that are due. Call it regularly.
   * @throws LawBroken
   */
  check(): void {
    this.look();
    const nowMs = this.#cluster.kernel.now();
    this.#service.check(nowMs);
    const due = this.#service.due(nowMs);
    for (const [node, prober] of this.#probers) if (due.includes(node.id)) this.#probe(node, prober);
  }

  /** Sends a final probe to every member. Call this at the end of a run, long after the last fault. */
  healed(members: readonly SimulatedNode[]): void {
    this.#isOver = true;
    this.#service.healed(members.map(({ id }) => id));
    this.check();
  }

  /** Checks that every member has answered its final probe. @throws LawBroken */
  allServe(): void {
    this.#service.checkAll(this.#cluster.kernel.now());
  }

  #probe(node: SimulatedNode, prober: Prober): void {
    prober.probe(this.#withinMs / 2, () => this.#service.served(node.id, this.#cluster.kernel.now()));
  }
}

/**
 * Returns a majority of healthy nodes that can all reach each other, or an empty list if there is none. Also returns an
 * empty list if another running node has only some of its links to and from this group. The tests in test/property/sim
 * cover such partial connectivity.
 */
function healthyMajority(
  nodes: readonly SimulatedNode[],
  weather: Weather,
  isAiling: (node: SimulatedNode) => boolean,
): readonly SimulatedNode[] {
  const up = nodes.filter((node) => node.isRunning && !node.isAsleep);
  const hears = (a: SimulatedNode, b: SimulatedNode): boolean => a === b || !weather.isBlocked(b.id, a.id);
  for (const first of up) {
    const group = up.filter((node) => hears(first, node));
    const isWhole = up.every((a) =>
      up.every((b) => {
        const areIn = [a, b].filter((each) => group.includes(each)).length;
        return areIn === 0 || hears(a, b) === (areIn === 2);
      }),
    );
    const well = group.filter((node) => !node.isStopping && !isAiling(node));
    if (isWhole && well.length > nodes.length / 2) return well;
  }
  return [];
}
