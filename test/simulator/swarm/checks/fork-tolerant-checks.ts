/**
 * The checks that hold however many histories a cluster has. They apply from the start to the end of every
 * run.
 */
import type { RestoredCluster } from '../../../../src/server/recovery/restored-directories.ts';
import { MonotonicClientViews } from '../../invariants/histories/client-views.ts';
import { ClusterCreation, type ClusterCreationFacts } from '../../invariants/histories/cluster-creation.ts';
import { CommittedEntriesPreserved } from '../../invariants/histories/committed-entries-preserved.ts';
import { PreviousEntryConsistency } from '../../invariants/histories/previous-entry-consistency.ts';
import type { Invariant, Observation } from '../../invariants/model/invariant.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

export class ForkTolerantChecks {
  readonly creation: ClusterCreation;
  readonly committedEntries: CommittedEntriesPreserved;
  readonly views = new MonotonicClientViews();
  readonly #invariants: readonly Invariant[];

  constructor(nodes: readonly SimulatedNode[], facts: ClusterCreationFacts) {
    this.creation = new ClusterCreation(facts);
    this.committedEntries = new CommittedEntriesPreserved((name) => {
      const machine = nodes.find(({ id }) => id === name)?.running?.runtime?.machine;
      return `${machine?.revision} ${machine?.clusterTimeMs}`;
    });
    this.#invariants = [this.creation, new PreviousEntryConsistency(), this.committedEntries];
  }

  /** @throws InvariantViolation */
  observe(observation: Observation, nowMs: number): void {
    for (const invariant of this.#invariants) {
      if (invariant.eventTypes.includes(observation.type)) invariant.observe(observation, nowMs);
    }
  }

  /** Reports that `hosts` get the directories of a restored cluster. */
  restored({ genesis, start }: RestoredCluster, hosts: readonly SimulatedNode[]): void {
    this.creation.onClusterRestored(genesis.clusterId);
    this.views.onClusterRestored(start.revision);
    for (const { id } of hosts) this.committedEntries.onDataLost(id);
  }
}
