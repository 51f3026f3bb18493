/**
 * Says what to do about a missing majority. It calls data lost only if the nodes that should have it say so
 * themselves.
 */

import { isConnectedTo, type NodeStatus } from '../admin/status.ts';
import { shellQuote } from '../base/printable.ts';
import type { Finding } from './finding-causes.ts';
import { type HealthCheckInput, isRejoinStalled } from './health-check-input.ts';
import { currentMembers, statusesOf } from './report.ts';

/**
 * Returns the voters that run without the data with which they voted. Without a leader they cannot get a vote
 * again.
 */
export function votersWithoutData({ present, report, leader }: HealthCheckInput): readonly string[] {
  if (leader !== null) return [];
  const members = statusesOf(report.nodes).filter(({ clusterId }) => clusterId !== null);
  // An initial member that the members accept only lacks the record of the bootstrap, which they send again.
  const isAccepted = (id: string): boolean => members.some((member) => isConnectedTo(member, id));
  return present.flatMap(({ id, status }) =>
    (isEmpty(status) && !isAccepted(id)) || isRejoinStalled(status) ? id : [],
  );
}

/** A node has no incarnation until it has opened its directory, which may well have data. */
function isEmpty({ clusterId, incarnation }: NodeStatus): boolean {
  return clusterId === null && incarnation !== '';
}

/**
 * Returns the sentence and the command for a cluster that cannot have a majority again by itself; otherwise
 * null.
 */
export function describeQuorumLoss(facts: HealthCheckInput): Pick<Finding, 'what' | 'command'> | null {
  const { report, size, needed } = facts;
  const lost = votersWithoutData(facts);
  const statuses = statusesOf(report.nodes);
  const unreachable = report.nodes.flatMap(({ id, status }) => (status === null ? id : []));
  const usable = statuses.filter(
    (status) => !lost.includes(status.id) && !isEmpty(status) && status.phase !== 'repairing',
  );
  // An empty node that does not await `init` has heard of a member, which its setting `peers` may not name.
  const knowsOfMore = statuses.some(({ phase, awaitsInit }) => phase === 'starting' && !awaitsInit);
  if (usable.length === 0 && unreachable.length === 0 && !knowsOfMore) return describeTotalLoss(facts);
  if (size - lost.length >= needed) return null;
  const fact = `${lost.join(', ')} ${lost.length === 1 ? 'is running without its' : 'are running without their'} data`;
  const first =
    'If the original data directories still exist, restart these nodes with them to avoid data loss';
  // Empty nodes know the members only from their settings, so they prove nothing about the majority.
  if (usable.length === 0) {
    const next =
      unreachable.length > 0
        ? `Start ${unreachable.join(', ')}, which may have the only remaining copy of the data`
        : 'Another member was discovered: start it, or add it to --endpoints. If no member has data, restore a backup';
    const what = `no quorum, writes are unavailable: ${fact}. ${first}. ${next}`;
    return { what, command: null };
  }
  const what =
    `permanent quorum loss, writes are unavailable: ${fact}. ${first}. Otherwise quorate recover rebuilds the ` +
    `cluster from the data on ${usable.map(({ id }) => id).join(', ')}. Preview the recovery with:`;
  return { what, command: 'quorate recover --dry-run' };
}

function describeTotalLoss({ report }: HealthCheckInput): Pick<Finding, 'what' | 'command'> {
  const peers = currentMembers(report).map(({ id, peer }) => `${id}=${peer}`);
  const cluster = statusesOf(report.nodes)[0]?.cluster;
  const what =
    'permanent quorum loss, writes are unavailable: data is corrupt or missing on every node, so automatic repair is impossible. ' +
    `Create new data directories from a backup with quorate snapshot restore (--cluster ${cluster} --peers ${shellQuote(peers.join(','))}), ` +
    'and if that succeeds, restart all nodes with them. Writes since the backup will be lost. ' +
    'Keep the old directories: quorate snapshot save ' +
    '--data salvages readable data from the data directory of a stopped node, or from its lost/ subdirectory';
  return { what, command: 'quorate snapshot restore --help' };
}

/**
 * Returns what to add about voters that do not respond, if the majority depends on them. They may still run.
 */
export function unreachableVotersHint(facts: HealthCheckInput): string {
  const gone = facts.absent.flatMap(({ id, linkedBy, hasTlsMismatch }) =>
    linkedBy.length === 0 && hasTlsMismatch !== true ? id : [],
  );
  if (facts.size - votersWithoutData(facts).length - gone.length >= facts.needed) return '';
  const doubt =
    gone.length >= facts.needed
      ? ' If they are only partitioned from this client, they may still be serving.'
      : '';
  return `. Bring ${gone.join(', ')} back online, and the cluster will resume automatically.${doubt} If they are permanently lost, see quorate recover --dry-run`;
}
