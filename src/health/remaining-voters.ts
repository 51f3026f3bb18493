/**
 * Decides whether the cluster can do without some of its nodes (`quorate status --check --without`).
 *
 * Their own health is ignored, because a broken node must not block its replacement. The check reserves
 * nothing, so two operators can still stop two nodes.
 */

import { isConnectedTo } from '../admin/status.ts';
import { errorWithHint } from '../wire/errors.ts';
import { diagnose, joinFindings } from './diagnose.ts';
import { type ClusterReport, currentMembers, pendingMembers, statusesOf } from './report.ts';

/**
 * Returns why the `excluded` nodes must not be stopped or erased, or null if the other voters are healthy and
 * a majority. The health of excluded nodes and of non-voters is irrelevant. Throws INVALID_ARGUMENT for an
 * unknown name, because the node that was meant would count as remaining.
 */
export function unhealthyReasonWithout(report: ClusterReport, excluded: readonly string[]): string | null {
  const { findings, failedChecks } = diagnose(report);
  const statuses = statusesOf(report.nodes);
  // Any other node may report an outdated membership.
  const leader = statuses.find(({ id }) => id === report.leader);
  if (leader === undefined) return joinFindings(failedChecks) ?? 'no leader responds';

  const names = [...currentMembers(report), ...pendingMembers(report)].map(({ id }) => id);
  const unknown = excluded.find((id) => !names.includes(id));
  if (unknown !== undefined) {
    throw errorWithHint('INVALID_ARGUMENT', `${unknown} is not a member`, `use ${names.join(', ')}`);
  }

  // During a change, a quorum is a majority of the old voters and of the new ones (Raft paper, section 6).
  const oldVoters = leader.members.flatMap(({ id, role }) =>
    role === 'voter' || role === 'leaving' ? id : [],
  );
  const configurations = [oldVoters, leader.latestVoters ?? oldVoters];
  const remaining = configurations.flat().filter((id) => !excluded.includes(id));
  for (const voters of configurations) {
    const count = voters.filter((id) => remaining.includes(id)).length;
    if (count * 2 <= voters.length) {
      return `only ${count} of the voters ${voters.join(', ')} would remain, which is not a majority`;
    }
  }

  // Writes would wait for a lagging voter once the quorum depends on it.
  const problems = [...failedChecks, ...findings.filter(({ cause }) => cause === 'replication-lag')].filter(
    ({ cause, nodes }) =>
      cause === 'split-brain' || nodes.length === 0 || nodes.some((id) => remaining.includes(id)),
  );
  if (problems.length > 0) return joinFindings(problems);

  // Any remaining voter may become the leader, so a connection to the current leader is not enough.
  for (const id of remaining) {
    const status = statuses.find((each) => each.id === id);
    if (status?.hasVote !== true) return `${id} is not voting`;
    const peer = remaining.find((other) => !isConnectedTo(status, other));
    if (peer !== undefined) return `${id} is not connected to ${peer}`;
  }
  return null;
}
