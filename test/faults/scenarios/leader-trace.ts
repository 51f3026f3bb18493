/** Records the leader of each term by polling the nodes' `/v1/status`. */
import type { NodeStatus } from '../../support/cluster.ts';
import type { FaultableCluster, FaultNode } from '../../support/faults/faultable-cluster.ts';

const POLL_MS = 50;

export interface LeaderObservation {
  readonly atMs: number;
  readonly node: string;
  readonly status: Pick<NodeStatus, 'role' | 'term' | 'leader' | 'commitIndex' | 'appliedIndex' | 'uptimeMs'>;
}

export class LeaderTrace {
  readonly #cluster: FaultableCluster;
  readonly #leaderOf = new Map<number, string>();
  readonly #violations = new Set<string>();
  readonly #changes: LeaderObservation[] = [];
  readonly #newest = new Map<string, LeaderObservation>();
  readonly #lanes: readonly Promise<void>[];
  #running = true;

  constructor(cluster: FaultableCluster) {
    this.#cluster = cluster;
    this.#lanes = cluster.nodes.map((node) => this.#watch(node));
  }

  /** Two leaders in one term fail every run, whatever it tests (Raft's election safety). */
  get violations(): readonly string[] {
    return [...this.#violations];
  }

  /** Each observed change of role, term or known leader, in order. */
  get changes(): readonly LeaderObservation[] {
    return this.#changes;
  }

  /** The number of terms with a leader after this moment, which is the number of leader changes. */
  termsLedAfter(atMs: number): number {
    return new Set(this.#leading(atMs).map(({ status }) => status.term)).size;
  }

  /** The first time after `atMs` at which a node other than `not` was the leader, or null. */
  firstLeaderAfter(atMs: number, not: FaultNode | null): number | null {
    return this.#leading(atMs).find(({ node }) => node !== not?.id)?.atMs ?? null;
  }

  ledAfter(atMs: number, node: FaultNode): number | null {
    return this.#leading(atMs).find((each) => each.node === node.id)?.atMs ?? null;
  }

  /** The first time after `atMs` at which this node was not the leader. */
  steppedDownAfter(atMs: number, node: FaultNode): number | null {
    const seen = this.#changes.find(
      (each) => each.atMs >= atMs && each.node === node.id && each.status.role !== 'leader',
    );
    return seen?.atMs ?? null;
  }

  /** The last known leader of the highest term, or null if there was none. */
  newestLeader(): string | null {
    return this.#leaderOf.get(Math.max(0, ...this.#leaderOf.keys())) ?? null;
  }

  newest(node: FaultNode): LeaderObservation | null {
    return this.#newest.get(node.id) ?? null;
  }

  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#lanes);
  }

  #leading(atMs: number): readonly LeaderObservation[] {
    return this.#changes.filter((each) => each.atMs >= atMs && each.status.role === 'leader');
  }

  async #watch(node: FaultNode): Promise<void> {
    while (this.#running) {
      const askedAtMs = performance.now();
      const status = await this.#cluster.status(node).catch(() => null);
      if (status !== null) this.#see({ atMs: askedAtMs, node: node.id, status });
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  #see(observation: LeaderObservation): void {
    const { node, status } = observation;
    // The node has not joined yet or has not opened its log, so it has no term.
    if (status.term === 0) return;
    const before = this.#newest.get(node)?.status;
    this.#newest.set(node, observation);
    const same =
      before?.role === status.role && before.term === status.term && before.leader === status.leader;
    if (!same) this.#changes.push(observation);
    if (before !== undefined) this.#noTermBack(node, before, status);
    this.#oneLeaderATerm(status.term, status.role === 'leader' ? node : status.leader);
  }

  /**
   * A status can contain a term before it is durable, and a process that is killed then has made no promise
   * in that term. But the leader of a term had its own vote on the disk.
   */
  #noTermBack(node: string, before: LeaderObservation['status'], now: LeaderObservation['status']): void {
    const restarted = now.uptimeMs < before.uptimeMs;
    const lowerBound = restarted ? this.#newestLedBy(node) : before.term;
    if (now.term < lowerBound) {
      this.#violations.add(`${node} went back from term ${lowerBound} to ${now.term}`);
    }
  }

  #newestLedBy(node: string): number {
    return Math.max(0, ...[...this.#leaderOf].flatMap(([term, leader]) => (leader === node ? [term] : [])));
  }

  /** Also uses what nodes report about others. */
  #oneLeaderATerm(term: number, leader: string | null): void {
    if (leader === null) return;
    const known = this.#leaderOf.get(term);
    if (known === undefined) this.#leaderOf.set(term, leader);
    else if (known !== leader) this.#violations.add(`term ${term} was led by ${known} and by ${leader}`);
  }
}
