import type { Cluster, LocalNode, NodeStatus } from './cluster.ts';
import { waitFor } from './harness/wait-for.ts';

/**
 * Waits until every node has applied the same entries, and returns the nodes' statuses. The caller compares
 * the digests. This function does not wait for equal digests, because two nodes that differ at the same index
 * never become equal again.
 */
export async function caughtUp(
  cluster: Cluster,
  nodes: readonly LocalNode[] = cluster.nodes,
): Promise<readonly NodeStatus[]> {
  return await waitFor('all nodes at the same applied index', async () => {
    const statuses = await Promise.all(nodes.map((node) => node.status()));
    const commit = Math.max(...statuses.map((status) => status.commitIndex));
    const level = statuses.every((status) => status.appliedIndex === commit && status.leader !== null);
    // A node has no digest while it applies an entry in steps.
    return level && statuses.every(({ digest }) => digest !== '') ? statuses : undefined;
  });
}

/** One line per node, for the message of a failed comparison. */
export function stateOf(status: NodeStatus): string {
  const { digest, revision, keyCount } = status;
  return `digest ${digest}, revision ${revision}, ${keyCount} keys`;
}
