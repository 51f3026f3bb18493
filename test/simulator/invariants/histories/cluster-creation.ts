/**
 * Invariant: a cluster begins only by `init` or by a restore. However often `init` runs, it bootstraps a
 * second cluster only if every directory of the first one was lost before the operator saw it succeed.
 *
 *   init bootstraps cluster c; n1, n2 and n3 are emptied; n1 opens a log of cluster d         <- broken
 *   init runs on n1 and n2 at once; n1 opens a log of cluster c, and n2 one of cluster d  <- broken
 */
import type { MemberId } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';

export interface ClusterCreationFacts {
  isInitRunning(): boolean;
  /** Whether the simulator has corrupted or replaced the member's directory. */
  isLost(member: MemberId): boolean;
}

export class ClusterCreation implements Invariant {
  // Guarantees: MEMBER-1
  readonly name = 'a cluster begins only by init or a restore';
  readonly eventTypes = ['bootstrapped'] as const;
  readonly #facts: ClusterCreationFacts;
  readonly #clusters = new Set<string>();
  readonly #members = new Map<MemberId, string>();
  #bootstrapped = 0;

  constructor(facts: ClusterCreationFacts) {
    this.#facts = facts;
  }

  /** The number of clusters that `init` has bootstrapped. */
  get bootstrappedClusterCount(): number {
    return this.#bootstrapped;
  }

  /** Whether at least `count` directories have opened the log of a cluster. */
  haveJoined(count: number): boolean {
    return this.#members.size >= count;
  }

  /** Reports that `init` has returned this cluster id. @throws InvariantViolation */
  onInitResponse(cluster: string, nowMs: number): void {
    this.#checkCluster(cluster, null, nowMs);
  }

  onClusterRestored(cluster: string): void {
    this.#clusters.add(cluster);
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'bootstrapped') return;
    this.#checkCluster(observation.cluster, observation.node, nowMs);
    this.#members.set(observation.node, observation.cluster);
  }

  #checkCluster(cluster: string, node: MemberId | null, nowMs: number): void {
    if (this.#clusters.has(cluster)) return;
    if (!this.#facts.isInitRunning()) {
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `cluster ${cluster} has begun, but no init is running`,
      );
    }
    const [member, other] = [...this.#members].find(([each]) => !this.#facts.isLost(each)) ?? [];
    if (member !== undefined) {
      const detail = `init has bootstrapped cluster ${cluster}, although ${member} belongs to cluster ${other}`;
      throw new InvariantViolation(this.name, node, nowMs, detail);
    }
    this.#clusters.add(cluster);
    this.#bootstrapped += 1;
  }
}
