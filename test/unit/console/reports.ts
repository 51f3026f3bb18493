/** The responses of the nodes of a three-node cluster to `/v1/status`, as the page reads them. */

import type { NodeStatus } from '../../../src/admin/status.ts';
import { ClusterTracker } from '../../../src/console/data/cluster-tracker.ts';
import { knownStatus } from '../../support/known-status.ts';

const IDS = ['n1', 'n2', 'n3'];

/**
 * Returns the report of a healthy node with n1 as the leader, with these changes. It is connected with all
 * nodes except `without`.
 */
export function reportOf(
  id: string,
  change: Partial<NodeStatus> = {},
  without: readonly string[] = [],
): NodeStatus {
  const members = IDS.map((each) => {
    const linked = !without.includes(each);
    return { id: each, peer: `${each}.example:7401`, client: linked ? `${each}.example:7400` : '', linked };
  });
  const { leader = 'n1' } = change;
  return knownStatus(id, {
    role: id === leader ? 'leader' : 'follower',
    leaderUptimeMs: 5_000,
    members,
    ...change,
  });
}

/** The cluster as seen by a page from n1. null means that the node does not answer. */
export function clusterOf(...said: readonly (NodeStatus | null)[]): ClusterTracker {
  const cluster = new ClusterTracker();
  cluster.recordHomeStatus(reportOf('n1'), 0);
  said.forEach((report, place) => {
    const id = IDS[place] ?? '';
    if (report === null) cluster.recordFailure(id, 'unreachable');
    else cluster.recordStatus(id, report, 1_000);
  });
  return cluster;
}
