/** Checks whether the cluster can survive a drill, as far as its status shows. The leader makes its own check too. */
import { QuorateError } from '../../server/cli-exports.ts';
import { unhealthy } from '../../health/diagnose.ts';
import { votersIn } from '../../health/report.ts';
import type { ClusterReport, NodeReport } from '../../health/report.ts';

/** A node that is more entries behind than this prevents a drill. Normal replication lag is far smaller. */
const ENTRIES_BEHIND_MAX = 1_000;
const SURVIVES_ONE = 3;

/** Returns why no drill may begin now, or null if it may. */
export function unfitForDrill(report: ClusterReport): string | null {
  const { leader } = report;
  const nodes = votersIn(report);
  const complaint = unhealthy(report);
  if (complaint !== null) return complaint;
  if (nodes.length < SURVIVES_ONE)
    return `a cluster of ${nodes.length} does not tolerate the loss of one node`;
  const committed = nodes.find(({ id }) => id === leader)?.status?.commitIndex ?? 0;
  const behind = nodes.filter(({ status }) => committed - (status?.appliedIndex ?? 0) > ENTRIES_BEHIND_MAX);
  return behind.length === 0 ? null : `not caught up: ${behind.map(({ id }) => id).join(', ')}`;
}

/** Returns the leader, on which the drill will cause the fault. Throws DRILL_REFUSED if the cluster is not fit. */
export function leaderToStrike(report: ClusterReport): NodeReport {
  const why = unfitForDrill(report);
  const leader = report.nodes.find(({ id }) => id === report.leader);
  if (why === null && leader !== undefined) return leader;
  throw new QuorateError('DRILL_REFUSED', `no drill now: ${why ?? 'there is no leader'}`, {
    details: { hint: 'quorate status shows the state of the nodes' },
  });
}
