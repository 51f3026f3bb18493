/**
 * The rule by which the SDK, the commands, the backup job and the console follow a cluster through
 * recoveries: switch to a recovered cluster as soon as one of its nodes responds, and never use a replaced
 * cluster again.
 */

export interface Lineage {
  /** null for a node without a cluster, and for a client that has not met one yet. */
  readonly clusterId: string | null;
  /** The ids of the clusters that this one has replaced by `quorate recover`. */
  readonly originalClusters: readonly string[];
}

/**
 * Returns what `other` is to a client of `ours`. A missing id contradicts nothing, and counts as the same.
 */
export function compareLineage(
  ours: Lineage,
  other: Lineage,
): 'same' | 'recoveredCluster' | 'replaced' | 'unrelated' {
  if (ours.clusterId === null || other.clusterId === null || ours.clusterId === other.clusterId) {
    return 'same';
  }
  if (ours.originalClusters.includes(other.clusterId)) return 'replaced';
  return other.originalClusters.includes(ours.clusterId) ? 'recoveredCluster' : 'unrelated';
}

/** Returns one of the `known` clusters that has replaced the cluster with this id. */
export function findRecoveredCluster(
  known: readonly Lineage[],
  clusterId: string | null,
): Lineage | undefined {
  return known.find((each) => compareLineage(each, { clusterId, originalClusters: [] }) === 'replaced');
}
