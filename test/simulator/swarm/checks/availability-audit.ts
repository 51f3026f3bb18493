/**
 * Finds the healthy majority of nodes, if there is one, and sends probe requests to check that each of its
 * nodes answers clients (invariants/service/availability.ts). In runs with `auditsImpairedNodes` it also
 * finds the majority whose disks are at most slow, for impairment-audit.ts.
 */

import { Availability } from '../../invariants/service/availability.ts';
import { MAX_WRITE_MS } from '../../invariants/service/impaired-availability.ts';
import { livenessOptions } from '../../invariants/service/liveness.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { Prober } from '../../workload/prober.ts';
import type { HistorySink } from '../../workload/recording/call-recorder.ts';
import type { RunPlan } from '../plan/plan.ts';
import { ImpairmentAudit, type ImpairmentAuditDeps } from './impairment-audit.ts';

export interface AvailabilityAuditDeps extends ImpairmentAuditDeps {
  /**
   * Whether a fault affects the node or the whole network. Blocked links do not count; they are checked
   * separately.
   */
  isImpaired(this: void, node: SimulatedNode): boolean;
  /** Whether these nodes can elect a leader and commit without the others. */
  isMajority(this: void, nodes: readonly SimulatedNode[]): boolean;
  /** Returns the highest log index that any node has applied, even if that node has crashed since. */
  highestAppliedIndex(): number;
}

export class AvailabilityAudit {
  /** The checks of nodes with slow disks; null if the plan has none. */
  readonly impairments: ImpairmentAudit | null;
  readonly #cluster: AvailabilityAuditDeps;
  readonly #service: Availability;
  readonly #withinMs: number;
  readonly #probers: ReadonlyMap<SimulatedNode, Prober>;
  /**
   * The processes of the healthy nodes that currently form a majority. Whenever this list changes, the
   * deadlines for answering probe requests start again. The list holds processes instead of nodes so that a
   * restart changes it too.
   */
  #healthy: readonly SimulatedNode['running'][] = [];
  #isOver = false;

  /** Each healthy node must answer a probe request (a write and a read) within `progressWithinMs`. */
  constructor(
    cluster: AvailabilityAuditDeps,
    recording: HistorySink,
    { timing, auditsImpairedNodes }: RunPlan,
  ) {
    const { progressWithinMs } = livenessOptions(timing.maxElectionTimeoutMs);
    this.impairments = auditsImpairedNodes
      ? new ImpairmentAudit(cluster, recording, timing.maxElectionTimeoutMs)
      : null;
    this.#cluster = cluster;
    this.#withinMs = progressWithinMs;
    this.#service = new Availability(progressWithinMs);
    this.#probers = new Map(
      cluster.nodes.map((node, position) => {
        const probed = { id: node.id, endpoints: cluster.endpoints.slice(position, position + 1) };
        return [node, new Prober({ node: probed, world: cluster, random: cluster.random, recording })];
      }),
    );
  }

  /** Determines the healthy majority again. Call this whenever a fault begins or ends. */
  refreshHealthyMajority(): void {
    if (this.#isOver) return;
    const { isImpaired, maxWriteMs } = this.#cluster;
    this.impairments?.setMajority(
      connectedMajority(this.#cluster, (node) => maxWriteMs(node) <= MAX_WRITE_MS),
    );
    const healthy = connectedMajority(this.#cluster, (node) => !isImpaired(node));
    const processes = healthy.map(({ running }) => running);
    const isSame =
      processes.length === this.#healthy.length && processes.every((each, i) => each === this.#healthy[i]);
    if (isSame) return;
    this.#healthy = processes;
    this.#service.setHealthy(
      healthy.map(({ id }) => id),
      this.#cluster.kernel.now(),
    );
  }

  /**
   * Checks that healthy nodes have answered in time and sends the probes that are due. Call it regularly.
   * @throws InvariantViolation
   */
  check(): void {
    this.refreshHealthyMajority();
    const nowMs = this.#cluster.kernel.now();
    for (const { id, running } of this.#cluster.nodes) {
      const appliedIndex = running?.runtime?.raft.status().lastApplied ?? 0;
      this.#service.onLag(id, this.#cluster.highestAppliedIndex() - appliedIndex, nowMs);
    }
    this.#service.check(nowMs);
    this.impairments?.check();
    const due = this.#service.nodesToProbe(nowMs);
    for (const [node, prober] of this.#probers) if (due.includes(node.id)) this.#probe(node, prober);
  }

  /** Sends a final probe to every member. Call this at the end of a run, long after the last fault. */
  beginFinalCheck(members: readonly SimulatedNode[]): void {
    this.#isOver = true;
    this.#service.beginFinalCheck(members.map(({ id }) => id));
    this.check();
  }

  /** Checks that every member has answered its final probe. @throws InvariantViolation */
  checkAllServed(): void {
    this.#service.checkFinalProbesServed(this.#cluster.kernel.now());
  }

  #probe(node: SimulatedNode, prober: Prober): void {
    prober.probe(this.#withinMs / 2, () => this.#service.onServed(node.id, this.#cluster.kernel.now()));
  }
}

/**
 * Returns a majority of eligible nodes that can all reach each other, or an empty list if there is none. Also
 * returns an empty list if another running node has only some of its links to and from this group. The tests
 * in test/property/sim cover such partial connectivity.
 */
function connectedMajority(
  { nodes, network: { conditions }, isMajority }: AvailabilityAuditDeps,
  isEligible: (node: SimulatedNode) => boolean,
): readonly SimulatedNode[] {
  const up = nodes.filter((node) => node.isRunning && !node.isPaused);
  const canReceive = (a: SimulatedNode, b: SimulatedNode): boolean =>
    a === b || !conditions.isBlocked(b.id, a.id);
  for (const first of up) {
    const group = up.filter((node) => canReceive(first, node));
    const isWhole = up.every((a) =>
      up.every((b) => {
        const areIn = [a, b].filter((each) => group.includes(each)).length;
        return areIn === 0 || canReceive(a, b) === (areIn === 2);
      }),
    );
    const eligible = group.filter((node) => !node.isStopping && isEligible(node));
    if (isWhole && isMajority(eligible)) return eligible;
  }
  return [];
}
