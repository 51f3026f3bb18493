/** `transfer`: makes another node the leader, without failing any call. */

import { describeLeaderReturn } from '../../../admin/status.ts';
import type { ClusterReport } from '../../../health/report.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { clusterClient } from '../../cluster/cluster-client.ts';
import type { ConnectionSettings } from '../../cluster/connection.ts';
import type { Output } from '../../terminal/output.ts';

/**
 * Asks the leader to transfer leadership to node `to`, and prints the result. Without `to`, the leader
 * chooses.
 */
export async function transferLeadership(
  out: Output,
  connection: ConnectionSettings,
  report: ClusterReport,
  to: string | undefined,
  timeoutMs: number,
): Promise<void> {
  const target = report.nodes.find(({ id }) => id === to)?.status ?? null;
  // Reject a target node that is not serving clients. Such a node may still vote and acknowledge entries, so
  // the leader itself would accept it as a target.
  if (target !== null && target.phase !== 'serving') {
    throw new QuorateError('TRANSFER_REJECTED', `${to} is ${target.phase}: ${target.waitingFor}`);
  }
  const admin = clusterClient({ connection, timeoutMs }, report);
  const { leader, previous, term, leaderlessMs } = await admin.call('transfer', { to });
  const isNew = leader !== previous;
  const until = describeLeaderReturn(report.nodes.find(({ id }) => id === previous)?.status ?? null, leader);
  await out.printOne({
    json: { leader, previous, term, leaderlessMs },
    raw: leader,
    cells: [
      isNew
        ? `${leader} is now the leader (was ${previous})${until}; there was no leader for ${leaderlessMs} ms`
        : `${leader} is already the leader${until}`,
    ],
  });
}
