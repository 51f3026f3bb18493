/** The answers of the nodes of a three-node cluster to `/v1/status`, as the page reads them. */
import { Cluster } from '../../../src/dashboard/data/cluster.ts';
import { readReport, type NodeReport } from '../../../src/dashboard/data/node-report.ts';

const IDS = ['n1', 'n2', 'n3'];

/**
 * Returns the report of a healthy node with n1 as the leader, with these changes. It is connected with all nodes
 * except `without`.
 */
export function reportOf(
  id: string,
  change: Partial<NodeReport> = {},
  without: readonly string[] = [],
): NodeReport {
  const members = IDS.map((each) => {
    const linked = !without.includes(each);
    return { id: each, client: linked ? `${each}.example:7400` : '', linked };
  });
  const role = id === 'n1' ? 'leader' : 'follower';
  const facts = {
    id,
    role,
    phase: 'serving',
    term: 4,
    leader: 'n1',
    ledForMs: 5_000,
    commitIndex: 9,
    appliedIndex: 9,
  };
  const report = readReport({ ...facts, members });
  if (report === null) throw new Error('that is a status');
  return { ...report, ...change };
}

/** The cluster as seen by a page from n1. null means that the node does not answer. */
export function clusterOf(...said: readonly (NodeReport | null)[]): Cluster {
  const cluster = new Cluster();
  cluster.heardHome(reportOf('n1'), 0);
  said.forEach((report, place) => {
    const id = IDS[place] ?? '';
    if (report === null) cluster.missed(id, 'silent', 1_000);
    else cluster.heard(id, report, 1_000);
  });
  return cluster;
}
