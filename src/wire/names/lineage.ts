/**
 * The rule by which the SDK, the commands, the backup job and the console follow a cluster through recoveries: switch
 * to a successor as soon as one of its nodes answers, and never use a replaced cluster again.
 */

export interface Lineage {
  /** null for a node without a cluster, and for a client that has not met one yet. */
  readonly clusterId: string | null;
  /** The ids of the clusters that this one has replaced by `quorate recover`. */
  readonly predecessors: readonly string[];
}

/** Returns what `other` is to a client of `ours`. A missing id contradicts nothing, and counts as the same. */
export function relationTo(ours: Lineage, other: Lineage): 'same' | 'successor' | 'replaced' | 'unrelated' {
  if (ours.clusterId === null || other.clusterId === null || ours.clusterId === other.clusterId)
    return 'same';
  if (ours.predecessors.includes(other.clusterId)) return 'replaced';
  return other.predecessors.includes(ours.clusterId) ? 'successor' : 'unrelated';
}

/** Returns one of the `known` clusters that has replaced the cluster with this id. */
export function successorAmong(known: readonly Lineage[], clusterId: string | null): Lineage | undefined {
  return known.find((each) => relationTo(each, { clusterId, predecessors: [] }) === 'replaced');
}
