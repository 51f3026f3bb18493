/** Tells `AdminClient` which nodes a command may use. */
import { AdminClient } from '../../admin/client.ts';
import { unhealthyReason } from '../../health/diagnose.ts';
import { type ClusterReport, statusesOf } from '../../health/report.ts';
import { STATUS_TIMEOUT_MS } from '../../wire/defaults.ts';
import { QuorateError } from '../../wire/errors.ts';
import { markChangeSent } from '../terminal/interrupted-change.ts';
import type { RequestContext } from './connection.ts';
import { fetchClusterReport } from './fetch-status.ts';
import { eligibleEndpoints } from './follow-cluster.ts';
import { createRequestSender } from './node-client.ts';

/**
 * Returns a client that chooses its nodes. A `recent` report serves for its first choice, which saves the
 * requests.
 */
export function clusterClient(
  { connection, timeoutMs }: RequestContext,
  recent?: ClusterReport,
): AdminClient {
  let unused = recent;
  const statuses = async (): Promise<ClusterReport['nodes']> => {
    const report = unused ?? (await fetchClusterReport(connection, Math.min(timeoutMs, STATUS_TIMEOUT_MS)));
    unused = undefined;
    if (statusesOf(report.nodes).some(({ leader }) => leader !== null)) return report.nodes;
    throw new QuorateError('NO_QUORUM', unhealthyReason(report) ?? 'there is no leader');
  };
  const cluster = { statuses, endpoints: () => eligibleEndpoints(connection, timeoutMs) };
  return new AdminClient({
    send: createRequestSender(connection),
    cluster,
    timeoutMs,
    onChange: markChangeSent,
  });
}
